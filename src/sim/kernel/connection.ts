/** The two ends of a simulated connection, and the pipes between them. */
import {
  copyBytes,
  SystemError,
  type Address,
  type Connection,
  type ConnectionHandler,
  type OutputBuffer,
  type Secured,
} from '../../base/runtime/index.ts';
import type { Link, SimNetwork } from './network.ts';
import type { SimProcess } from './process.ts';
import { untilRetransmissionUs } from './tcp.ts';

/** The flow-control window: the limit on bytes in flight or unread. */
const WINDOW_BYTES = 256 * 1024;
/** How long a closing endpoint waits for the peer to close too. */
const LINGER_US = 1_000_000;
/** The maximum delay of the second part of a split delivery. */
const SPLIT_US_MAX = 2000;

/** Poisons a buffer after use. */
const SPENT_BYTE = 0xdb;

/** Data, or the end of the stream: an orderly close or a reset. */
type Piece =
  | { readonly bytes: Bytes; readonly sentUs: number; dueUs: number }
  | { readonly end: 'end' | 'reset'; dueUs: number };

/** The first `length` bytes of a pooled array. */
interface Bytes {
  array: Uint8Array;
  length: number;
}

/** One direction of a connection. */
export class Pipe {
  readonly link: Link;
  readonly key: number;
  /** Counters of sends and deliveries, which key the random draws. */
  pieces = 0;
  arrivals = 0;
  /** Whether data sent from now on is silently dropped. */
  isLost = false;
  /** Observes all data sent. */
  tap: ((bytes: Uint8Array) => void) | undefined;
  readonly #network: SimNetwork;
  readonly #from: Endpoint;
  readonly to: Endpoint;
  /** The first piece's arrival is scheduled, unless the pipe is held by a partition. */
  readonly #inFlight: Piece[] = [];
  #unreadBytes = 0;
  /** Data that does not fit in the window yet. */
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #endAfterWaiting = false;
  #isHeld = false;
  /** Whether it is in `link.pipes`. */
  #isListed = false;
  #lastSentUs = -1;
  #holds = 0;
  #heldSinceUs = 0;

  constructor(network: SimNetwork, link: Link, from: Endpoint, to: Endpoint, connection: number) {
    this.#network = network;
    this.link = link;
    this.key = link.key * 0x10000 + connection;
    this.#from = from;
    this.to = to;
  }

  get bytesQueued(): number {
    return this.#waitingBytes;
  }

  /** Whether it is retransmitting data that cannot be delivered. */
  get isHeld(): boolean {
    return this.#isHeld;
  }

  send(output: OutputBuffer): void {
    const { bytes, length } = output;
    this.tap?.(output.view());
    if (this.#waitingBytes > 0 || this.#unreadBytes + length > WINDOW_BYTES) {
      this.#waiting.push(bytes.slice(0, length));
      this.#waitingBytes += length;
      this.#fill();
    } else {
      this.#transmit(bytes, length);
    }
  }

  /** Ends the stream after the data already sent. */
  end(how: 'end' | 'reset'): void {
    if (how === 'end' && this.#waitingBytes > 0) {
      this.#endAfterWaiting = true;
      return;
    }
    const { dueUs } = this.#network.schedulePiece(this, 0);
    this.#push({ end: how, dueUs });
  }

  /** Data that awaits retransmission is lost. So is the reset itself, if the link is cut. */
  reset(): void {
    const { link } = this;
    if (this.#isHeld || link.cuts > 0) {
      this.discard();
      return;
    }
    const nowUs = this.#network.simulation.queue.nowUs + link.from.clock.aheadUs;
    const first = this.#inFlight.findIndex((piece) => 'bytes' in piece && piece.sentUs > nowUs);
    if (first >= 0) this.#inFlight.length = first;
    this.#waiting.length = 0;
    this.#waitingBytes = 0;
    this.end('reset');
  }

