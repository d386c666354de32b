/**
 * Takes a node's address before the node is made, and hands it over when the node listens: its port
 * opens once, and clients that come between wait.
 *
 * A process that ends right after it has reserved a node's memory is one of a dozen in which Node 26
 * never comes to its end. So it must be known before whether the address is free.
 */
import type { NodeOptions } from '../../node/index.ts';
import type { Connection, ListenHandler, Network, Runtime } from '../../base/runtime/index.ts';
import { listenError } from './listen-error.ts';

/**
 * @returns the runtime to make the node with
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
