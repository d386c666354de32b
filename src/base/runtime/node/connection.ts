/**
 * A TCP or TLS connection that uses the stream handle directly. It reads into one shared array, and
 * writes straight from the caller's output buffer.
 *
 * The socket object still owns the handle and does the rare operations: options, half-close and
 * destroy. It never reads or writes.
 */
import type { Socket } from 'node:net';
import { getSystemErrorName } from 'node:util';
import { withView } from '../bytes.ts';
import { isRecoverable } from '../invariant.ts';
import {
  SystemError,
  type Address,
  type Connection,
  type ConnectionHandler,
  type DirectTransfer,
  type Insertion,
  type OutputBuffer,
  type Secured,
} from '../ports.ts';
import { asTurn } from './clock.ts';
import { loneReads } from './lone-reads.ts';
import { coalescing, type CoalescedConnection } from './coalescing.ts';
import {
  createWriteRequest,
  handleOf,
  isTaken,
  lastReadResult,
  lastWriteWasAsync,
  readAtOnce,
  type StreamHandle,
  writeAllAtOnce,
  writeAtOnce,
  type WriteRequest,
} from './stream-binding.ts';
import { WaitingOutput } from './waiting-output.ts';

/** All connections of the process read into this; it is free again when `onData` returns. */
const input = withView(new Uint8Array(64 * 1024));

/** How many connections the process has. */
export const openConnections = { count: 0 };

/** After our side has finished, how long to wait for the peer to finish too. */
export const LINGER_MS = 1000;

/** A larger output buffer is too costly to give away, so its unsent part is copied instead. */
const LENT_BYTES_MAX = 16 * 1024;

/** How much of lent output is copied and queued, to learn when the socket takes more. */
const PROBE_BYTES = 4096;

/** Replies with lent values are written together, up to this size. */
const DELAYED_BYTES_MAX = 1024 * 1024;

/** Reused for each write, until one completes asynchronously. */
let spareRequest = newRequest();
/** A TLS write to a broken socket completes within its call, and still claims to be in flight. */
let statusWithinCall = 0;

function noteStatus(status: number): void {
  statusWithinCall = status;
}

function newRequest(): WriteRequest {
  const request = createWriteRequest();
  request.oncomplete = noteStatus;
  return request;
}

/** Unmaps the IPv4-mapped addresses of a socket bound to `::`, which clients do not expect. */
function plain(host = ''): string {
  return host.replace(/^::ffff:(?=\d+\.\d+\.\d+\.\d+$)/i, '');
}

export function addressesOf(
  socket: Socket,
  socketPath?: string,
): Pick<Connection, 'local' | 'remote'> {
  return {
    local: { host: socketPath ?? plain(socket.localAddress), port: socket.localPort ?? 0 },
    remote: { host: socketPath ?? plain(socket.remoteAddress), port: socket.remotePort ?? 0 },
  };
}

/** A connection's TLS state, and any bytes that were read before it was created. */
export interface Origin {
  /** Absent for plaintext. */
  readonly secured?: Secured;
  readonly received?: Uint8Array;
  /** The TCP socket under TLS, for an outgoing connection. */
  readonly tcp?: Socket | undefined;
  /** Absent for TCP. */
  readonly socketPath?: string;
}

export const noHandler: ConnectionHandler = {
  onData() {},
  onDrain() {},
  onEnd() {},
  onClose() {},
};

