/**
 * Puts a `net.Socket` on the simulated network. The socket stays a real Node.js stream, with its
 * events, buffering and idle timeout; only its transport is replaced.
 */
import { AsyncResource } from 'node:async_hooks';
import type net from 'node:net';
import {
  OutputBuffer,
  type SystemError,
  type ConnectAttempt,
  type Timer,
} from '../../../../base/runtime/index.ts';
import { KEEP_ALIVE } from '../../../kernel/tcp.ts';
import { fieldOf, invoke } from './context.ts';
import type { Hold, Host, HostConnection, Sandbox } from './sandbox.ts';

/** The simulated network has no half-close, so `end` first waits for the replies in flight. */
const HALF_CLOSE_MS = 2;

interface Chunk {
  readonly chunk: string | Uint8Array;
  readonly encoding: BufferEncoding;
}

export class Transport {
  readonly #sandbox: Sandbox;
  readonly #socket: net.Socket;
  readonly #peer: Host;
  readonly #port: number;
  readonly #hold: Hold;
  /** Keeps the service's own `AsyncLocalStorage` values, as a real socket does. */
  readonly #scope = new AsyncResource('VirtualSocket');
  readonly #output = new OutputBuffer(1024);
  #attempt: ConnectAttempt | undefined;
  #connection: HostConnection | undefined;
  /** The idle time before the first keep-alive probe; undefined without keep-alive. */
  #keepAliveMs: number | undefined;
  #keepAlive: Timer | undefined;
  #receivedUs = 0;

  constructor(sandbox: Sandbox, socket: net.Socket, peer: Host, port: number) {
    this.#sandbox = sandbox;
    this.#socket = socket;
    this.#peer = peer;
    this.#port = port;
    // Node.js keeps an HTTP parser, and with it the whole run, until it is closed.
    const hold = sandbox.hold(`a connection to ${peer.process.name}`, () =>
      invoke(fieldOf(fieldOf(socket, 'parser'), 'close'), [], fieldOf(socket, 'parser')),
    );
    this.#hold = hold;
    const destroy = socket._destroy.bind(socket);
    const emit = socket.emit.bind(socket);
    const write = (chunks: readonly Chunk[], done: () => void): void => this.#write(chunks, done);
    Object.assign(socket, {
      connecting: true,
      _read: () => {},
      _write: (chunk: Chunk['chunk'], encoding: BufferEncoding, done: () => void) =>
        write([{ chunk, encoding }], done),
      _writev: write,
      _final: (done: () => void) => this.#end(done),
      _destroy: (error: Error | null, done: () => void) => {
        this.#abort();
        destroy(error, done);
      },
      // Without a real handle, Node.js omits the argument `hadError`.
      emit: (event: string, ...args: unknown[]) =>
        event === 'close' ? emit(event, socket.errored !== null) : emit(event, ...args),
      resetAndDestroy: () => socket.destroy(),
      setKeepAlive: (isEnabled = false, delayMs = 0) => {
        // The kernel takes whole seconds, and 0 leaves its default.
        const idleMs = Math.floor(delayMs / 1000) * 1000 || KEEP_ALIVE.idleMs;
        this.#keepAliveMs = isEnabled ? idleMs : undefined;
        this.#startProbes();
        return socket;
      },
      ref: () => Object.assign(hold, { isReferenced: true }) && socket,
      unref: () => Object.assign(hold, { isReferenced: false }) && socket,
    });
    Object.defineProperty(socket, 'pending', { get: () => socket.connecting, configurable: true });
    Object.assign(socket, {
      _getpeername: () => ({ address: peer.ip, port, family: 'IPv4' }),
      _getsockname: () => ({
        address: sandbox.hosts.find(sandbox.name)?.ip,
        port: this.#connection?.local.port,
        family: 'IPv4',
      }),
    });
  }