  /** The receiver has read `bytes`, which opens the window. */
  consumed(bytes: number): void {
    this.#unreadBytes -= bytes;
    if (this.#waitingBytes > 0) this.#fill();
  }

  /** Resumes delivery after a partition has healed or a machine has restarted. */
  release(): void {
    if (!this.#isHeld) return;
    this.#isHeld = false;
    const heldUs = this.#network.simulation.queue.nowUs - this.#heldSinceUs;
    const waitUs = this.link.backsOff ? untilRetransmissionUs(heldUs) : 0;
    this.#inFlight[0].dueUs = this.#network.schedulePiece(this, 0).dueUs + waitUs;
    this.#scheduleFirst();
  }

  /** Drops all data in flight or queued. */
  discard(): void {
    this.#inFlight.length = 0;
    this.#waiting.length = 0;
    this.#waitingBytes = 0;
    this.#isHeld = false;
    this.#unlist();
  }

  #unlist(): void {
    this.link.pipes.delete(this);
    this.#isListed = false;
  }

  #fill(): void {
    while (this.#waiting.length > 0 && this.#unreadBytes < WINDOW_BYTES) {
      const freeBytes = WINDOW_BYTES - this.#unreadBytes;
      const first = this.#waiting[0];
      if (first.length <= freeBytes) this.#waiting.shift();
      else this.#waiting[0] = first.subarray(freeBytes);
      const taken = first.subarray(0, freeBytes);
      this.#waitingBytes -= taken.length;
      this.#transmit(taken, taken.length);
      if (this.#waitingBytes > 0) continue;
      if (this.#endAfterWaiting) this.end('end');
      else this.#from.drained();
    }
  }

  #transmit(bytes: Uint8Array, length: number): void {
    const { from } = this.link;
    if (from.clock.aheadUs > 0) from.show();
    const now = this.#network.simulation.queue.nowUs + from.clock.aheadUs;
    this.#unreadBytes += length;
    const last = this.#inFlight.at(-1);
    // On a lost pipe the last piece in flight is not the last one sent, so do not merge with it.
    if (!this.isLost && last !== undefined && 'bytes' in last && this.#lastSentUs === now) {
      this.#append(last.bytes, bytes, length);
      return;
    }
    this.pieces += 1;
    this.#lastSentUs = now;
    const { dueUs, sentUs, isReset } = this.#network.schedulePiece(this, length);
    const array = this.#network.spares.take(length);
    copyBytes(bytes, 0, array, 0, length);
    this.#push({ bytes: { array, length }, sentUs, dueUs });
    if (isReset) {
      this.#network.simulation.queue.schedule(0, () => {
        this.#from.fail('ECONNRESET');
        this.to.fail('ECONNRESET');
      });
    }
  }

  #append(to: Bytes, bytes: Uint8Array, added: number): void {
    const { spares } = this.#network;
    const { array, length } = to;
    if (length + added > array.length) {
      to.array = spares.take(length + added);
      copyBytes(array, 0, to.array, 0, length);
      spares.giveBack(array);
    }
    copyBytes(bytes, 0, to.array, length, added);
    to.length += added;
  }

  #push(piece: Piece): void {
    if (this.isLost) {
      this.#giveUpLater(() => this.isLost);
      return;
    }
    const last = this.#inFlight.at(-1);
    if (last !== undefined && last.dueUs > piece.dueUs) piece.dueUs = last.dueUs;
    if (!this.#isListed) this.link.pipes.add(this);
    this.#isListed = true;
    this.#inFlight.push(piece);
    if (this.#inFlight.length === 1) this.#scheduleFirst();
  }

  #scheduleFirst(): void {
    const { queue } = this.#network.simulation;
    const first = this.#inFlight[0];
    queue.schedule(Math.max(0, first.dueUs - queue.nowUs), () => {
      if (this.#inFlight[0] === first && !this.#isHeld) this.#arrive(first);
    });
  }

  #arrive(piece: Piece): void {
    const { link } = this;
    if (link.cuts > 0 || !link.to.hasPower) {
      this.#isHeld = true;
      this.#heldSinceUs = this.#network.simulation.queue.nowUs;
      const hold = (this.#holds += 1);
      this.#giveUpLater(() => this.#isHeld && this.#holds === hold);
      return;
    }
    if ('end' in piece) {
      this.#inFlight.shift();
      this.to.arrive(piece.end);
      this.#unlist();
    } else {
      this.#deliver(piece);
    }
    if (this.#inFlight.length > 0) this.#scheduleFirst();
  }

  #deliver(piece: { readonly bytes: Bytes; dueUs: number }): void {
    const { bytes } = piece;
    this.arrivals += 1;
    const at = this.#network.splitAt(this, bytes.length);
    let now = bytes;
    if (at === 0) {
      this.#inFlight.shift();
    } else {
      now = { array: bytes.array.slice(0, at), length: at };
      bytes.array.copyWithin(0, at, bytes.length);
      bytes.length -= at;
      piece.dueUs += 1 + (at % SPLIT_US_MAX);
    }
    this.#network.corrupt(this, now.array, now.length);
    this.to.arrive(now);
  }

  /** Fails the sender with `ETIMEDOUT` if `isStuck` still holds after `giveUpUs`. */
  #giveUpLater(isStuck: () => boolean): void {
    const { simulation, settings } = this.#network;
    simulation.queue.schedule(settings.giveUpUs, () => {
      if (isStuck()) this.#from.fail('ETIMEDOUT');
    });
  }
}

