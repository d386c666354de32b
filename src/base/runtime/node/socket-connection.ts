/**
 * A TCP connection that uses only Node's documented APIs. It is for clients, which run on a
 * service's Node version and permissions. Nodes and load generators use `connection.ts`, which
 * costs less per request.
 */
import type { Socket } from 'node:net';
import {
  type Address,
  type Connection,
  type ConnectionHandler,
  type OutputBuffer,
  type Secured,
  SystemError,
} from '../ports.ts';

/** Larger output is sent from its own array. Below this, copying is cheaper than a new array. */
const COPIED_BYTES_MAX = 16 * 1024;

/** After our side has finished, how long to wait for the peer to finish too. */
const LINGER_MS = 1000;

const noHandler: ConnectionHandler = {
  onData() {},
  onDrain() {},
  onEnd() {},
  onClose() {},
};

export class SocketConnection implements Connection {
  readonly local: Address;
  readonly remote: Address;
  readonly secured: Secured | undefined;
  readonly #socket: Socket;
  readonly #tcp: Socket;
  #handler = noHandler;
  #started = false;
  #paused = false;
  #waitsForDrain = false;
  #closing = false;
  #closed = false;
  #error: SystemError | undefined;
  readonly #onWritten = (): void => {
    if (!this.#waitsForDrain || this.#socket.writableLength > 0) return;
    this.#waitsForDrain = false;
    if (!this.#closing && !this.#closed) this.#handler.onDrain();
  };

  /**
   * @param socket connected and paused; the caller passes its input to `onRead`
   * @param tcp the underlying socket, if `socket` is TLS
   */
  constructor(socket: Socket, secured?: Secured, tcp = socket) {
    this.#tcp = tcp;
    this.#socket = socket;
    this.secured = secured;
    this.local = { host: socket.localAddress ?? '', port: socket.localPort ?? 0 };
    this.remote = { host: socket.remoteAddress ?? '', port: socket.remotePort ?? 0 };
    socket.on('error', (error) => {
      this.#error ??= systemErrorOf(error);
      // Node.js leaves a TLS socket open after a malformed record.
      socket.destroy();
    });
    socket.on('end', () => {
      if (!this.#closing) this.#handler.onEnd();
    });
    socket.on('close', () => {
      this.#closed = true;
      this.#handler.onClose(this.#error);
    });
  }

  get bytesQueued(): number {
    return this.#socket.writableLength;
  }

  /** `length` bytes have arrived in `input`. */
  onRead(input: Uint8Array, length: number): void {
    if (this.#closing) return;
    try {
      this.#handler.onData(input, 0, length);
    } catch (error) {
      // Also a violated invariant: a client's parser state ends with its connection, and the
      // process belongs to the service.
      if (this.#handler.onInputError === undefined || !(error instanceof Error)) throw error;
      this.reset();
      this.#handler.onInputError(error);
    }
  }

  start(handler: ConnectionHandler): void {
    this.#handler = handler;
    if (this.#started) return;
    this.#started = true;
    // It closed before it had a handler. Report that asynchronously, to avoid reentrancy.
    if (this.#closed) setImmediate(() => this.#handler.onClose(this.#error));
    else if (!this.#paused) this.#socket.resume();
  }

  send(output: OutputBuffer): void {
    if (this.#closing || this.#closed || output.length === 0) {
      output.clear();
      return;
    }
    const { length } = output;
    if (length <= COPIED_BYTES_MAX) {
      this.#socket.write(output.bytes.slice(0, length), this.#onWritten);
      output.clear();
    } else {
      this.#socket.write(output.bytes.subarray(0, length), this.#onWritten);
      output.release();
    }
    if (this.#socket.writableLength > 0) this.#waitsForDrain = true;
  }

  pause(): void {
    this.#paused = true;
    if (this.#started) this.#socket.pause();
  }

  resume(): void {
    this.#paused = false;
    if (this.#started) this.#socket.resume();
  }

  /** Keeps reading until the peer closes, so that a reset cannot discard its unread data. */
  close(): void {
    if (this.#closing || this.#closed) return;
    this.#closing = true;
    this.#socket.resume();
    this.#socket.end();
    const timer = setTimeout(() => this.#socket.destroy(), LINGER_MS);
    this.#socket.once('close', () => clearTimeout(timer));
  }

  destroy(): void {
    this.#closing = true;
    this.#socket.destroy();
  }

  reset(): void {
    // A closing socket can no longer be reset.
    if (!this.#closing && this.#socket.writable) this.#tcp.resetAndDestroy();
    this.destroy();
  }
}

export function systemErrorOf(error: NodeJS.ErrnoException): SystemError {
  return new SystemError(error.code ?? 'EIO', error.message);
}
