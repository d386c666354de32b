/** The listeners for clients: a plaintext port, a TLS port, and any further addresses. */
import { isLoopback } from '../../model/index.ts';
import type {
  Address,
  Connection,
  ListenAddress,
  Listener,
  Runtime,
  SystemError,
} from '../../base/runtime/index.ts';

export interface ClientAddress extends ListenAddress {
  readonly isSecure?: boolean;
  /** Whether the process drops it, before the node starts, if the machine does not have it. */
  readonly isOptional?: boolean;
}

export interface ClientPortOptions {
  listen: ListenAddress;
  /** Whether `listen` accepts only TLS. */
  isTlsOnly?: boolean;
  /** An additional address for TLS clients. */
  tlsListen?: ListenAddress;
  /** Further addresses of a standalone node. */
  alsoListens?: readonly ClientAddress[];
  /** Whether other proxies listen on the same ports; the kernel then picks one for each client. */
  sharesPorts?: boolean;
  cluster?: { readonly announceHost: string; readonly speaksTls?: boolean };
}

/** Called once with the address, and with an error if the node cannot listen on it. */
export type Started = (error: SystemError | undefined, address: Address) => void;

export class ClientPorts {
  readonly #runtime: Pick<Runtime, 'network' | 'log'>;
  readonly #options: ClientPortOptions;
  readonly #onConnection: (connection: Connection) => void;
  #main: Listener | undefined;
  #secure: Listener | undefined;
  readonly #further: Listener[] = [];
  /** Where other cluster members reach this process: itself, unless its ports are shared. */
  readonly exclusive: ClientPorts;

  constructor(
    runtime: Pick<Runtime, 'network' | 'log'>,
    options: ClientPortOptions,
    onConnection: (connection: Connection) => void,
  ) {
    this.#runtime = runtime;
    this.#options = options;
    this.#onConnection = onConnection;
    this.exclusive =
      options.sharesPorts === true
        ? new ClientPorts(runtime, exclusiveOptionsOf(options), onConnection)
        : this;
  }

  /** The address of `listen`, with the assigned port if 0 was requested. */
  get address(): Address {
    return this.#main?.address ?? this.#options.listen;
  }

  /** Undefined if there is no TLS port. */
  get tlsAddress(): Address | undefined {
    return this.#options.isTlsOnly === true ? this.#main?.address : this.#secure?.address;
  }

  open(done: Started): void {
    this.#open((error, address) => {
      if (error === undefined && this.exclusive !== this) this.exclusive.open(done);
      else if (error === undefined)
        this.#openFurther(this.#options.alsoListens ?? [], address, done);
      else done(error, address);
    });
  }

  #openFurther(addresses: readonly ClientAddress[], main: Address, done: Started): void {
    const next = addresses.at(0);
    if (next === undefined) {
      done(undefined, main);
      return;
    }
    this.#listen(next, next.isSecure === true, (error, listener) => {
      if (listener !== undefined) this.#further.push(listener);
      if (error === undefined) this.#openFurther(addresses.slice(1), main, done);
      else done(error, next);
    });
  }

  #open(done: Started): void {
    const { listen, tlsListen, isTlsOnly } = this.#options;
    this.#listen(listen, isTlsOnly === true, (error, main) => {
      this.#main = main;
      if (error !== undefined || tlsListen === undefined) {
        done(error, listen);
        return;
      }
      this.#listen(tlsListen, true, (problem, secure) => {
        this.#secure = secure;
        done(problem, tlsListen);
      });
    });
  }

  #listen(
    address: Address,
    isSecure: boolean,
    done: (error: SystemError | undefined, listener?: Listener) => void,
  ): void {
    let started = false;
    const handler = {
      onListening: (listener: Listener): void => {
        started = true;
        done(undefined, listener);
      },
      onConnection: this.#onConnection,
      onError: (error: SystemError): void => {
        if (started) this.#runtime.log.write('error', `cannot accept: ${error.message}`);
        else done(error);
      },
    };
    this.#runtime.network.listen(address, handler, isSecure ? 'clients' : 'plain');
  }

  close(done: () => void): void {
    const all = [...new Set([this, this.exclusive])].flatMap((it) => [it.#main, it.#secure]);
    const open = [...all, ...this.#further].filter((listener) => listener !== undefined);
    let left = open.length;
    if (left === 0) done();
    for (const listener of open) {
      listener.close(() => {
        if (--left === 0) done();
      });
    }
  }
}

/** Ephemeral ports of the same kinds as the shared ones, if cluster members use those kinds. */
function exclusiveOptionsOf(options: ClientPortOptions): ClientPortOptions {
  const { listen, tlsListen, isTlsOnly = false, cluster } = options;
  const anyPortOn = ({ host }: Address): Address => ({
    host: cluster !== undefined && isLoopback(cluster.announceHost) ? cluster.announceHost : host,
    port: 0,
  });
  if (cluster?.speaksTls !== true) return { listen: anyPortOn(listen) };
  const secure = tlsListen === undefined ? {} : { tlsListen: anyPortOn(tlsListen) };
  return { listen: anyPortOn(listen), isTlsOnly, ...secure };
}
