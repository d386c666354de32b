/**
 * Connects an instance's `net.Socket` to the simulated network. The socket stays a real Node.js
 * stream, with its events, buffering and idle timeout; only its transport is replaced.
 *
 * The simulated cluster has no TLS, so `tls.connect` returns a plain socket.
 */
import { AsyncResource } from 'node:async_hooks';
import dns from 'node:dns';
import net from 'node:net';
import tls from 'node:tls';
import {
  OutputBuffer,
  SystemError,
  type ConnectAttempt,
  type Connection,
  type Timer,
} from '../../../../base/runtime/index.ts';
import type { SimProcess } from '../../../kernel/process.ts';
import { fieldOf, invoke, type Call, type Patches } from './context.ts';
import { SHARED_CLIENT, type Sandbox } from './sandbox.ts';

/** The simulated network has no half-close, so `end` first waits for the replies in flight. */
const HALF_CLOSE_MS = 2;

export function patchSockets(patches: Patches): void {
  patches.intercept(net.Socket.prototype, 'connect', ({ sandbox, args, self }) => {
    if (!(self instanceof net.Socket)) throw new TypeError('connect needs a socket');
    // `net.connect` passes its arguments as one array.
    return connect(sandbox, self, args.flat(), 'connect');
  });
  patches.intercept(tls, 'connect', ({ sandbox, args }) => {
    const socket = Object.assign(new net.Socket(), { encrypted: true, authorized: true });
    socket.once('connect', () => socket.emit('secureConnect'));
    return connect(sandbox, socket, args, 'secureConnect');
  });
  // Simulated sockets have their own methods, so these are reached only by real ones.
  for (const name of ['_write', '_writev']) {
    patches.intercept(net.Socket.prototype, name, ({ sandbox, self, real }) => {
      if (self === process.stdout || self === process.stderr) return real();
      const peer = ['remoteAddress', 'remotePort'].map((field) => fieldOf(self, field)).join(':');
      throw sandbox.escape(
        `a connection to ${peer} that was opened outside the run`,
        SHARED_CLIENT,
      );
    });
  }
  patches.intercept(dns, 'lookup', (call) => {
    const found = lookup(call);
    const results = Array.isArray(found) ? [found] : [found.address, found.family];
    process.nextTick(() => invoke(call.args.at(-1), [null, ...results]));
  });
  patches.intercept(dns.promises, 'lookup', (call) => Promise.resolve(lookup(call)));
  for (const owner of [
    dns,
    dns.promises,
    dns.Resolver.prototype,
    dns.promises.Resolver.prototype,
  ]) {
    for (const name of Object.keys(dns).filter((key) =>
      /^(?:resolve|reverse|lookupService)/.test(key),
    )) {
      patches.intercept(owner, name, ({ sandbox, args }) => {
        throw sandbox.escape(`dns.${name}(${String(args[0])})`, sandbox.hosts.hint);
      });
    }
  }
}

function lookup({ sandbox, args: [host, options] }: Call): dns.LookupAddress | dns.LookupAddress[] {
  const found = sandbox.hosts.find(String(host));
  if (found === undefined) throw sandbox.escape(`dns.lookup(${String(host)})`, sandbox.hosts.hint);
  const result = { address: found.ip, family: 4 };
  return fieldOf(options, 'all') === true ? [result] : result;
}

/** @param args `(options, listener?)`, `(port, host?, options?, listener?)` or `(path, listener?)` */
function connect(
  sandbox: Sandbox,
  socket: net.Socket,
  args: readonly unknown[],
  event: string,
): net.Socket {
  const [first, second] = args;
  const options = args.find((arg) => typeof arg === 'object');
  const port = first === options ? (fieldOf(options, 'path') ?? fieldOf(options, 'port')) : first;
  const given = typeof second === 'string' ? second : fieldOf(options, 'host');
  const host = typeof given === 'string' ? given : 'localhost';
  const isPath = Number.isNaN(Number(port));
  const target = isPath ? undefined : sandbox.hosts.find(host);
  if (target === undefined) {
    const address = isPath ? String(port) : `${host}:${Number(port)}`;
    throw sandbox.escape(`a connection to ${address}`, sandbox.hosts.hint);
  }
  const listener = args.at(-1);
  if (typeof listener === 'function') socket.once(event, () => invoke(listener, [], socket));
  const peer = { remoteAddress: target.ip, remotePort: Number(port), remoteFamily: 'IPv4' };
  for (const [name, value] of Object.entries(peer)) {
    Object.defineProperty(socket, name, { value, configurable: true });
  }
  new Transport(sandbox, socket, target.process).open(Number(port));
  if (fieldOf(options, 'keepAlive') === true) {
    socket.setKeepAlive(true, Number(fieldOf(options, 'keepAliveInitialDelay') ?? 0));
  }
  return socket;
}