const noHandler: ConnectionHandler = {
  onData() {},
  onDrain() {},
  onEnd() {},
  onClose() {},
};

/** Connects two endpoints with pipes. `link` goes from `client` to `server`, `back` returns. */
export function joinEndpoints(
  network: SimNetwork,
  [link, back]: readonly [Link, Link],
  client: Endpoint,
  server: Endpoint,
  connection: number,
): void {
  client.out = new Pipe(network, link, client, server, connection);
  server.incoming = client.out;
  server.out = new Pipe(network, back, server, client, connection);
  client.incoming = server.out;
}

/** One process's end of a connection. */
export class Endpoint implements Connection {
  readonly local: Address;
  readonly remote: Address;
  readonly secured: Secured | undefined;
  readonly process: SimProcess;
  /** Set by `joinEndpoints` before any use. */
  declare out: Pipe;
  declare incoming: Pipe;
  readonly #network: SimNetwork;
  readonly #life: number;
  #handler: ConnectionHandler = noHandler;
  #isStarted = false;
  #isPaused = false;
  #hasEnded = false;
  #isClosing = false;
  #isClosed = false;
  #error: SystemError | undefined;
  /** Received but not yet read. */
  #inbox: Array<Bytes | 'end'> = [];

  constructor(
    network: SimNetwork,
    process: SimProcess,
    local: Address,
    remote: Address,
    secured?: Secured,
  ) {
    this.secured = secured;
    this.#network = network;
    this.process = process;
    this.#life = process.life;
    this.local = local;
    this.remote = remote;
  }

  get bytesQueued(): number {
    return this.out.bytesQueued;
  }

