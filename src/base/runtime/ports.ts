/**
 * The seam: all I/O, time and randomness go through one `Runtime`, passed in at construction.
 *
 * There are two implementations, the real one (`runtime/node`) and the simulator's (`sim`), and
 * code above the seam cannot tell them apart. Everything is callback-based and single-threaded: a
 * callback never runs before the call that takes it has returned, or concurrently with another.
 */
import { copyBytes, viewOf } from './bytes.ts';
import { giveBytes, POOLED_BYTES_MAX, takeAtLeast } from './spare-bytes.ts';

/** Time, in whole microseconds. Reads are free of side effects. */
export interface Clock {
  /**
   * Never goes back. Its zero is arbitrary and differs between processes. It may stop while the
   * machine is suspended, so leases and similar guarantees use a `ContinuousClock`.
   */
  monotonicUs(): number;
  /** Since 1970-01-01 UTC. May step in either direction. */
  wallUs(): number;
  /**
   * The total time that the monotonic clock missed during suspends. Never decreases. Absent if the
   * platform does not report it. Read through `boottimeUs`.
   *
   * @param nowUs a fresh monotonic reading
   */
  sleptUs?(nowUs: number): number;
}

export interface Timer {
  /** Harmless after the timer has fired or was cancelled. */
  cancel(): void;
}

export interface Timers {
  /**
   * Whether periodic work follows the wall clock, which saves wake-ups: see `periodically`. In a
   * simulation it does not, so a scenario's outcome is independent of how long its set-up took.
   */
  readonly sharesMoments?: boolean;
  /**
   * Calls once, no sooner than `delayMs` from now. After a stall, pending network input is
   * delivered first, so that a timeout does not blame a peer whose messages were merely unread.
   */
  after(delayMs: number, callback: () => void): Timer;
  /** Calls once, after the I/O that is ready now has been handled. */
  defer(callback: () => void): void;
  /**
   * How late the timers of this process have recently been, including the one that is running: see
   * `Lag`. Absent where it is not measured. Read through `localLagUs`.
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

/** A Unix socket has its absolute path as the host, and port 0. So do both ends of its connections. */
export const isSocketPath = (host: string): boolean => host.startsWith('/');

export interface ListenAddress extends Address {
  /** The permissions of a Unix socket. Default: as the umask allows. */
  readonly mode?: number;
  /** Whether `::` excludes IPv4. */
  readonly isIpv6Only?: boolean;
}

/** An error of network or disk. `code` is the POSIX name, such as `ECONNREFUSED` or `ENOSPC`. */
export class SystemError extends Error {
  readonly code: string;
  override readonly name = 'SystemError';

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }

  /** A short description: the code, or for a TLS error the message. */
  get reason(): string {
    return this.code === 'EPROTO' ? this.message : this.code;
  }
}

