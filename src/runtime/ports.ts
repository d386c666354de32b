/**
 * The seam: every touch of the world goes through one `Runtime`, passed in at construction.
 *
 * There are two implementations, the real one (`runtime/node`) and the simulator's (`sim`); code
 * above the seam cannot tell them apart. Everything is callback-based and single-threaded: a
 * callback is never called before the call that takes it has returned, and never two at a time.
 */
import { copyBytes, viewOf } from './bytes.ts';
import { giveBytes, POOLED_BYTES_MAX, takeAtLeast } from './spare-bytes.ts';

/** Time, in whole microseconds. Reads are free of side effects. */
export interface Clock {
  /**
   * Never goes back. Its zero is arbitrary and differs between processes. It may stand still while
   * the machine sleeps: what is promised to others for a time goes by a `ContinuousClock`.
   */
  monotonicUs(): number;
  /** Since 1970-01-01 UTC. May step in either direction. */
  wallUs(): number;
  /**
   * For how long the monotonic clock has stood still while the machine slept. Never goes back. Absent
   * where the machine does not tell. Read through `boottimeUs`.
   *
   * @param nowUs the monotonic time, just read
   */
  sleptUs?(nowUs: number): number;
}

export interface Timer {
  /** Harmless after the timer has fired or was cancelled. */
  cancel(): void;
}

export interface Timers {
  /**
   * Calls once, no sooner than `delayMs` from now. Where the process was held up meanwhile, what has
   * come over the network comes first: so nobody takes others for silent whom it did not listen to.
   */
  after(delayMs: number, callback: () => void): Timer;
  /** Calls once, after the input and output that is ready now has been served. */
  defer(callback: () => void): void;
  /**
   * How late the timers of this process have recently been, including the one that is running: see `Lag`.
   * Absent where it is not measured. Read through `localLagUs`.
   */
  lagUs?(): number;
}

/** Unpredictable in production, a function of the seed in the simulator. */
export interface Random {
  /** A whole number in [0, 2^32). */
  uint32(): number;
  bytes(length: number): Uint8Array;
}

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** An error of network or disk. `code` is the POSIX name, such as `ECONNREFUSED` or `ENOSPC`. */
export class SystemError extends Error {
  readonly code: string;
  override readonly name = 'SystemError';

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }

  /** The code alone, where it says enough: of TLS, words do. */
  get reason(): string {
    return this.code === 'EPROTO' ? this.message : this.code;
  }
}

/** What a connection calls. All calls come after `Connection.start`. */
export interface ConnectionHandler {
  /**
   * Bytes have arrived in `bytes[start, end)`. The array is the transport's: it is valid only
   * during this call, and what is to outlive the call must be copied.
   */
  onData(bytes: Uint8Array, start: number, end: number): void;
  /**
   * `onData` has thrown a recoverable error, and the connection has been destroyed; `onClose` follows.
   * Without this method the exception is uncaught. The simulator never calls it: there any exception
   * fails the run.
   */
  onInputError?(error: Error): void;
  /** All queued output has been handed to the network; not called where nothing was queued. */
  onDrain(): void;
  /** The peer has finished sending. Sending to it may still work. */
  onEnd(): void;
  /** The last call. `error` is set unless both sides closed in order. */
  onClose(error: SystemError | undefined): void;
}

/**
 * How connections are secured.
 *
 * - `plain`: not at all.
 * - `clients`: by TLS. The server shows its certificate, and a caller may show one.
 * - `members`: for the parts of one cluster, which know each other by certificate. A runtime without
 *   certificates leaves them plain, and one may do so for members that do not speak TLS yet.
 * - `everybody`: as `members`, and others may call as well: who they are is in `Connection.secured`.
 */
export type Security = 'plain' | 'clients' | 'members' | 'everybody';

/** What is known of the other side of a connection by TLS. */
export interface Secured {
  /** Whether it is a part of the same cluster, by its certificate. */
  readonly isMember: boolean;
}