  start(handler: ConnectionHandler): void {
    const isFirst = !this.#isStarted;
    this.#handler = handler;
    this.#isStarted = true;
    this.#readSoon();
    if (isFirst && this.#isClosed) this.#notifyClosed();
  }

  send(output: OutputBuffer): void {
    const canSend = !this.#isClosing && !this.#isClosed && output.length > 0;
    if (this.process.admitEffect() && canSend) this.out.send(output);
    output.clear();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#readSoon();
  }

  close(): void {
    if (this.#isClosing || this.#isClosed || !this.process.admitEffect()) return;
    this.#isClosing = true;
    this.#dropInbox();
    this.out.end('end');
    if (this.#hasEnded) this.#close(undefined);
    else this.process.schedule(LINGER_US, 'linger', () => this.#close(undefined));
  }

  destroy(): void {
    if (this.#isClosed || !this.process.admitEffect()) return;
    const isReset = this.#inbox.length > 0 || this.#network.endsWithReset(this.out);
    if (!this.#isClosing) this.out.end(isReset ? 'reset' : 'end');
    this.#isClosing = true;
    this.#close(undefined);
  }

  reset(): void {
    if (this.#isClosed || !this.process.admitEffect()) return;
    if (!this.#isClosing) this.out.reset();
    this.#isClosing = true;
    this.#close(undefined);
  }

  /** What would become of a keep-alive probe that is sent now. */
  probe(): 'answered' | 'reset' | 'lost' {
    const { link, to, isLost } = this.out;
    if (isLost || link.cuts > 0 || this.incoming.link.cuts > 0 || !link.to.hasPower) return 'lost';
    return to.#isClosed || to.process.life !== to.#life ? 'reset' : 'answered';
  }

  /** Makes this the sender of a replayed connection, which ignores all replies. */
  beGhost(): void {
    this.#isClosing = true;
  }

  /** Receives a piece from the incoming pipe. */
  arrive(piece: Bytes | 'end' | 'reset'): void {
    if (this.#isClosed || this.process.life !== this.#life) {
      // The machine is up but the connection is gone, so the sender gets a reset.
      if (typeof piece !== 'string' && this.process.hasPower) this.out.end('reset');
      return;
    }
    this.process.enter(this.#life, 'arrival', () => this.#take(piece));
  }

  /** The send queue has drained into the network. */
  drained(): void {
    this.process.schedule(0, 'drain', () => {
      if (!this.#isClosed && !this.#isClosing && this.bytesQueued === 0) this.#handler.onDrain();
    });
  }

  /** Fails this side without notifying the peer. */
  fail(code: string): void {
    if (this.#isClosed || this.process.life !== this.#life) return;
    this.out.discard();
    this.#close(new SystemError(code, `connection to ${this.remote.host}: ${code}`));
  }

  /** The process has died. If its machine is still up, the peer gets a close or a reset. */
  abandon(notifiesPeer: boolean): void {
    this.#isClosed = true;
    if (!notifiesPeer) this.out.discard();
    else if (!this.#isClosing)
      this.out.end(this.#network.endsWithReset(this.out) ? 'reset' : 'end');
  }

  #take(piece: Bytes | 'end' | 'reset'): void {
    if (this.#isClosed) return;
    if (piece === 'reset') {
      this.#close(new SystemError('ECONNRESET', `connection to ${this.remote.host}: ECONNRESET`));
    } else if (this.#isClosing) {
      if (piece === 'end') this.#close(undefined);
      else this.incoming.consumed(piece.length);
    } else if (!this.#isStarted || this.#isPaused || this.#inbox.length > 0) {
      this.#inbox.push(piece);
    } else {
      this.#dispatch(piece);
    }
  }

  #dispatch(piece: Bytes | 'end'): void {
    if (piece === 'end') {
      this.#hasEnded = true;
      this.#handler.onEnd();
      return;
    }
    const { array, length } = piece;
    this.#handler.onData(array, 0, length);
    // The buffer is valid only during `onData`. Poisoning it exposes handlers that do not copy.
    array.fill(SPENT_BYTE, 0, length);
    this.#network.spares.giveBack(array);
    this.incoming.consumed(length);
  }

  #readSoon(): void {
    if (this.#inbox.length === 0) return;
    this.process.schedule(0, 'read', () => {
      while (this.#inbox.length > 0 && this.#isStarted && !this.#isPaused && !this.#isClosed) {
        const piece = this.#inbox.shift();
        if (piece !== undefined) this.#dispatch(piece);
      }
    });
  }

  #dropInbox(): void {
    for (const piece of this.#inbox) {
      if (piece === 'end') this.#hasEnded = true;
      else this.incoming.consumed(piece.length);
    }
    this.#inbox = [];
  }

  #close(error: SystemError | undefined): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#error = error;
    this.#network.forget(this);
    if (this.#isStarted) this.#notifyClosed();
  }

  #notifyClosed(): void {
    this.process.schedule(0, 'closed', () => this.#handler.onClose(this.#error));
  }
}
