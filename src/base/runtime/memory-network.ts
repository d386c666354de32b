/**
 * An in-process network, which binds no port and is unreachable from outside. Data arrives in
 * order, in a later turn of the event loop.
 *
 * It has no backpressure, so its users must limit the data in flight.
 */
import {
  SystemError,
  type Address,
  type ConnectAttempt,
  type ConnectHandler,
  type Connection,
  type ConnectionHandler,
  type ListenHandler,
  type Network,
  type OutputBuffer,
  type Timers,
} from './ports.ts';
import { Queue } from './queue.ts';

/** The first port assigned when 0 is requested. */
const PORT_FIRST = 1000;

export class MemoryNetwork implements Network {
  readonly #timers: Timers;
  readonly #listening = new Map<string, ListenHandler>();
  /** The client side of each open connection. */
  readonly #connections = new Set<MemoryConnection>();
  #nextPort = PORT_FIRST;
  #isCut = false;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** While cut, existing connections are reset and new ones are refused. */
  cut(isCut: boolean): void {
    this.#isCut = isCut;
    if (isCut) for (const connection of this.#connections) connection.destroy();
  }

  listen({ host, port: wanted }: Address, handler: ListenHandler): void {
    const address = { host, port: wanted === 0 ? this.#nextPort++ : wanted };
    const key = keyOf(address);
    this.#timers.defer(() => {
      if (this.#listening.has(key)) {
        handler.onError(new SystemError('EADDRINUSE', `listen EADDRINUSE ${key}`));
        return;
      }
      this.#listening.set(key, handler);
      handler.onListening({
        address,
        close: (done) => {
          this.#listening.delete(key);
          this.#timers.defer(done);
        },
      });
    });
  }

  connect(to: Address, handler: ConnectHandler): ConnectAttempt {
    let isCancelled = false;
    this.#timers.defer(() => {
      if (isCancelled) return;
      const key = keyOf(to);
      const listener = this.#listening.get(key);
      if (listener === undefined || this.#isCut) {
        handler.onError(new SystemError('ECONNREFUSED', `connect ECONNREFUSED ${key}`));
        return;
      }
      const from = { host: to.host, port: this.#nextPort++ };
      const [near, far] = MemoryConnection.pair(this.#timers, from, to);
      this.#connections.add(near);
      near.onClosed = () => this.#connections.delete(near);
      listener.onConnection(far);
      handler.onConnect(near);
    });
    return { cancel: () => (isCancelled = true) };
  }
}

const keyOf = ({ host, port }: Address): string => `${host}:${port}`;

class MemoryConnection implements Connection {
  readonly local: Address;
  readonly remote: Address;
  readonly bytesQueued = 0;
  onClosed: (() => void) | undefined;
  readonly #timers: Timers;
  #peer: MemoryConnection | undefined;
  #handler: ConnectionHandler | undefined;
  /** Received data that has not been delivered yet. */
  readonly #inbox = new Queue<Uint8Array>();
  #isPaused = false;
  #willTake = false;
  /** Whether the peer has closed its side, and whether the handler knows. */
  #hasEnded = false;
  #isEndReported = false;
  /** Whether this side has stopped sending. */
  #isClosing = false;
  #isClosed = false;

  private constructor(timers: Timers, local: Address, remote: Address) {
    this.#timers = timers;
    this.local = local;
    this.remote = remote;
  }

  static pair(timers: Timers, from: Address, to: Address): [MemoryConnection, MemoryConnection] {
    const near = new MemoryConnection(timers, from, to);
    const far = new MemoryConnection(timers, to, from);
    near.#peer = far;
    far.#peer = near;
    return [near, far];
  }

  start(handler: ConnectionHandler): void {
    this.#handler = handler;
    this.#takeSoon();
  }

  send(output: OutputBuffer): void {
    const peer = this.#peer;
    if (!this.#isClosing && peer !== undefined && !peer.#isClosed) {
      peer.#inbox.push(output.view().slice());
      peer.#takeSoon();
    }
    output.clear();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#takeSoon();
  }

  close(): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    if (this.#peer !== undefined) {
      this.#peer.#hasEnded = true;
      this.#peer.#takeSoon();
    }
    this.#takeSoon();
  }

  destroy(): void {
    const peer = this.#peer;
    if (peer !== undefined) peer.#closeSoon(new SystemError('ECONNRESET', 'read ECONNRESET'));
    this.#closeSoon(undefined);
  }

  reset(): void {
    this.destroy();
  }

  #closeSoon(error: SystemError | undefined): void {
    this.#isClosing = true;
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#inbox.takeAll();
    this.onClosed?.();
    this.#timers.defer(() => this.#handler?.onClose(error));
  }

  #takeSoon(): void {
    if (this.#willTake) return;
    this.#willTake = true;
    this.#timers.defer(() => {
      this.#willTake = false;
      this.#take();
    });
  }

  #take(): void {
    const handler = this.#handler;
    if (handler === undefined) return;
    while (!this.#isPaused && !this.#isClosed) {
      const bytes = this.#inbox.take();
      if (bytes === undefined) break;
      // A closing connection discards its input, so that the peer can close cleanly.
      if (!this.#isClosing) handler.onData(bytes, 0, bytes.length);
    }
    if (this.#isClosed || this.#inbox.length > 0 || !this.#hasEnded) return;
    if (!this.#isEndReported) {
      this.#isEndReported = true;
      if (!this.#isClosing) handler.onEnd();
    }
    if (this.#isClosing) this.#closeSoon(undefined);
  }
}
