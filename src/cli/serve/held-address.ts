/**
 * Binds a node's addresses before the node is constructed, and hands over the listeners when the node
 * starts. A port opens only once, and clients that connect in between wait.
 *
 * On Node 26, about one process in twelve hangs if it exits right after reserving a node's memory.
 * So a port conflict must be found before that.
 */
import type { ClientAddress, NodeOptions } from '../../node/index.ts';
import {
  SystemError,
  type Connection,
  type ListenHandler,
  type Network,
  type Runtime,
} from '../../base/runtime/index.ts';
import { listenError } from './listen-error.ts';

/** The errors for an address or protocol that the machine does not have. */
const UNAVAILABLE = new Set(['EADDRNOTAVAIL', 'EAFNOSUPPORT', 'EPROTONOSUPPORT', 'ENOPROTOOPT']);

/**
 * @returns the runtime to construct the node with, and the further addresses that are available
 * @throws {CachectlError} `ERR_CACHECTL_LISTEN`
 */
export async function holdAddresses(
  given: Runtime,
  options: Pick<NodeOptions, 'listen' | 'isTlsOnly' | 'alsoListens'>,
): Promise<{ runtime: Runtime; alsoListens: ClientAddress[] }> {
  let runtime = await holdAddress(given, options.listen, options.isTlsOnly === true);
  const alsoListens: ClientAddress[] = [];
  for (const address of options.alsoListens ?? []) {
    try {
      runtime = await holdAddress(runtime, address, address.isSecure === true);
      alsoListens.push(address);
    } catch (error) {
      const cause = error instanceof Error ? error.cause : undefined;
      const isMissing = cause instanceof SystemError && UNAVAILABLE.has(cause.code);
      if (!isMissing || address.isOptional !== true) throw error;
    }
  }
  return { runtime, alsoListens };
}

function holdAddress(runtime: Runtime, listen: ClientAddress, isSecure: boolean): Promise<Runtime> {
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
          membership: network.membership,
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
    network.listen(listen, first, isSecure ? 'clients' : 'plain');
  });
}
