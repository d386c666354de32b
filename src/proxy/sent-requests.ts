/**
 * The queue of one connection's unsent and unanswered requests. Their bytes are kept until the
 * reply, so that they can be resent if the node does not execute them.
 *
 * Requests are stored in parallel arrays, with no object each. Their bytes are sent from the buffer
 * that they were written to: an array per write would make V8 collect garbage ten times a second.
 */
import { invariant, OutputBuffer, SharedOutput, type Connection } from '../base/runtime/index.ts';
import { CHANGES, READS, type Effect, type ReplyReceiver, type Request } from './request.ts';

const REQUESTS_INITIAL = 64;
const BYTES_INITIAL = 4 * 1024;
/** The buffer size that is kept while idle, by a connection that clients share. */
const BYTES_KEPT = 1024 * 1024;
/** A shared view of the bytes that a connection is to send. */
const view = new SharedOutput();

/** The bytes in flight on all of a proxy's connections. */
export interface InFlight {
  bytes: number;
  /** Beyond it, only connections with few bytes in flight accept requests. */
  readonly bytesMax: number;
}

export class SentRequests {
  /** Requests are appended here and then added. Unanswered ones begin at `#start`. */
  readonly out: OutputBuffer;
  #start = 0;
  /** The end of the sent bytes in `out`. */
  #sentLength = 0;
  /** Whether the network may still read the sent bytes, so that they must not be overwritten. */
  #isBeingRead = false;
  /** Sequence numbers. A request's index in the arrays is its number modulo the size. */
  #first = 0;
  #end = 0;
  /** The number of the first unsent request. */
  #sentEnd = 0;
  #size = REQUESTS_INITIAL;
  #receivers: Array<ReplyReceiver | undefined> = Array.from({ length: REQUESTS_INITIAL });
  #numbers = new Int32Array(REQUESTS_INITIAL);
  #shards = new Int32Array(REQUESTS_INITIAL);
  #effects = new Uint8Array(REQUESTS_INITIAL);
  #replies = new Int32Array(REQUESTS_INITIAL);
  #repliesLeft = new Int32Array(REQUESTS_INITIAL);
  #sinceUs = new Float64Array(REQUESTS_INITIAL);
  /** Each request's end offset in the connection's whole output. */
  #ends = new Float64Array(REQUESTS_INITIAL);
  /** The total bytes of answered requests. */
  #answeredBytes = 0;
  readonly #inFlight: InFlight;

  constructor(inFlight: InFlight, isDedicated = false) {
    this.out = new OutputBuffer(BYTES_INITIAL, isDedicated ? 4 * BYTES_INITIAL : BYTES_KEPT);
    this.#inFlight = inFlight;
  }

  get count(): number {
    return this.#end - this.#first;
  }

  get bytes(): number {
    return this.out.length - this.#start;
  }

  /** The size of all requests but the first. */
  get bytesBehind(): number {
    return this.count === 0 ? 0 : this.out.length - this.#startOf(this.#first + 1);
  }