/**
 * A reliable, ordered stream of bytes. Pieces arrive cut anywhere.
 *
 * Input back-pressure: `pause` and `resume`. Output back-pressure: `bytesQueued`, and `onDrain`.
 */
export interface Connection {
  readonly local: Address;
  readonly remote: Address;
  /** Undefined: it is in plain text. */
  readonly secured?: Secured | undefined;
  /** Bytes given to `send` that the network has not taken yet. */
  readonly bytesQueued: number;
  /** Begins delivery to `handler`. Called once; may be called again to hand over to another. */
  start(handler: ConnectionHandler): void;
  /**
   * Sends all that is in `output` and empties it. The transport may keep the array for a send
   * that could not end at once, and then leaves a new one in its place.
   */
  send(output: OutputBuffer): void;
  /** No `onData` from now until `resume`. */
  pause(): void;
  resume(): void;
  /** Sends what is queued, then finishes the sending side and closes. */
  close(): void;
  /** Closes now; queued output is lost. */
  destroy(): void;
  /**
   * The same, and the peer is told that it is broken: the machine sends nothing again, and the peer drops
   * what it has not carried out. For requests that are given up, since later ones may go another way.
   * Where the reset is lost, the peer finds out only when it sends, or by keepalive.
   */
  reset(): void;
}

export interface Listener {
  /** The bound address: with port 0 asked for, the one that was given. */
  readonly address: Address;
  /** Takes no more connections; those there are stay. `done` is called once the port is free. */
  close(done: () => void): void;
}

export interface ListenHandler {
  onListening(listener: Listener): void;
  /** The connection delivers nothing until its `start` is called, which may be later. */
  onConnection(connection: Connection): void;
  /** Could not listen, or cannot go on listening. */
  onError(error: SystemError): void;
}

export interface ConnectHandler {
  onConnect(connection: Connection): void;
  onError(error: SystemError): void;
}

export interface ConnectAttempt {
  /** Gives up; no handler is called any more. Harmless once connected. */
  cancel(): void;
}

/** What is known of the certificates of this process. */
export interface TlsFacts {
  /** When the first of them ends that it rests on, by the wall clock. */
  readonly certificateEndsMs: number | undefined;
  /** The same of its CAs alone. */
  readonly caEndsMs?: number | undefined;
  /** Connections with members in plain text, since the start. */
  readonly plainMembers: number;
}

export interface Network {
  /** Undefined: it has none, and speaks no TLS. */
  readonly tls?: TlsFacts | undefined;
  /** @param security default: `plain` */
  listen(address: Address, handler: ListenHandler, security?: Security): void;
  /** @param security default: `plain` */
  connect(address: Address, handler: ConnectHandler, security?: Security): ConnectAttempt;
}

/** `value` is meaningful only where `error` is undefined. */
export type Done<T = void> = (error: SystemError | undefined, value: T) => void;

/** A file open for appending. Calls are carried out in the order they were made. */
export interface AppendFile {
  /**
   * Writes at the end. Durable only after a later `sync` has succeeded. After an error the
   * file's tail is unknown. `bytes` must not change until `done`.
   */
  append(bytes: Uint8Array, done: Done): void;
  /** Makes all appends that were done before this call durable (data and length). */
  sync(done: Done): void;
  /** Cuts the file to `length` bytes. Durable after a later `sync`. */
  truncate(length: number, done: Done): void;
  close(done: Done): void;
}

/** An exclusive lock, held until it is released or its process has ended in whatever way. */
export interface FileLock {
  release(done: Done): void;
}

/**
 * Files under one root directory. Paths are relative to it, with `/` between parts; `.` is the
 * root itself. A path that would leave the root is refused with `EINVAL`.
 */