/** Free memory: `bytes[start, end)`. */
export interface InputSpace {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

/** A connection's callbacks. All come after `Connection.start`. */
export interface ConnectionHandler {
  /**
   * Bytes have arrived in `bytes[start, end)`. The transport owns the array, which is valid only
   * during this call.
   */
  onData(bytes: Uint8Array, start: number, end: number): void;
  /**
   * Where a transport that decrypts may put the input of the next `onData`, which must follow at once.
   * That saves the handler a copy.
   */
  inputSpace?(): InputSpace | undefined;
  /**
   * `onData` has thrown a recoverable error, and the connection has been destroyed; `onClose`
   * follows. Without this method the exception is uncaught. The simulator never calls it: there any
   * exception fails the run.
   */
  onInputError?(error: Error): void;
  /** All queued output has been handed to the network. Not called if nothing was queued. */
  onDrain(): void;
  /** The peer has finished sending. Sending to it may still work. */
  onEnd(): void;
  /** The last call. `error` is set unless both sides closed cleanly. */
  onClose(error: SystemError | undefined): void;
}

/**
 * How connections are secured.
 *
 * - `plain`: no TLS.
 * - `clients`: TLS. The runtime's settings decide whether a client needs a certificate.
 * - `members`: mutual TLS between cluster members. A runtime without certificates uses plaintext,
 *   and one with certificates may allow it for members that do not speak TLS yet.
 * - `everybody`: like `members`, but others may connect too; see `Connection.secured`.
 */
export type Security = 'plain' | 'clients' | 'members' | 'everybody';

/** The peer of a TLS connection. */
export interface Secured {
  /** Whether its certificate makes it a member of this cluster. */
  readonly isMember: boolean;
  /** The user that its certificate names, if certificates log in. Never set for a member. */
  readonly login?: string;
}

/** Bytes that stay in their owner's memory. Their content is fixed, but their location is not. */
export interface LentBytes {
  readonly length: number;
  /** The bytes from `start` on. Use the view at once: never keep it or queue it for a write. */
  view(start: number): Uint8Array;
  release(): void;
}

/** Lent bytes that belong before offset `at` of an output buffer. */
export interface Insertion {
  readonly at: number;
  readonly value: LentBytes;
}

/** Transfers that save a copy of large values. */
export interface DirectTransfer {
  /**
   * Like `Connection.send`, with values inserted in order. It releases each of them. The write may be
   * delayed until `flush`, `send` or `close`, to share a system call with the next one.
   */
  sendWith(output: OutputBuffer, insertions: readonly Insertion[]): void;
  flush(): void;
  /**
   * Within `onData`: reads input that has already arrived after that call's into
   * `bytes[start, end)`. Returns the number of bytes, which may be 0 for any reason.
   */
  readMore(bytes: Uint8Array, start: number, end: number): number;
}

/**
 * A reliable, ordered byte stream. Input may be split at any point.
 *
 * Input back-pressure: `pause` and `resume`. Output back-pressure: `bytesQueued` and `onDrain`.
 */
export interface Connection {
  readonly local: Address;
  readonly remote: Address;
  /** Undefined for plaintext. */
  readonly secured?: Secured | undefined;
  /** Undefined if the transport has to copy anyway, as for TLS. */
  readonly direct?: DirectTransfer | undefined;
  /** Bytes given to `send` that the network has not taken yet. */
  readonly bytesQueued: number;
  /** Starts delivery to `handler`. Call it again to switch to another handler. */
  start(handler: ConnectionHandler): void;
  /**
   * Sends and empties `output`. If the send cannot complete at once, the transport may keep the
   * array and give the buffer a new one.
   */
  send(output: OutputBuffer): void;
  /**
   * Like `send`, for a part of an array that the caller keeps. Present if the transport copies anyway,
   * as to encrypt.
   */
  sendFrom?(bytes: Uint8Array, start: number, end: number): void;
  /** No `onData` from now until `resume`. */
  pause(): void;
  resume(): void;
  /** Sends what is queued, then finishes the sending side and closes. */
  close(): void;
  /** Closes now; queued output is lost. */
  destroy(): void;
  /**
   * Like `destroy`, but sends a TCP reset: nothing is retransmitted, and the peer drops the
   * requests that it has not executed. Use it when abandoning requests, since later ones may take
   * another route. If the reset is lost, the peer finds out only when it sends, or by keepalive.
   */
  reset(): void;
}

export interface Listener {
  /** The bound address, with the actual port if 0 was requested. */
  readonly address: Address;
  /** Stops accepting; existing connections stay open. `done` is called once the port is free. */
  close(done: () => void): void;
}

export interface ListenHandler {
  onListening(listener: Listener): void;
  /** The connection delivers nothing until its `start` is called, which may be later. */
  onConnection(connection: Connection): void;
  /** Listening failed, at the start or later. */
  onError(error: SystemError): void;
}

export interface ConnectHandler {
  /** The machine has accepted the TCP connection, and a TLS handshake begins. */
  onAccepted?(): void;
  onConnect(connection: Connection): void;
  onError(error: SystemError): void;
}

export interface ConnectAttempt {
  /** Cancels the attempt; no handler is called afterwards. Harmless once connected. */
  cancel(): void;
}

/** `ffi`: OpenSSL and epoll through `node:ffi`. `node`: `node:tls`. */
export type TlsStackName = 'ffi' | 'node';

/** The TLS status of this process. */
export interface TlsFacts {
  readonly stack?: TlsStackName;
  /** The earliest expiry of the certificates that it depends on, in wall-clock time. */
  readonly certificateEndsMs: number | undefined;
  /** The same for its CAs only. */
  readonly caEndsMs?: number | undefined;
  /** Plaintext connections with members since the start. */
  readonly plainMembers: number;
  /** Whether `Membership.revoke` covers its own certificate. */
  readonly isRevoked?: boolean;
}

/** The member certificates with this common name whose validity begins at this time or earlier. */
export interface RevokedName {
  readonly name: string;
  readonly notBeforeMs: number;
}

/** Keeps removed machines out, although their files hold the boot ids of other members. */
export interface Membership {
  /** Refuses exactly these from now on, in both directions, and closes their connections. Returns whether that is a change. */
  revoke(revoked: readonly RevokedName[]): boolean;
  /** Proves to the process with this boot id that this one is a member, also without a handshake. */
  proofFor(bootId: string): string | undefined;
  /** Whether a peer that has shown this process's boot id, and this proof, cannot be a removed machine. */
  admits(peer: Secured | undefined, bootId: string, proof: string | undefined): boolean;
}

export interface Network {
  /** Undefined if the process has no certificates. */
  readonly tls?: TlsFacts | undefined;
  /** Undefined unless members use TLS. */
  readonly membership?: Membership | undefined;
  /** @param security default: `plain` */
  listen(address: ListenAddress, handler: ListenHandler, security?: Security): void;
  /** @param security default: `plain` */
  connect(address: Address, handler: ConnectHandler, security?: Security): ConnectAttempt;
}

/** `value` is meaningful only if `error` is undefined. */
export type Done<T = void> = (error: SystemError | undefined, value: T) => void;

/** A file open for appending. Calls execute in the order in which they were made. */
export interface AppendFile {
  /**
   * Writes at the end. Durable only after a later `sync` has succeeded. After an error the
   * file's tail is unknown. `bytes` must not change until `done`.
   */
  append(bytes: Uint8Array, done: Done): void;
  /** Makes all appends that were done before this call durable (data and length). */
  sync(done: Done): void;
  /** Truncates the file to `length` bytes. Durable after a later `sync`. */
  truncate(length: number, done: Done): void;
  close(done: Done): void;
}

/** An exclusive lock, held until it is released or its process ends for any reason. */
export interface FileLock {
  release(done: Done): void;
}

/**
 * Files under one root directory. Paths are relative to it, with `/` between parts; `.` is the
 * root itself. A path that would leave the root is refused with `EINVAL`.
 */
export interface Disk {
  /** Creates the file if it is missing. Its directory entry is durable after `syncDirectory`. */
  openAppend(path: string, done: Done<AppendFile>): void;
  /** Reads `length` bytes at `offset`; fewer at the file's end. `ENOENT` if it is missing. */
  read(path: string, offset: number, length: number, done: Done<Uint8Array>): void;
  size(path: string, done: Done<number>): void;
  /** Replaces `to` atomically. Durable after `syncDirectory`. */
  rename(from: string, to: string, done: Done): void;
  remove(path: string, done: Done): void;
  /** Names in a directory, sorted by code unit. `ENOENT` if it is missing. */
  list(directory: string, done: Done<readonly string[]>): void;
  /** Creates the directory and its parents, durably. Succeeds if it exists. */
  makeDirectory(directory: string, done: Done): void;
  /** Makes creations, renames and removals in this directory durable. */
  syncDirectory(directory: string, done: Done): void;
  /**
   * Locks a dedicated lock file, creating it if needed. Fails at once with `EBUSY` if any process
   * holds the lock, including this one.
   */
  lock(path: string, done: Done<FileLock>): void;
}

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

export type LogFields = Readonly<Record<string, string | number | boolean | undefined>>;

/** Messages for an operator. Never use it on a hot path. */
export interface Log {
  /** Never throws or blocks: a line that cannot be written is dropped. */
  write(level: LogLevel, message: string, fields?: LogFields): void;
}

/** The scrypt cost parameters of RFC 7914. It needs 128 * N * r bytes. */
export interface ScryptCost {
  readonly N: number;
  readonly r: number;
  readonly p: number;
}

/** Deliberately slow operations, which must not block the event loop. */
export interface Crypto {
  /** Derives a key of `length` bytes. `EINVAL` if the cost parameters are invalid. */
  scrypt(
    secret: Uint8Array,
    salt: Uint8Array,
    length: number,
    cost: ScryptCost,
    done: Done<Uint8Array>,
  ): void;
}

export interface Cpu {
  /**
   * CPU time used, in whole microseconds from an arbitrary zero. It advances no faster than the
   * monotonic clock, and costs 30 times as much to read.
   */
  usedUs(): number;
}

/** The part of a `Runtime` that a client needs. It cannot listen. */
export interface ClientRuntime {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly network: Pick<Network, 'connect'>;
  /** Opens a disk rooted at the given directory. Absent if the client cannot store anything. */
  readonly openDisk?: (root: string) => Disk;
  /** Shows a warning to a service's developer. Absent if there is nowhere to show it. */
  readonly warn?: (message: string) => void;
}

/** Hints to the operating system about large arrays. */
export interface Pages {
  /** The first `bytes` of the buffer are in use, and will be for long. */
  readonly filled: (buffer: ArrayBuffer, bytes: number) => void;
  /** The bytes between these offsets will never be read again. They may become zeros. */
  readonly release?: (buffer: ArrayBuffer, from: number, to: number) => void;
}

export interface Runtime extends ClientRuntime {
  readonly pages?: Pages | undefined;
  readonly network: Network;
  readonly disk: Disk;
  readonly crypto: Crypto;
  readonly processor: Cpu;
  readonly log: Log;
}

const VIEWS_MAX = 4096;
const LEAP_FROM_BYTES = 1.5 * 1024 * 1024;
const LEAP_BYTES = 64 * 1024 * 1024;

/** Short arrays share a slab: an `ArrayBuffer` each would cost as much as a command. */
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
 * A growable output buffer. Call `reserve`, write into `bytes`, then advance `length`.
 *
 * One buffer can serve all connections of an event loop, since `Connection.send` empties it. Short
 * views are cached, so sending a short reply allocates nothing (measured: a fresh `subarray` costs
 * as much as parsing a whole GET).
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
  /** Its initial array; set only if it borrows larger ones from the pool. */
  #own: Uint8Array<ArrayBuffer> | undefined;
  #views: Array<Uint8Array | undefined> = [];
  #leaps = false;
  /** Whether it last grew to just the size that was reserved, which is then likely to be enough. */
  isSized = false;
  /** About the most that it will hold. It grows beyond that before it would have to copy half as much. */
  bytesMax = Infinity;