export class HandleConnection implements Connection, CoalescedConnection, DirectTransfer {
  /** See `Coalescing`. */
  lastReadWindow = 0;
  readonly local: Address;
  readonly remote: Address;
  readonly secured: Secured | undefined;
  readonly direct: DirectTransfer | undefined;
  readonly #socket: Socket;
  /** Undefined for a Unix socket or an incoming TLS connection, which are closed instead of reset. */
  readonly #tcp: Socket | undefined;
  readonly #handle: StreamHandle;
  #handler: ConnectionHandler = noHandler;
  #isWriting = false;
  /** The size of a blocked TLS write. Unblocked ones also complete asynchronously, but count 0. */
  #bytesWaiting = 0;
  /** Input that arrived before `start`, or while paused. */
  #early: EarlyInput | undefined;
  /** Output queued for the next write. */
  #waiting: WaitingOutput | undefined;
  /** The output of the write in flight, if it did not complete at once. */
  #writing: WaitingOutput | undefined;
  /** Whether the read that is being delivered filled its buffer. */
  #mayReadMore = false;
  #started = false;
  #paused = false;
  #ended = false;
  #closing = false;
  #closed = false;
  #error: SystemError | undefined;

  /** @param socket connected, with reading not begun */
  constructor(socket: Socket, handle: StreamHandle, origin: Origin = {}) {
    const { secured, received, tcp, socketPath } = origin;
    this.#tcp = secured === undefined && socketPath === undefined ? socket : tcp;
    this.#socket = socket;
    this.#handle = handle;
    this.secured = secured;
    this.direct = secured === undefined && handle.fd >= 0 ? this : undefined;
    if (received !== undefined) this.#keep(received.length, received);
    ({ local: this.local, remote: this.remote } = addressesOf(socket, socketPath));
    openConnections.count++;
    handle.useUserBuffer(input);
    const onRead = (): void => this.#onRead(lastReadResult());
    // A TLS handle may deliver one read in several calls.
    handle.onread = () =>
      this.secured === undefined && loneReads.isAlone() ? asTurn(onRead) : onRead();
    socket.on('error', (error) => {
      this.#error ??= toSystemError(error);
      // Node.js leaves a TLS socket open after a malformed record.
      socket.destroy();
    });
    socket.on('close', () => this.#onClosed());
  }

  get bytesQueued(): number {
    if (!this.#isWriting) return 0;
    const waiting = this.#waiting?.bytes ?? 0;
    if (this.secured === undefined) return this.#handle.writeQueueSize + waiting;
    // Bytes that are not encrypted yet are not in the handle's queue.
    const bytes = this.#bytesWaiting;
    return bytes === 0 ? waiting : (this.#handle.writeQueueSize || bytes) + waiting;
  }

  start(handler: ConnectionHandler): void {
    this.#handler = handler;
    if (this.#started) return;
    this.#started = true;
    // It closed before it had a handler. Report that asynchronously, to avoid reentrancy.
    if (this.#closed) setImmediate(() => this.#handler.onClose(this.#error));
    else if (!this.#paused) this.#read();
  }

  send(output: OutputBuffer): void {
    if (this.#closing || this.#closed || output.length === 0) {
      output.clear();
      return;
    }
    if (this.#isWriting || this.#waiting !== undefined) {
      (this.#waiting ??= new WaitingOutput()).add(output);
      this.flush();
      return;
    }
    if (output.length > LENT_BYTES_MAX && output.keepsArray && this.secured === undefined) {
      this.#sendLong(output);
      return;
    }
    const bytes = output.view();
    const status = this.#handle.writeBuffer(spareRequest, bytes);
    if (this.#wasTaken(status, bytes, bytes.length)) output.clear();
    else output.release();
  }

  sendWith(output: OutputBuffer, insertions: readonly Insertion[]): void {
    if (this.#closing || this.#closed) {
      for (const { value } of insertions) value.release();
    } else {
      (this.#waiting ??= new WaitingOutput()).addWith(output, insertions);
      if (this.#waiting.bytes >= DELAYED_BYTES_MAX) this.flush();
    }
    output.clear();
  }

  flush(): void {
    const waiting = this.#waiting;
    if (waiting === undefined || this.#isWriting || this.#closing) return;
    this.#waiting = undefined;
    this.#write(waiting);
  }

  readMore(bytes: Uint8Array, start: number, end: number): number {
    if (!this.#mayReadMore || this.#paused || this.#closing) return 0;
    try {
      const count = readAtOnce(this.#handle, bytes, start, end);
      this.#mayReadMore = count === end - start;
      return count;
    } catch (error) {
      this.#socket.destroy(error instanceof Error ? error : undefined);
      return 0;
    }
  }

  #sendLong(output: OutputBuffer): void {
    const taken = writeAtOnce(this.#handle, output.bytes, output.length);
    if (taken === output.length) {
      output.clear();
      return;
    }
    const rest = new WaitingOutput();
    rest.add(output, taken);
    this.#write(rest);
  }

  /** @returns whether all of it was written at once */
  #write(output: WaitingOutput): boolean {
    // A queued write keeps pointers to its bytes, so lent ones are only ever written at once.
    while (output.hasLentBytes) {
      if (output.writeSome((pieces) => writeAllAtOnce(this.#handle, pieces))) continue;
      if (this.#write(output.takeCopy(PROBE_BYTES))) continue;
      if (this.#isWriting) this.#waiting = output;
      else output.recycle();
      return false;
    }
    if (output.bytes === 0) {
      output.recycle();
      return true;
    }
    const pieces = output.end();
    const status = this.#handle.writev(spareRequest, pieces, true);
    if (this.#wasTaken(status, pieces, output.bytes)) output.recycle();
    else this.#writing = output;
    if (this.secured !== undefined) this.#bytesWaiting = output.bytes;
    return this.#error === undefined && !this.#isWriting;
  }

  /**
   * Handles the result of a write that used `spareRequest`.
   *
   * @param bytes must not change until the kernel has taken them, unless TLS has encrypted them
   * @returns whether they may be reused
   */
  #wasTaken(status: number, bytes: Uint8Array | readonly Uint8Array[], length: number): boolean {
    if (status !== 0) {
      statusWithinCall = 0;
      this.#fail(status, 'write');
      return true;
    }
    if (!lastWriteWasAsync()) return true;
    const request = spareRequest;
    spareRequest = newRequest();
    if (statusWithinCall !== 0) {
      this.#fail(statusWithinCall, 'write');
      statusWithinCall = 0;
      return true;
    }
    request.oncomplete = (result) => this.#onWritten(result);
    this.#isWriting = true;
    if (this.secured !== undefined) {
      this.#bytesWaiting = isTaken(this.#handle, length) ? 0 : length;
      return true;
    }
    request.buffer = bytes;
    return false;
  }

  pause(): void {
    if (this.#paused || this.#closing) return;
    this.#paused = true;
    if (this.#started && !this.#closed) this.#handle.readStop();
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    if (this.#started && !this.#closed && !this.#ended) this.#read();
  }

  /** Delivers buffered input, then resumes reading. */
  #read(): void {
    if (this.#early === undefined) {
      this.#handle.readStart();
      return;
    }
    // Asynchronously, to avoid reentrancy.
    setImmediate(() => {
      while (this.#early !== undefined && !this.#paused && !this.#closed) {
        const { bytes, result } = this.#early.next();
        if (this.#early.isEmpty) this.#early = undefined;
        this.#take(bytes, result);
      }
      if (this.#early === undefined && !this.#paused && !this.#closed && !this.#ended) {
        this.#handle.readStart();
      }
    });
  }

  #keep(result: number, bytes: Uint8Array): void {
    (this.#early ??= new EarlyInput()).add(result, bytes);
  }

  close(): void {
    if (this.#closing || this.#closed) return;
    this.flush();
    this.#closing = true;
    if (!this.#isWriting) this.#finish();
  }

  destroy(): void {
    this.#closing = true;
    this.#socket.destroy();
  }

  reset(): void {
    // A closing socket can no longer be reset.
    if (!this.#closing && this.#socket.writable) this.#tcp?.resetAndDestroy();
    this.destroy();
  }

  #onRead(result: number): void {
    // TLS may deliver one read in several callbacks, even after a pause.
    const isEarly = this.#paused || !this.#started || this.#early !== undefined;
    if (isEarly && !this.#closing) this.#keep(result, input);
    else {
      this.#mayReadMore = result === input.length;
      this.#take(input, result);
      this.#mayReadMore = false;
    }
  }

  #take(bytes: Uint8Array, result: number): void {
    if (result > 0) {
      coalescing.noteRead(this, result);
      if (!this.#closing) this.#deliver(bytes, result);
    } else if (result < 0) {
      this.#onReadEnd(result);
    }
  }

  #deliver(bytes: Uint8Array, length: number): void {
    try {
      this.#handler.onData(bytes, 0, length);
    } catch (error) {
      if (this.#handler.onInputError === undefined || !isRecoverable(error)) throw error;
      this.destroy();
      this.#handler.onInputError(error);
    }
  }

  #onReadEnd(result: number): void {
    if (getSystemErrorName(result) !== 'EOF') {
      this.#fail(result, 'read');
      return;
    }
    this.#ended = true;
    this.#handle.readStop();
    if (this.#closing) {
      if (!this.#isWriting) this.#socket.destroy();
    } else {
      this.#handler.onEnd();
    }
  }

  #onWritten(status: number): void {
    const hasWaited = this.secured === undefined || this.#bytesWaiting > 0;
    this.#isWriting = false;
    this.#writing?.recycle();
    this.#writing = undefined;
    if (status !== 0) {
      this.#fail(status, 'write');
      return;
    }
    if (this.#closed) return;
    const waiting = this.#waiting;
    this.#waiting = undefined;
    if (waiting !== undefined && !this.#write(waiting)) return;
    if (this.#closing) this.#finish();
    else if (hasWaited) this.#handler.onDrain();
  }

  /**
   * Half-closes, and keeps reading until the peer closes too. Closing with unread input would make
   * the kernel reset the connection, and the peer would lose the last reply.
   */
  #finish(): void {
    this.#socket.end(() => {
      if (this.#ended) this.#socket.destroy();
      else this.#lingerBriefly();
    });
  }

  #lingerBriefly(): void {
    if (this.#closed) return;
    if (this.#started) this.#handle.readStart();
    const timer = setTimeout(() => this.#socket.destroy(), LINGER_MS);
    this.#socket.once('close', () => clearTimeout(timer));
  }

  #fail(status: number, call: string): void {
    const code = getSystemErrorName(status);
    this.#error ??= new SystemError(code, `${call} ${code}`);
    this.#socket.destroy();
  }

  #onClosed(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#waiting?.recycle();
    this.#waiting = undefined;
    openConnections.count--;
    this.#handler.onClose(this.#error);
    // A closed socket often outlives minor garbage collections, which would copy its handler too.
    this.#handler = noHandler;
  }
}

/** Wraps a connected socket. Returns undefined if the peer has already disconnected. */
export function connectionOver(socket: Socket, origin?: Origin): HandleConnection | undefined {
  const handle = handleOf(socket);
  if (handle !== undefined) return new HandleConnection(socket, handle, origin);
  // The socket is abandoned, so ignore its errors.
  socket.on('error', () => {});
  return undefined;
}

export function toSystemError(error: NodeJS.ErrnoException): SystemError {
  return new SystemError(error.code ?? 'EIO', error.message);
}

/** Buffers a connection's input, in order, until its owner is ready for it. */
class EarlyInput {
  readonly #pieces: Array<{ readonly bytes: Uint8Array; readonly result: number }> = [];

  get isEmpty(): boolean {
    return this.#pieces.length === 0;
  }

  /**
   * @param result the byte count, or a negative errno
   * @param bytes copied
   */
  add(result: number, bytes: Uint8Array): void {
    this.#pieces.push({ bytes: bytes.slice(0, Math.max(0, result)), result });
  }

  /** The buffer must not be empty. */
  next(): { readonly bytes: Uint8Array; readonly result: number } {
    return this.#pieces.shift() ?? { bytes: new Uint8Array(0), result: 0 };
  }
}