export interface Disk {
  /** Creates the file where it is missing. Its directory entry is durable after `syncDirectory`. */
  openAppend(path: string, done: Done<AppendFile>): void;
  /** Reads `length` bytes at `offset`; fewer at the file's end. `ENOENT` where it is missing. */
  read(path: string, offset: number, length: number, done: Done<Uint8Array>): void;
  size(path: string, done: Done<number>): void;
  /** Replaces `to` in one step. Durable after `syncDirectory`. */
  rename(from: string, to: string, done: Done): void;
  remove(path: string, done: Done): void;
  /** Names in a directory, sorted by code unit. `ENOENT` where it is missing. */
  list(directory: string, done: Done<readonly string[]>): void;
  /** Creates the directory and its parents, durably; succeeds where it exists. */
  makeDirectory(directory: string, done: Done): void;
  /** Makes creations, renames and removals in this directory durable. */
  syncDirectory(directory: string, done: Done): void;
  /**
   * Locks the file of that name, which is created where it is missing and has no other use.
   * `EBUSY` at once where anyone holds it, this process included.
   */
  lock(path: string, done: Done<FileLock>): void;
}

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

export type LogFields = Readonly<Record<string, string | number | boolean | undefined>>;

/** Words for an operator. Never on a hot path. */
export interface Log {
  /** Never throws, and never waits for whoever reads: a line that cannot be written is lost. */
  write(level: LogLevel, message: string, fields?: LogFields): void;
}

/** What scrypt is to cost: see RFC 7914. Its memory is 128 * N * r bytes. */
export interface ScryptCost {
  readonly N: number;
  readonly r: number;
  readonly p: number;
}

/** What is meant to take long, so that it must not hold up the event loop. */
export interface Crypto {
  /** The key of `length` bytes. `EINVAL` where the cost is none that scrypt can have. */
  scrypt(
    secret: Uint8Array,
    salt: Uint8Array,
    length: number,
    cost: ScryptCost,
    done: Done<Uint8Array>,
  ): void;
}

export interface Processor {
  /**
   * Time for which the program has had a processor, in whole microseconds from an arbitrary zero. It
   * goes on no faster than the monotonic clock, and costs 30 times as much to read.
   */
  usedUs(): number;
}

/** The part of a `Runtime` that a client needs: it listens to nobody. */
export interface ClientRuntime {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly network: Pick<Network, 'connect'>;
  /** The disk with this directory of its user's as its root. Absent where a client keeps nothing. */
  readonly openDisk?: (root: string) => Disk;
  /** Shows a warning to the developer of a service. Absent where nobody would see it. */
  readonly warn?: (message: string) => void;
}

export interface Runtime extends ClientRuntime {
  readonly network: Network;
  readonly disk: Disk;
  readonly crypto: Crypto;
  readonly processor: Processor;
  readonly log: Log;
}

const VIEWS_MAX = 4096;

/** Short arrays are cut from a common one: an `ArrayBuffer` of their own costs as much as a command. */
const CUT_BYTES_MAX = 1024;
const SHEET_BYTES = 8192;
let sheet = new ArrayBuffer(0);
let sheetUsed = 0;

export function newBytes(length: number): Uint8Array<ArrayBuffer> {
  if (length > CUT_BYTES_MAX) return new Uint8Array(length);
  if (sheetUsed + length > sheet.byteLength) {
    sheet = new ArrayBuffer(SHEET_BYTES);
    sheetUsed = 0;
  }
  const bytes = new Uint8Array(sheet, sheetUsed, length);
  sheetUsed += (length + 7) & ~7;
  return bytes;
}

/**
 * Bytes on their way out: append with `reserve`, then write into `bytes` and advance `length`.
 *
 * One buffer can serve all connections of an event loop, since `Connection.send` empties it. Views
 * of short lengths are kept, so that sending a short reply allocates nothing (measured: a fresh
 * `subarray` costs as much as parsing a whole GET).
 */
