/**
 * A connection on which a node forwards clients' requests to another, for one namespace and
 * protocol version. The other node executes them like any client's, and its replies are relayed
 * verbatim and in order.
 *
 * - A failure before a request was sent is distinguished from an unknown outcome.
 * - Callers limit the number of requests, and a silence timeout limits their time.
 */
import { TIMING } from '../../model/index.ts';
import {
  ClientConnection,
  INCOMPLETE,
  PROTOCOL_ERROR,
  REPLY,
  ReplySkimmer,
  type ReplyCode,
  type ReplyDecoder,
} from '../../base/resp/index.ts';
import {
  OutputBuffer,
  type Address,
  type Runtime,
  type Security,
  type Timer,
} from '../../base/runtime/index.ts';

/** A reply, or why there is none: the request was never sent, or its outcome is unknown. */
export type Forwarded = Uint8Array | 'unsent' | 'unknown';

/** Longer than a moving shard can block a client. */
const SILENCE_MS = 2 * TIMING.failoverMs + 1000;

export class Forwarder {
  readonly #runtime: Pick<Runtime, 'network' | 'timers'>;
  readonly #sinceBusyUs: () => number;
  readonly #client: ClientConnection<Uint8Array>;
  #willSend = false;
  #timer: Timer;
  /** Whether there has been activity since the timer was set. */
  #hasActivity = false;

  /**
   * @param greeting the request that identifies the connection as a node's
   * @param sinceBusyUs how long ago the other node was last inside a long script or transaction
   * @param onEnd called once, when nothing more can be forwarded
   */
  constructor(
    runtime: Pick<Runtime, 'network' | 'timers'>,
    [address, security]: readonly [Address, Security],
    greeting: readonly string[],
    sinceBusyUs: () => number,
    onEnd: () => void,
  ) {
    this.#sinceBusyUs = sinceBusyUs;
    this.#runtime = runtime;
    this.#timer = this.#watch();
    this.#client = new ClientConnection(runtime.network, {
      address,
      security,
      decoder: new RawReplies(),
      greeting: {
        request: greeting,
        accepts: (reply) => {
          if (!isError(reply)) this.#sendSoon();
          return !isError(reply);
        },
      },
      onData: () => (this.#hasActivity = true),
      onClose: () => {
        this.#timer.cancel();
        onEnd();
      },
    });
  }

  /**
   * @param write appends `count` requests: one, or a transaction
   * @param done gets the last reply, or the first error, which `EXEC` does not repeat
   */
  forward(
    count: number,
    write: (out: OutputBuffer) => void,
    done: (outcome: Forwarded) => void,
  ): void {
    const client = this.#client;
    // Idle time does not count as silence.
    if (client.isIdle) this.#hasActivity = true;
    write(client.out);
    client.expect(count, (replies) => {
      if (replies.length === count) done(replies.find(isError) ?? replies[count - 1]);
      else done(client.wasReady ? 'unknown' : 'unsent');
    });
    if (client.wasReady) this.#sendSoon();
  }

  end(): void {
    this.#client.close();
  }

  /** The requests of one event loop turn are sent together. */
  #sendSoon(): void {
    if (this.#willSend) return;
    this.#willSend = true;
    this.#runtime.timers.defer(() => {
      this.#willSend = false;
      this.#client.flush();
    });
  }

  /** Closes the connection if it is silent or idle. */
  #watch(): Timer {
    return this.#runtime.timers.after(SILENCE_MS, () => {
      if (!this.#hasActivity && this.#sinceBusyUs() >= SILENCE_MS * 1000) {
        this.end();
        return;
      }
      this.#hasActivity = false;
      this.#timer = this.#watch();
    });
  }
}

const ERROR_MARK = 0x2d;

const isError = (reply: Uint8Array): boolean => reply[0] === ERROR_MARK;

/** Copies each reply without decoding it. */
class RawReplies implements ReplyDecoder<Uint8Array> {
  reply: Uint8Array = new Uint8Array(0);
  readonly errorText = 'a reply is malformed';
  readonly #skimmer = new ReplySkimmer();
  /** The beginning of an incomplete reply. */
  readonly #begun = new OutputBuffer(1024);
  #chunk = this.reply;
  #start = 0;
  #end = 0;

  push(bytes: Uint8Array, start: number, end: number): void {
    this.#skimmer.push(bytes, start, end);
    this.#chunk = bytes;
    this.#start = start;
    this.#end = end;
  }

  next(): ReplyCode {
    const isWhole = this.#skimmer.next();
    const end = isWhole ? this.#skimmer.position : this.#end;
    this.#begun.append(this.#chunk, this.#start, end);
    this.#start = end;
    if (!isWhole) return this.#skimmer.hasFailed ? PROTOCOL_ERROR : INCOMPLETE;
    this.reply = this.#begun.bytes.slice(0, this.#begun.length);
    this.#begun.clear();
    return REPLY;
  }
}
