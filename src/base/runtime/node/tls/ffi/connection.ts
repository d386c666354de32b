/** A `Connection` over an `SslSocket` whose handshake is complete. Writes reach the kernel at once. */
import { isRecoverable } from '../../../invariant.ts';
import {
  OutputBuffer,
  type Address,
  type Connection,
  type ConnectionHandler,
  type Secured,
  type SystemError,
} from '../../../ports.ts';
import { coalescing, type CoalescedConnection } from '../../coalescing.ts';
import {
  addressesOf,
  LINGER_MS,
  noHandler,
  openConnections,
  toSystemError,
} from '../../connection.ts';
import { WaitingOutput } from '../../waiting-output.ts';
import { READABLE, WRITABLE, type Watcher } from './poller.ts';
import { fits, OWN_SPACE, type SslSocket } from './ssl-socket.ts';

/**
 * Reads of one socket in a turn, as in libuv. A replication link or a proxy's connection carries the
 * traffic of many clients, and would fall behind them with a single read.
 */
const READS_MAX = 32;

export class SslConnection implements Connection, CoalescedConnection, Watcher {
  /** See `Coalescing`. */
  lastReadWindow = 0;
  readonly local: Address;
  readonly remote: Address;
  readonly secured: Secured;
  readonly direct = undefined;
  readonly #socket: SslSocket;
  #handler: ConnectionHandler = noHandler;
  /** Input that came with the handshake. */
  #early: Uint8Array | undefined;
  /** Output that is not encrypted yet. There are two, so that the first releases its memory at last. */
  #writing: WaitingOutput | undefined;
  #waiting: WaitingOutput | undefined;
  #isStarted = false;
  #isPaused = false;
  #isEndReported = false;
  /** `closing`: sends what is queued. `notifying`: sends `close_notify`. `lingering`: see `#finish`. */
  #state: 'open' | 'closing' | 'notifying' | 'lingering' | 'destroyed' = 'open';
  #isClosed = false;
  #error: SystemError | undefined;