export class OutputBuffer {
  bytes: Uint8Array<ArrayBuffer>;
  /** A view of `bytes`, and its length. Both are quicker to read here than from the array. */
  words: DataView;
  #capacity: number;
  length = 0;
  /** See `SharedOutput`. */
  readonly isShared: boolean = false;
  readonly #capacityInitial: number;
  readonly #capacityKept: number;
  /** The array that it began with, if its longer ones are borrowed. */
  #own: Uint8Array<ArrayBuffer> | undefined;
  #views: Array<Uint8Array | undefined> = [];

  /** @param capacityKept how long its array may be once it is empty */
  constructor(capacity = 64 * 1024, capacityKept = capacity * 4) {
    this.#capacityInitial = capacity;
    this.#capacityKept = capacityKept;
    this.bytes = newBytes(capacity);
    this.words = viewOf(this.bytes);
    this.#capacity = this.bytes.length;
  }

  /**
   * A buffer that is long at times. It borrows its longer arrays, with arbitrary contents, and gives one
   * back when it grows, or in `clear` if it is above `capacityKept`: no view may be used after that.
   */
  static borrowing(capacity: number, capacityKept = capacity): OutputBuffer {
    const buffer = new OutputBuffer(capacity, capacityKept);
    buffer.#own = buffer.bytes;
    return buffer;
  }

  /** Makes room for `count` more bytes after `length`; afterwards read `bytes` anew. */
  reserve(count: number): void {
    if (this.length + count > this.#capacity) this.#grow(count);
  }

  #grow(count: number): void {
    const needed = this.length + count;
    // With room for what ends a large value: else all of it would be copied again for two bytes.
    const wanted = Math.max(needed + this.#capacityInitial, this.bytes.length * 2);
    const grown = this.#own === undefined ? new Uint8Array(wanted) : takeAtLeast(wanted);
    const { bytes } = this;
    const isBorrowed = this.#isBorrowed;
    if (this.length > 0) grown.set(bytes.subarray(0, this.length));
    this.#replace(grown);
    if (isBorrowed) giveBytes(bytes);
  }

  /** Appends a copy of `source[start, end)`. */
  append(source: Uint8Array, start = 0, end = source.length): void {
    this.reserve(end - start);
    copyBytes(source, start, this.bytes, this.length, end - start);
    this.length += end - start;
  }

  /** What was written so far, as a view that is valid until the next `reserve` or `release`. */
  view(): Uint8Array {
    if (this.length > VIEWS_MAX) return this.bytes.subarray(0, this.length);
    return (this.#views[this.length] ??= this.bytes.subarray(0, this.length));
  }

  get #isBorrowed(): boolean {
    return this.#own !== undefined && this.#own !== this.bytes;
  }

  /** Whether the array is used again after `clear`. If so, a transport should not take it away. */
  get keepsArray(): boolean {
    const { length } = this.bytes;
    return length <= this.#capacityKept || (this.#isBorrowed && length <= POOLED_BYTES_MAX);
  }

  /** Empties the buffer, and gives back memory that one large reply made it take. */
  clear(): void {
    this.length = 0;
    if (this.#capacity > this.#capacityKept) this.giveBack();
  }

  /** Empties the buffer, which has no more memory than at first afterwards. */
  giveBack(): void {
    const { bytes } = this;
    const isBorrowed = this.#isBorrowed;
    this.release();
    if (isBorrowed) giveBytes(bytes);
  }

  /** Empties the buffer and leaves the old array to whoever has a view of it. */
  release(): void {
    this.length = 0;
    const own = this.#own;
    const next = own === undefined || own === this.bytes ? newBytes(this.#capacityInitial) : own;
    if (own !== undefined) this.#own = next;
    this.#replace(next);
  }

  #replace(bytes: Uint8Array<ArrayBuffer>): void {
    this.bytes = bytes;
    this.words = viewOf(bytes);
    this.#capacity = bytes.length;
    this.#views = [];
  }
}
