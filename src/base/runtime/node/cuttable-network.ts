/**
 * A network that can be partitioned, isolating this process.
 *
 * While it is cut, nothing is sent or read on existing or new connections, and no error is raised.
 * Output queues here, and input in the kernel. Both sides see only silence, as with an unplugged
 * cable. After healing, the streams continue where they stopped, as TCP retransmission would.
 *
 * Unlike with a cable, the kernel still accepts connections. They are silent too.
 */
import {
  OutputBuffer,
  type Address,
  type ConnectAttempt,
  type ConnectHandler,
  type Connection,
  type ConnectionHandler,
  type ListenHandler,
  type Network,
  type Secured,
  type Security,
  type SystemError,
  type TlsFacts,
} from '../ports.ts';

export class CuttableNetwork implements Network {
  readonly #network: Network;
  readonly #isSpared: (address: Address) => boolean;
  readonly #connections = new Set<CuttableConnection>();
  /** Actions deferred until the network heals, in order. */
  #waiting: Array<() => void> = [];
  #isCut = false;

  /** @param isSpared selects listeners that are exempt from the cut, such as the client port */
  constructor(network: Network, isSpared: (address: Address) => boolean) {
    this.#network = network;
    this.#isSpared = isSpared;
  }

  get tls(): TlsFacts | undefined {
    return this.#network.tls;
  }

  /** Until `heal`. */
  cut(): void {
    this.#isCut = true;
    for (const connection of this.#connections) connection.hold();
  }

  heal(): void {
    this.#isCut = false;
    for (const connection of this.#connections) connection.release();
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const action of waiting) this.#whenHealed(action);
  }

  listen(address: Address, handler: ListenHandler, security?: Security): void {
    if (this.#isSpared(address)) {
      this.#network.listen(address, handler, security);
      return;
    }
    const cuttable: ListenHandler = {
      onListening: (listener) => handler.onListening(listener),
      onConnection: (connection) =>
        this.#whenHealed(() => handler.onConnection(this.#cuttable(connection))),
      onError: (error) => handler.onError(error),
    };
    this.#network.listen(address, cuttable, security);
  }

  connect(address: Address, handler: ConnectHandler, security?: Security): ConnectAttempt {
    let isCancelled = false;
    let attempt: ConnectAttempt | undefined;
    const onConnect = (connection: Connection): void => {
      if (isCancelled) connection.destroy();
      else handler.onConnect(this.#cuttable(connection));
    };
    const onError = (error: SystemError): void => {
      if (!isCancelled) handler.onError(error);
    };
    this.#whenHealed(() => {
      if (isCancelled) return;
      const whenWhole: ConnectHandler = {
        onConnect: (connection) => this.#whenHealed(() => onConnect(connection)),
        onError: (error) => this.#whenHealed(() => onError(error)),
      };
      attempt = this.#network.connect(address, whenWhole, security);
    });
    const cancel = (): void => {
      isCancelled = true;
      attempt?.cancel();
    };
    return { cancel };
  }

  #whenHealed(action: () => void): void {
    if (this.#isCut) this.#waiting.push(action);
    else action();
  }

  #cuttable(connection: Connection): Connection {
    const cuttable: CuttableConnection = new CuttableConnection(connection, () =>
      this.#connections.delete(cuttable),
    );
    this.#connections.add(cuttable);
    return cuttable;
  }
}

class CuttableConnection implements Connection {
  readonly #connection: Connection;
  readonly #onGone: () => void;
  #handler: ConnectionHandler | undefined;
  #isHeld = false;
  #isPaused = false;
  /** How its owner ended it during the partition. */
  #end: 'close' | 'destroy' | undefined;
  readonly #outgoing = new OutputBuffer(1024);

  constructor(connection: Connection, onGone: () => void) {
    this.#connection = connection;
    this.#onGone = onGone;
  }

  get local(): Address {
    return this.#connection.local;
  }

  get remote(): Address {
    return this.#connection.remote;
  }

  get secured(): Secured | undefined {
    return this.#connection.secured;
  }

  get bytesQueued(): number {
    return this.#outgoing.length + this.#connection.bytesQueued;
  }

  hold(): void {
    this.#isHeld = true;
    this.#connection.pause();
  }

  release(): void {
    this.#isHeld = false;
    if (this.#end === 'destroy') {
      this.#connection.destroy();
      return;
    }
    const hadOutput = this.#outgoing.length > 0;
    if (hadOutput) this.#connection.send(this.#outgoing);
    if (this.#end === 'close') this.#connection.close();
    else if (hadOutput && this.#connection.bytesQueued === 0) this.#handler?.onDrain();
    if (!this.#isPaused) this.#connection.resume();
  }

  start(handler: ConnectionHandler): void {
    const isFirst = this.#handler === undefined;
    this.#handler = handler;
    if (!isFirst) return;
    this.#connection.start({
      onData: (bytes, start, end) => this.#handler?.onData(bytes, start, end),
      onInputError: (error) => {
        if (this.#handler?.onInputError === undefined) throw error;
        this.#handler.onInputError(error);
      },
      onDrain: () => {
        if (this.#outgoing.length === 0) this.#handler?.onDrain();
      },
      onEnd: () => this.#handler?.onEnd(),
      onClose: (error) => this.#onClose(error),
    });
  }

  send(output: OutputBuffer): void {
    if (!this.#isHeld) {
      this.#connection.send(output);
      return;
    }
    if (this.#end === undefined) this.#outgoing.append(output.view());
    output.clear();
  }

  pause(): void {
    this.#isPaused = true;
    this.#connection.pause();
  }

  resume(): void {
    this.#isPaused = false;
    if (!this.#isHeld) this.#connection.resume();
  }

  close(): void {
    if (this.#isHeld) this.#end ??= 'close';
    else this.#connection.close();
  }

  destroy(): void {
    if (!this.#isHeld) {
      this.#connection.destroy();
      return;
    }
    if (this.#end === 'destroy') return;
    this.#end = 'destroy';
    this.#outgoing.clear();
    // The owner sees the close at once; the peer sees it after healing.
    setImmediate(() => this.#reportClose(undefined));
  }

  reset(): void {
    if (this.#isHeld) this.destroy();
    else this.#connection.reset();
  }

  #onClose(error: SystemError | undefined): void {
    this.#onGone();
    this.#reportClose(error);
  }

  #reportClose(error: SystemError | undefined): void {
    const handler = this.#handler;
    this.#handler = undefined;
    handler?.onClose(error);
  }
}
