/**
 * Binds a node's address before the node is constructed, and hands over the listener when the node
 * starts. The port opens only once, and clients that connect in between wait.
 *
 * On Node 26, about one process in twelve hangs if it exits right after reserving a node's memory.
 * So a port conflict must be found before that.
 */
import type { NodeOptions } from '../../node/index.ts';
import type { Connection, ListenHandler, Network, Runtime } from '../../base/runtime/index.ts';
import { listenError } from './listen-error.ts';

/**
 * @returns the runtime to construct the node with
 * @throws {CachectlError} `ERR_CACHECTL_LISTEN`
 */
export function holdAddress(
  runtime: Runtime,
  { listen, isTlsOnly }: Pick<NodeOptions, 'listen' | 'isTlsOnly'>,
): Promise<Runtime> {
  const { network, timers } = runtime;
  return new Promise((resolve, reject) => {
    const early: Connection[] = [];
    let owner: ListenHandler | undefined;
    const first: ListenHandler = {
      onListening(listener) {
        const handOver = (handler: ListenHandler): void => {
          owner = handler;
          handler.onListening(listener);
          for (const connection of early.splice(0)) handler.onConnection(connection);
        };
        const listenOnce: Network['listen'] = (address, handler, security) => {
          if (owner === undefined && address === listen) timers.defer(() => handOver(handler));
          else network.listen(address, handler, security);
        };
        const connect: Network['connect'] = (...given) => network.connect(...given);
        const held: Network = {
          get tls() {
            return network.tls;
          },
          listen: listenOnce,
          connect,
        };
        resolve({ ...runtime, network: held });
      },
      onConnection(connection) {
        if (owner === undefined) early.push(connection);
        else owner.onConnection(connection);
      },
      onError(error) {
        if (owner === undefined) reject(listenError(listen, error));
        else owner.onError(error);
      },
    };
    network.listen(listen, first, isTlsOnly === true ? 'clients' : 'plain');
  });
}