  /** @param capacityKept the largest array that it keeps when emptied */
  constructor(capacity = 64 * 1024, capacityKept = capacity * 4) {
    this.#capacityInitial = capacity;
    this.#capacityKept = capacityKept;
    this.bytes = newBytes(capacity);
    this.words = viewOf(this.bytes);
    this.#capacity = this.bytes.length;
  }

  /**
   * A buffer that is only occasionally large. It borrows larger arrays, uninitialized, from the
   * pool. It returns one when it grows, or in `clear` if it is above `capacityKept`; views are
   * invalid after that.
   */
  static borrowing(capacity: number, capacityKept = capacity): OutputBuffer {
    const buffer = new OutputBuffer(capacity, capacityKept);
    buffer.#own = buffer.bytes;
    return buffer;
  }

  /** Ensures capacity for `count` more bytes. This may replace `bytes`. */
  reserve(count: number): void {
    if (this.length + count > this.#capacity) this.#grow(count);
  }

  /**
   * For a buffer that may become very large: until it is released, it grows in one leap. Doubling would
   * copy tens of megabytes in one turn, and pages that are never written cost nothing.
   */
  leap(): void {
    this.#leaps = true;
  }

  #grow(count: number): void {
    const needed = this.length + count;
    // Add slack, or the CRLF after a large value would force another full copy.
    const leap = this.#leaps && this.length > LEAP_FROM_BYTES ? LEAP_BYTES : 0;
    let wanted = Math.max(needed + this.#capacityInitial, this.bytes.length * 2, leap);
    if (needed > POOLED_BYTES_MAX && wanted > this.bytesMax / 2)
      wanted = Math.max(wanted, Math.ceil(this.bytesMax * 1.5));
    this.isSized = wanted === needed + this.#capacityInitial;
    // The C heap may fill a reused array with zeros, at a millisecond for each megabyte.
    const isZeroed = this.#own === undefined && wanted <= POOLED_BYTES_MAX;
    const grown = isZeroed ? new Uint8Array(wanted) : takeAtLeast(wanted);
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

  /** Empties the buffer, and releases the memory that a large reply needed. */
  clear(): void {
    this.length = 0;
    if (this.#capacity > this.#capacityKept) this.giveBack();
  }

  /** Empties the buffer and shrinks it to its initial capacity. */
  giveBack(): void {
    const { bytes } = this;
    const isBorrowed = this.#isBorrowed;
    this.release();
    if (isBorrowed) giveBytes(bytes);
  }

  /** Empties the buffer and switches to another array, so existing views stay valid. */
  release(): void {
    this.length = 0;
    this.#leaps = false;
    const own = this.#own;
    const next = own === undefined || own === this.bytes ? newBytes(this.#capacityInitial) : own;
    if (own !== undefined) this.#own = next;
    this.#replace(next);
  }

  /**
   * Swaps the contents of two buffers without copying. A borrowing one must have outgrown its own array,
   * or be swapped back before its next use.
   */
  exchange(other: OutputBuffer): void {
    const { bytes, words, length } = this;
    const capacity = this.#capacity;
    const views = this.#views;
    ({ bytes: this.bytes, words: this.words, length: this.length } = other);
    this.#capacity = other.#capacity;
    this.#views = other.#views;
    other.bytes = bytes;
    other.words = words;
    other.length = length;
    other.#capacity = capacity;
    other.#views = views;
    [this.#leaps, other.#leaps] = [other.#leaps, this.#leaps];
    [this.isSized, other.isSized] = [other.isSized, this.isSized];
  }

  #replace(bytes: Uint8Array<ArrayBuffer>): void {
    this.bytes = bytes;
    this.words = viewOf(bytes);
    this.#capacity = bytes.length;
    this.#views = [];
  }
}