  /** Registers the bytes written since the last request as a new one. */
  add(
    receiver: ReplyReceiver,
    number: number,
    shard: number,
    effect: Effect,
    replies: number,
    sinceUs: number,
  ): void {
    if (this.count === this.#size) this.#grow();
    const last =
      this.count === 0 ? this.#answeredBytes : this.#ends[(this.#end - 1) & (this.#size - 1)];
    invariant(this.#answeredBytes + this.bytes > last, 'a request was added without any bytes');
    const at = this.#end++ & (this.#size - 1);
    this.#receivers[at] = receiver;
    this.#numbers[at] = number;
    this.#shards[at] = shard;
    this.#effects[at] = effect;
    this.#replies[at] = this.#repliesLeft[at] = replies;
    this.#sinceUs[at] = sinceUs;
    this.#ends[at] = this.#answeredBytes + this.bytes;
  }

  /** Sends what has been written. */
  sendTo(connection: Connection): void {
    const { out } = this;
    connection.send(view.show(out.bytes.subarray(this.#sentLength, out.length)));
    this.#isBeingRead = connection.bytesQueued > 0;
    this.#countSent();
    this.#sentEnd = this.#end;
    if (this.#start > Math.max(this.bytes, BYTES_INITIAL)) this.#moveToFront();
  }

  #countSent(): void {
    this.#inFlight.bytes += this.out.length - this.#sentLength;
    this.#sentLength = this.out.length;
  }

  /** Reclaims the space of answered requests. */
  #moveToFront(): void {
    const { out } = this;
    const { bytes, length } = out;
    if (this.#isBeingRead) {
      out.release();
      out.append(bytes, this.#start, length);
    } else {
      bytes.copyWithin(0, this.#start, length);
      out.length = length - this.#start;
    }
    this.#start = 0;
    this.#sentLength = out.length;
  }

  /** Removes all requests: those that may have been executed, and those never sent. */
  takeAll(): { readonly sent: readonly Request[]; readonly unsent: readonly Request[] } {
    this.#countSent();
    const sent: Request[] = [];
    const unsent: Request[] = [];
    while (this.count > 0) (this.#first < this.#sentEnd ? sent : unsent).push(this.take());
    return { sent, unsent };
  }

  /**
   * Takes out the requests that the node will not read. Nothing may be added afterwards.
   *
   * @param replies how many replies are still to come
   */
  takeAfter(replies: number): readonly Request[] {
    this.#countSent();
    let cut = this.#first;
    for (let left = replies; left > 0; cut++) {
      invariant(cut < this.#sentEnd, 'the node read more requests than were sent');
      left -= this.#repliesLeft[cut & (this.#size - 1)];
    }
    const taken: Request[] = [];
    for (let request = cut; request < this.#end; request++) taken.push(this.#copyOf(request));
    const length = this.#startOf(cut);
    this.#inFlight.bytes -= this.out.length - length;
    this.out.length = this.#sentLength = length;
    this.#end = this.#sentEnd = cut;
    return taken;
  }

  /** The taker of each request, in order. */
  *waiting(): Iterable<Pick<Request, 'receiver' | 'effect'>> {
    for (let request = this.#first; request < this.#end; request++) {
      const at = request & (this.#size - 1);
      const receiver = this.#receivers[at];
      if (receiver !== undefined) yield { receiver, effect: effectOf(this.#effects[at]) };
    }
  }

  /** Whether any request for the shard is in the queue. */
  has(shard: number): boolean {
    for (let request = this.#first; request < this.#end; request++) {
      if (this.#shards[request & (this.#size - 1)] === shard) return true;
    }
    return false;
  }

  /** Assigns the requests for one shard to another. */
  reassign(from: number, to: number): void {
    for (let request = this.#first; request < this.#end; request++) {
      const at = request & (this.#size - 1);
      if (this.#shards[at] === from) this.#shards[at] = to;
    }
  }

  /** The taker of the next reply, or undefined if no reply is expected. */
  get receiver(): ReplyReceiver | undefined {
    return this.#first < this.#sentEnd
      ? this.#receivers[this.#first & (this.#size - 1)]
      : undefined;
  }

  get number(): number {
    return this.#numbers[this.#first & (this.#size - 1)];
  }

  get shard(): number {
    return this.#shards[this.#first & (this.#size - 1)];
  }

  get sinceUs(): number {
    return this.#sinceUs[this.#first & (this.#size - 1)];
  }

  /** How many replies to the first request are still to come. */
  get repliesLeft(): number {
    return this.#repliesLeft[this.#first & (this.#size - 1)];
  }

  /** Counts a reply to the first request, and returns whether it was the last. */
  isAnswered(): boolean {
    const left = --this.#repliesLeft[this.#first & (this.#size - 1)];
    invariant(left >= 0 && this.#first < this.#sentEnd, 'a reply has no matching request');
    return left === 0;
  }

  /** Forgets the first request. */
  drop(): void {
    const at = this.#first++ & (this.#size - 1);
    this.#receivers[at] = undefined;
    const end = this.#ends[at];
    const bytes = end - this.#answeredBytes;
    this.#start += bytes;
    this.#answeredBytes = end;
    this.#inFlight.bytes -= bytes;
    if (this.#start < this.out.length) return;
    this.#start = this.#sentLength = 0;
    if (this.#isBeingRead) this.out.release();
    else this.out.clear();
  }

  /** Removes the first request and returns a copy for resending. */
  take(): Request {
    const request = this.#copyOf(this.#first);
    this.drop();
    return request;
  }

  /** Where a request begins in `out`. */
  #startOf(request: number): number {
    if (request === this.#first) return this.#start;
    return this.#start + this.#ends[(request - 1) & (this.#size - 1)] - this.#answeredBytes;
  }

  #copyOf(request: number): Request {
    const at = request & (this.#size - 1);
    const receiver = this.#receivers[at];
    invariant(receiver !== undefined, 'a request was taken out twice');
    return {
      receiver,
      number: this.#numbers[at],
      shard: this.#shards[at],
      effect: effectOf(this.#effects[at]),
      replies: this.#replies[at],
      sinceUs: this.#sinceUs[at],
      bytes: this.out.bytes.slice(this.#startOf(request), this.#startOf(request + 1)),
    };
  }

  #grow(): void {
    const before = this.#size;
    const order = Int32Array.from({ length: before }, (_, index) => (this.#first + index) % before);
    const larger = <List extends Int32Array | Uint8Array | Float64Array>(
      from: List,
      to: List,
    ): List => {
      for (let index = 0; index < before; index++) to[index] = from[order[index]];
      return to;
    };
    this.#size = before * 2;
    this.#receivers = Array.from(
      { length: this.#size },
      (_, index) => this.#receivers[order[index]],
    );
    this.#numbers = larger(this.#numbers, new Int32Array(this.#size));
    this.#shards = larger(this.#shards, new Int32Array(this.#size));
    this.#effects = larger(this.#effects, new Uint8Array(this.#size));
    this.#replies = larger(this.#replies, new Int32Array(this.#size));
    this.#repliesLeft = larger(this.#repliesLeft, new Int32Array(this.#size));
    this.#sinceUs = larger(this.#sinceUs, new Float64Array(this.#size));
    this.#ends = larger(this.#ends, new Float64Array(this.#size));
    this.#sentEnd -= this.#first;
    this.#first = 0;
    this.#end = before;
  }
}

function effectOf(number: number): Effect {
  return number === READS ? READS : CHANGES;
}