class Transport {
  readonly #sandbox: Sandbox;
  readonly #socket: net.Socket;
  readonly #peer: SimProcess;
  /** Keeps the service's own `AsyncLocalStorage` values, as a real socket does. */
  readonly #scope = new AsyncResource('VirtualSocket');
  readonly #output = new OutputBuffer(1024);
  #attempt: ConnectAttempt | undefined;
  #connection: Connection | undefined;
  /** The incarnation of the peer that has accepted the connection. */
  #peerLife: number | undefined;
  #keepAlive: Timer | undefined;

  constructor(sandbox: Sandbox, socket: net.Socket, peer: SimProcess) {
    this.#sandbox = sandbox;
    this.#socket = socket;
    this.#peer = peer;
    const destroy = socket._destroy.bind(socket);
    const emit = socket.emit.bind(socket);
    const write = (chunks: ReadonlyArray<Chunk>, done: () => void): void =>
      this.#write(chunks, done);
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
        this.#probeEvery(isEnabled ? delayMs : 0);
        return socket;
      },
      ref: () => socket,
      unref: () => socket,
    });
    Object.defineProperty(socket, 'pending', { get: () => socket.connecting, configurable: true });
  }

  open(port: number): void {
    const sandbox = this.#sandbox;
    if (!sandbox.admit()) return;
    this.#attempt = sandbox.hosts.connect(
      sandbox,
      { host: this.#peer.name, port },
      {
        onConnect: (connection) => this.#scope.runInAsyncScope(() => this.#connected(connection)),
        onError: (error) => this.#fail(error),
      },
    );
  }

  #connected(connection: Connection): void {
    const socket = this.#socket;
    const receive = (chunk: Buffer | null): void =>
      this.#scope.runInAsyncScope(() => {
        this.#resetIdleTimeout();
        socket.push(chunk);
        // Emits 'end' even if nobody reads.
        if (chunk === null) socket.read(0);
      });
    this.#connection = connection;
    this.#peerLife = this.#peer.life;
    connection.start({
      onData: (bytes, start, end) => receive(Buffer.from(bytes.subarray(start, end))),
      onDrain: () => {},
      onEnd: () => receive(null),
      onClose: (error) => (error === undefined ? receive(null) : this.#fail(error)),
    });
    Object.assign(socket, { connecting: false });
    this.#resetIdleTimeout();
    socket.emit('connect');
    socket.emit('ready');
  }

  #write(chunks: ReadonlyArray<Chunk>, done: () => void): void {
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
    if (!this.#sandbox.isAlive) return;
    this.#keepAlive?.cancel();
    this.#attempt?.cancel();
    this.#connection?.destroy();
  }

  /** TCP keepalive: notices a peer that has lost power. 0 turns it off. */
  #probeEvery(delayMs: number): void {
    this.#keepAlive?.cancel();
    if (delayMs <= 0 || this.#socket.destroyed || !this.#sandbox.admit()) return;
    this.#keepAlive = this.#sandbox.runtime.timers.after(Math.max(delayMs, 1000), () => {
      const { life, status } = this.#peer;
      if (this.#peerLife === undefined || (life === this.#peerLife && status !== 'down')) {
        this.#probeEvery(delayMs);
      } else {
        this.#fail(new SystemError('ETIMEDOUT', 'read ETIMEDOUT'));
      }
    });
  }

  #fail({ code, message }: SystemError): void {
    const error = Object.assign(new Error(message), { code });
    this.#scope.runInAsyncScope(() => this.#socket.destroy(error));
  }

  #resetIdleTimeout(): void {
    invoke(fieldOf(this.#socket, '_unrefTimer'), [], this.#socket);
  }
}

interface Chunk {
  readonly chunk: string | Uint8Array;
  readonly encoding: BufferEncoding;
}