  open(): void {
    const sandbox = this.#sandbox;
    if (!sandbox.admit()) return;
    this.#attempt = sandbox.hosts.connect(
      sandbox,
      { host: this.#peer.process.name, port: this.#port },
      {
        onConnect: (connection) =>
          this.#scope.runInAsyncScope(() => {
            this.attach(connection);
            this.#socket.emit('connect');
            this.#socket.emit('ready');
          }),
        onError: (error) => this.#fail(error),
      },
    );
  }

  attach(connection: HostConnection): void {
    const socket = this.#socket;
    const receive = (chunk: Buffer | null): void =>
      this.#scope.runInAsyncScope(() => {
        this.#receivedUs = this.#nowUs;
        this.#resetIdleTimeout();
        socket.push(chunk);
        // Emits 'end' even if nobody reads.
        if (chunk === null) socket.read(0);
      });
    this.#connection = connection;
    this.#receivedUs = this.#nowUs;
    connection.start({
      onData: (bytes, start, end) => receive(Buffer.from(bytes.subarray(start, end))),
      onDrain: () => {},
      onEnd: () => receive(null),
      onClose: (error) => (error === undefined ? receive(null) : this.#fail(error)),
    });
    Object.assign(socket, { connecting: false });
    this.#resetIdleTimeout();
    this.#startProbes();
  }

  get #nowUs(): number {
    return this.#sandbox.runtime.clock.monotonicUs();
  }

  #write(chunks: readonly Chunk[], done: () => void): void {
    if (!this.#sandbox.ownsCaller()) return;
    if (this.#socket.connecting) {
      this.#socket.once('connect', () => this.#write(chunks, done));
      return;
    }
    if (!this.#sandbox.admit()) return;
    for (const { chunk, encoding } of chunks) {
      this.#output.append(typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk);
    }
    this.#connection?.send(this.#output);
    this.#resetIdleTimeout();
    done();
  }

  #end(done: () => void): void {
    if (this.#socket.connecting) {
      this.#socket.once('connect', () => this.#end(done));
    } else if (this.#sandbox.admit()) {
      this.#sandbox.runtime.timers.after(HALF_CLOSE_MS, () => this.#connection?.close());
      done();
    }
  }

  #abort(): void {
    this.#hold.release();
    if (!this.#sandbox.isAlive) return;
    this.#keepAlive?.cancel();
    this.#attempt?.cancel();
    this.#connection?.destroy();
  }

  #startProbes(): void {
    const connection = this.#connection;
    this.#keepAlive?.cancel();
    if (connection === undefined || this.#socket.destroyed) return;
    connection.hasKeepAlive = (this.#keepAliveMs ?? Infinity) < KEEP_ALIVE.idleMs;
    if (this.#keepAliveMs !== undefined && this.#sandbox.admit()) {
      this.#probeAfter(connection, this.#keepAliveMs, 0);
    }
  }

  /** As in Linux, only an idle connection is probed: not one with unacknowledged data. */
  #probeAfter(connection: HostConnection, delayMs: number, unanswered: number): void {
    this.#keepAlive = this.#sandbox.runtime.timers.after(delayMs, () => {
      const idleMs = this.#keepAliveMs ?? KEEP_ALIVE.idleMs;
      const leftMs = Math.floor(idleMs - (this.#nowUs - this.#receivedUs) / 1000);
      const outcome = connection.probe();
      if (leftMs > 0) this.#probeAfter(connection, leftMs, 0);
      else if (outcome === 'answered' || connection.isRetransmitting)
        this.#probeAfter(connection, idleMs, 0);
      else if (outcome === 'reset') connection.fail('ECONNRESET');
      else if (unanswered === KEEP_ALIVE.probes) connection.fail('ETIMEDOUT');
      else this.#probeAfter(connection, KEEP_ALIVE.intervalMs, unanswered + 1);
    });
  }

  #fail({ code, message }: SystemError): void {
    const syscall = this.#connection === undefined ? 'connect' : 'read';
    const text = syscall === 'read' ? `read ${code}` : message;
    const error = Object.assign(new Error(text), { code, syscall });
    this.#scope.runInAsyncScope(() => this.#socket.destroy(error));
  }

  #resetIdleTimeout(): void {
    invoke(fieldOf(this.#socket, '_unrefTimer'), [], this.#socket);
  }
}
