/**
 * An in-process network with one listener. Data arrives in order, in a later turn of the event
 * loop, as it would from another machine.
 */
import {
  type Address,
  type ConnectHandler,
  type Connection,
  type ConnectionHandler,
  type ListenHandler,
  type Network,
  type OutputBuffer,
  SystemError,
  type Timers,
} from '../base/runtime/index.ts';

type Arrival = (handler: ConnectionHandler) => void;

export class Loopback {
  readonly #timers: Timers;
  readonly #ends = new Set<End>();
  #listener: { readonly address: Address; readonly handler: ListenHandler } | undefined;
  #isCut = false;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get forServer(): Network {
    return {
      listen: (address, handler) => {
        this.#listener = { address, handler };
        const close = (done: () => void): void => this.#timers.defer(done);
        this.#timers.defer(() => handler.onListening({ address, close }));
      },
      connect: (_address, handler) => this.#refuse(handler),
    };
  }

  get forClients(): Pick<Network, 'connect'> {
    return { connect: (address, handler) => this.#connect(address, handler) };
  }

  /** While cut, existing connections are reset and new ones are refused. */
  cut(isCut: boolean): void {
    this.#isCut = isCut;
    if (isCut) for (const end of this.#ends) end.destroy();
  }

  #connect(address: Address, handler: ConnectHandler): { cancel(): void } {
    const listener = this.#listener;
    if (listener === undefined || this.#isCut) return this.#refuse(handler);
    let isCancelled = false;
    this.#timers.defer(() => {
      if (isCancelled) return;
      const local = { host: address.host, port: 0 };
      const onGone = (end: End): void => void this.#ends.delete(end);
      const [own, other] = [
        new End(this.#timers, local, address, onGone),
        new End(this.#timers, address, local, onGone),
      ];
      own.join(other);
      other.join(own);
      this.#ends.add(own).add(other);
      listener.handler.onConnection(other);
      handler.onConnect(own);
    });
    return { cancel: () => (isCancelled = true) };
  }

  #refuse(handler: ConnectHandler): { cancel(): void } {
    let isCancelled = false;
    this.#timers.defer(() => {
      if (!isCancelled) handler.onError(new SystemError('ECONNREFUSED', 'connection refused'));
    });
    return { cancel: () => (isCancelled = true) };
  }
}

/** One side of a connection. */
class End implements Connection {
  readonly local: Address;
  readonly remote: Address;
  readonly bytesQueued = 0;
  readonly #timers: Timers;
  readonly #onGone: (end: End) => void;
  /** Events not yet delivered to the handler. */
  readonly #arrived: Arrival[] = [];
  #handler: ConnectionHandler | undefined;
  #peer: End | undefined;
  #isPaused = false;
  #isDelivering = false;
  /** Whether this side has closed, whether the peer has, and whether `onClose` was scheduled. */
  #hasFinished = false;
  #hasPeerFinished = false;
  #isOver = false;

  constructor(timers: Timers, local: Address, remote: Address, onGone: (end: End) => void) {
    this.#timers = timers;
    this.local = local;
    this.remote = remote;
    this.#onGone = onGone;
  }

  join(peer: End): void {
    this.#peer = peer;
  }

  start(handler: ConnectionHandler): void {
    this.#handler = handler;
    this.#deliver();
  }

  send(output: OutputBuffer): void {
    const bytes = output.bytes.slice(0, output.length);
    output.clear();
    if (this.#hasFinished || bytes.length === 0) return;
    this.#peer?.arrive((handler) => handler.onData(bytes, 0, bytes.length));
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#deliver();
  }

  close(): void {
    if (this.#hasFinished) return;
    this.#hasFinished = true;
    this.#isPaused = false;
    this.#peer?.arrive((handler) => {
      const peer = this.#peer;
      if (peer === undefined) return;
      peer.#hasPeerFinished = true;
      if (!peer.#hasFinished) handler.onEnd();
      peer.#endIfFinished();
    });
    this.#deliver();
    this.#endIfFinished();
  }

  destroy(): void {
    this.#hasFinished = true;
    this.end(undefined);
    this.#peer?.end(new SystemError('ECONNRESET', 'the connection was reset'));
  }

  reset(): void {
    this.destroy();
  }

  arrive(arrival: Arrival): void {
    this.#arrived.push(arrival);
    this.#deliver();
  }

  #deliver(): void {
    if (this.#isDelivering || this.#arrived.length === 0) return;
    this.#isDelivering = true;
    this.#timers.defer(() => {
      this.#isDelivering = false;
      while (this.#handler !== undefined && !this.#isPaused && !this.#isOver) {
        const arrival = this.#arrived.shift();
        if (arrival === undefined) return;
        arrival(this.#handler);
      }
    });
  }

  #endIfFinished(): void {
    if (this.#hasFinished && this.#hasPeerFinished) this.end(undefined);
  }

  end(error: SystemError | undefined): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#hasFinished = true;
    this.#onGone(this);
    this.#timers.defer(() => this.#handler?.onClose(error));
  }
}