  constructor(socket: SslSocket, secured: Secured, early: Uint8Array) {
    this.#socket = socket;
    this.secured = secured;
    this.#early = early.length === 0 ? undefined : early;
    ({ local: this.local, remote: this.remote } = addressesOf(socket.tcp));
    openConnections.count++;
    socket.owner = this;
    socket.setReading(false);
    socket.tcp.once('close', () => this.#onClosed());
  }

  get bytesQueued(): number {
    return this.#socket.bytesUnsent + (this.#writing?.bytes ?? 0) + (this.#waiting?.bytes ?? 0);
  }

  start(handler: ConnectionHandler): void {
    this.#handler = handler;
    if (this.#isStarted) return;
    this.#isStarted = true;
    // It closed before it had a handler. Report that asynchronously, to avoid reentrancy.
    if (this.#isClosed) setImmediate(() => this.#handler.onClose(this.#error));
    else this.#read();
  }

  pause(): void {
    if (this.#isPaused || this.#state !== 'open') return;
    this.#isPaused = true;
    this.#socket.setReading(false);
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#read();
  }

  /** Delivers what has already arrived, then reads on. */
  #read(): void {
    const socket = this.#socket;
    if (!this.#isStarted || this.#isPaused || this.#isEndReported) return;
    if (this.#early === undefined && !socket.hasEnded) {
      socket.setReading(true);
      if (socket.error !== undefined) this.destroy();
    } else if (this.#state === 'open') {
      // Asynchronously, to avoid reentrancy.
      setImmediate(() => this.#deliverEarly());
    }
  }

  #deliverEarly(): void {
    const early = this.#early;
    if (this.#isPaused || this.#state !== 'open') return;
    this.#early = undefined;
    if (early !== undefined) this.#deliver(early, 0, early.length);
    if (this.#socket.hasEnded) this.#onEnded();
    else this.#read();
  }

  onReady(events: number): void {
    const socket = this.#socket;
    if (events & READABLE) this.#onReadable();
    if (events & WRITABLE) this.#onWritable();
    if (socket.error !== undefined) this.destroy();
  }

  #onReadable(): void {
    const socket = this.#socket;
    for (let left = READS_MAX; left > 0; left--) {
      const count = socket.receive();
      if (count > 0 && this.#state === 'open') this.#decrypt(count);
      if (socket.hasEnded) this.#onEnded();
      if (!socket.mayReceiveAfter(count)) return;
    }
  }

  #decrypt(count: number): void {
    const offered = this.#handler.inputSpace?.();
    const space = offered !== undefined && fits(count, offered) ? offered : OWN_SPACE;
    const length = this.#socket.decrypt(count, space);
    if (length > 0) this.#deliver(space.bytes, space.start, length);
  }

  #deliver(bytes: Uint8Array, start: number, length: number): void {
    coalescing.noteRead(this, length);
    try {
      this.#handler.onData(bytes, start, start + length);
    } catch (error) {
      if (this.#handler.onInputError === undefined || !isRecoverable(error)) throw error;
      this.destroy();
      this.#handler.onInputError(error);
    }
  }

  #onEnded(): void {
    this.#socket.setReading(false);
    if (this.#state === 'lingering') this.destroy();
    if (this.#state !== 'open' || this.#isPaused || this.#isEndReported) return;
    this.#isEndReported = true;
    this.#handler.onEnd();
  }

  send(output: OutputBuffer): void {
    const { bytes, length } = output;
    const taken = this.#writeNow(bytes, 0, length);
    if (taken === length) output.clear();
    else (this.#waiting ??= new WaitingOutput()).add(output, taken);
  }

  sendFrom(bytes: Uint8Array, start: number, end: number): void {
    const from = this.#writeNow(bytes, start, end);
    if (from === end) return;
    const rest = new OutputBuffer(end - from);
    rest.append(bytes, from, end);
    (this.#waiting ??= new WaitingOutput()).add(rest);
  }

  /** Returns where the bytes begin that must be queued. */
  #writeNow(bytes: Uint8Array, start: number, end: number): number {
    if (this.#state !== 'open') return end;
    // Within `onReady`, queued output may remain although no ciphertext does.
    if (this.#writing !== undefined || this.#waiting !== undefined) return start;
    const from = this.#socket.write(bytes, start, end);
    if (this.#socket.error === undefined) return from;
    this.destroy();
    return end;
  }

  #onWritable(): void {
    const socket = this.#socket;
    while (socket.bytesUnsent === 0 && socket.error === undefined) {
      if (this.#writing === undefined) [this.#writing, this.#waiting] = [this.#waiting, undefined];
      const writing = this.#writing;
      if (writing === undefined) {
        if (this.#state === 'open') this.#handler.onDrain();
        else this.#finish();
        return;
      }
      writing.writeSome((pieces) => this.#writeAll(pieces));
      if (writing.bytes > 0) continue;
      writing.recycle();
      this.#writing = undefined;
    }
  }

  #writeAll(pieces: readonly Uint8Array[]): number {
    let sum = 0;
    for (const piece of pieces) {
      const taken = this.#socket.write(piece, 0, piece.length);
      sum += taken;
      if (taken < piece.length) break;
    }
    return sum;
  }

  close(): void {
    if (this.#state !== 'open') return;
    this.#state = 'closing';
    this.#early = undefined;
    this.#read();
    if (this.bytesQueued === 0) this.#finish();
  }

  /**
   * Half-closes, and keeps reading until the peer closes too. Closing with unread input would make
   * the kernel reset the connection, and the peer would lose the last reply.
   */
  #finish(): void {
    const socket = this.#socket;
    if (this.#state === 'closing') {
      this.#state = 'notifying';
      socket.endTls();
    }
    if (this.#state !== 'notifying' || socket.bytesUnsent > 0) return;
    this.#state = 'lingering';
    socket.endTcp();
    if (!socket.hasEnded) socket.setReading(true);
    if (socket.hasEnded || socket.error !== undefined) {
      this.destroy();
      return;
    }
    const timer = setTimeout(() => this.destroy(), LINGER_MS);
    socket.tcp.once('close', () => clearTimeout(timer));
  }

  destroy(): void {
    this.#release();
    this.#socket.tcp.destroy();
  }

  reset(): void {
    const { tcp } = this.#socket;
    const mayReset = this.#state === 'open' && this.remote.port !== 0;
    this.#release();
    if (mayReset) tcp.resetAndDestroy();
    else tcp.destroy();
  }

  #release(): void {
    if (this.#state === 'destroyed') return;
    this.#state = 'destroyed';
    const { error } = this.#socket;
    if (error !== undefined) this.#error = toSystemError(error);
    this.#socket.release();
    this.#writing?.recycle();
    this.#waiting?.recycle();
    this.#writing = this.#waiting = this.#early = undefined;
  }

  #onClosed(): void {
    this.#release();
    this.#isClosed = true;
    openConnections.count--;
    this.#handler.onClose(this.#error);
    // A closed socket often outlives minor garbage collections, which would copy its handler too.
    this.#handler = noHandler;
  }
}
