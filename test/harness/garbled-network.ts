/** The real network, except that one request at a time is intercepted and gets a fake reply. */
import type {
  OutputBuffer,
  Address,
  ConnectAttempt,
  ConnectHandler,
  Connection,
  ConnectionHandler,
  ListenHandler,
  Network,
  Security,
  SystemError,
} from '../../src/base/runtime/index.ts';
import { network } from '../../src/base/runtime/node/network.ts';

interface Garbled {
  /** A word that identifies the request. */
  readonly word: string;
  readonly answer: Uint8Array;
  /** Whether the connection then closes or goes silent. */
  readonly end: 'closed' | 'silence';
}

export class GarbledNetwork implements Network {
  #next: Garbled | undefined;

  /** The next request that contains the word gets the fake reply. */
  garble(next: Garbled): void {
    this.#next = next;
  }

  listen(address: Address, handler: ListenHandler, security?: Security): void {
    network.listen(address, handler, security);
  }

  connect(address: Address, handler: ConnectHandler, security?: Security): ConnectAttempt {
    const onConnect = (connection: Connection): void =>
      handler.onConnect(new GarbledConnection(connection, (output) => this.#take(output)));
    const onError = (error: SystemError): void => handler.onError(error);
    return network.connect(address, { onConnect, onError }, security);
  }

  #take(output: OutputBuffer): Garbled | undefined {
    const next = this.#next;
    if (next === undefined || !Buffer.from(output.view()).includes(next.word)) return undefined;
    this.#next = undefined;
    return next;
  }
}

class GarbledConnection implements Connection {
  readonly #connection: Connection;
  readonly #take: (output: OutputBuffer) => Garbled | undefined;
  #handler: ConnectionHandler | undefined;
  #isSilent = false;

  constructor(connection: Connection, take: (output: OutputBuffer) => Garbled | undefined) {
    this.#connection = connection;
    this.#take = take;
  }

  get local(): Address {
    return this.#connection.local;
  }

  get remote(): Address {
    return this.#connection.remote;
  }

  get bytesQueued(): number {
    return this.#connection.bytesQueued;
  }

  start(handler: ConnectionHandler): void {
    this.#handler = handler;
    this.#connection.start(handler);
  }

  send(output: OutputBuffer): void {
    const garbled = this.#isSilent ? undefined : this.#take(output);
    if (garbled === undefined && !this.#isSilent) {
      this.#connection.send(output);
      return;
    }
    output.clear();
    this.#isSilent = true;
    if (garbled === undefined) return;
    setImmediate(() => {
      const { answer, end } = garbled;
      if (answer.length > 0) this.#handler?.onData(answer, 0, answer.length);
      if (end === 'closed') this.#handler?.onEnd();
    });
  }

  pause(): void {
    this.#connection.pause();
  }

  resume(): void {
    this.#connection.resume();
  }

  close(): void {
    this.#connection.close();
  }

  destroy(): void {
    this.#connection.destroy();
  }

  reset(): void {
    this.#connection.reset();
  }
}
