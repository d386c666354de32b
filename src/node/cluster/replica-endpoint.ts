/**
 * A node's port for replica reads. Clients assume one role per address, so this port appears to
 * them as a separate node, with its own id, that is only a replica.
 */
import type {
  Address,
  Connection,
  Listener,
  ListenHandler,
  Runtime,
  Security,
  SystemError,
} from '../../base/runtime/index.ts';
import type { Started } from '../connection/client-ports.ts';
import type { ClusterOptions } from './cluster-options.ts';

export class ReplicaEndpoint {
  readonly #runtime: Pick<Runtime, 'network' | 'log'>;
  readonly #onConnection: (connection: Connection) => void;
  #plain: Listener | undefined;
  #secure: Listener | undefined;

  constructor(
    runtime: Pick<Runtime, 'network' | 'log'>,
    onConnection: (connection: Connection) => void,
  ) {
    this.#runtime = runtime;
    this.#onConnection = onConnection;
  }

  /** Undefined until it listens. */
  get port(): number | undefined {
    return this.#plain?.address.port;
  }

  get tlsPort(): number | undefined {
    return this.#secure?.address.port;
  }

  /** Listens on the ports that are configured, if any. */
  listen(
    host: string,
    { replicaPort, tlsReplicaPort }: Pick<ClusterOptions, 'replicaPort' | 'tlsReplicaPort'>,
    done: Started,
  ): void {
    this.#listen({ host, port: replicaPort }, 'plain', (error, address, plain) => {
      this.#plain = plain;
      if (error !== undefined) {
        done(error, address);
        return;
      }
      this.#listen({ host, port: tlsReplicaPort }, 'clients', (problem, secureAddress, secure) => {
        this.#secure = secure;
        done(problem, secureAddress);
      });
    });
  }

  #listen(
    { host, port }: { host: string; port: number | undefined },
    security: Security,
    done: (error: SystemError | undefined, address: Address, listener?: Listener) => void,
  ): void {
    const address = { host, port: port ?? 0 };
    if (port === undefined) {
      done(undefined, address);
      return;
    }
    let isListening = false;
    const handler: ListenHandler = {
      onListening: (listener) => {
        isListening = true;
        done(undefined, address, listener);
      },
      onConnection: this.#onConnection,
      onError: (error) => {
        if (!isListening) done(error, address);
        else this.#runtime.log.write('error', `cannot accept replica readers: ${error.message}`);
      },
    };
    this.#runtime.network.listen(address, handler, security);
  }

  stop(done: () => void): void {
    const end = (): void => (this.#secure === undefined ? done() : this.#secure.close(done));
    if (this.#plain === undefined) end();
    else this.#plain.close(end);
  }
}
