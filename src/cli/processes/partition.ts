/**
 * Network partitions for `cachectl dev`. The parent sends an order over IPC, and the node cuts its
 * own links to meta peers and other nodes. Clients still reach it, which is the worst case: a stale
 * primary that is asked to write.
 *
 * A node without an IPC channel uses the network unchanged.
 */
import type { ChildProcess } from 'node:child_process';
import type { Address, Network } from '../../base/runtime/index.ts';
import { CuttableNetwork } from '../../base/runtime/node/cuttable-network.ts';
import { ImpairedNetwork, type LinkRule } from '../../base/runtime/node/impaired-network.ts';

/** Set for the members of a `sim live` cluster, which get `{ linkRules }` messages instead. */
export const IMPAIRED_VARIABLE = 'CACHECTL_PART_IMPAIRED';

const ORDERS = ['cut', 'heal'] as const;
type Order = (typeof ORDERS)[number];

/**
 * A network that the parent can cut, in a child process; otherwise `network` itself.
 *
 * @param clients the client addresses, which are never cut
 */
export function networkOfPart(network: Network, clients: readonly Address[]): Network {
  if (!process.connected) return network;
  const impaired = impairedNetworkOfPart(network);
  if (impaired !== undefined) return impaired;
  const isSpared = ({ port }: Address): boolean => clients.some((one) => one.port === port);
  const cuttable = new CuttableNetwork(network, isSpared);
  process.on('message', (message: unknown) => {
    const order = ORDERS.find((known) => known === message);
    if (order !== undefined) cuttable[order]();
  });
  return cuttable;
}

/** A network that follows the parent's rules; undefined unless `sim live` started this process. */
export function impairedNetworkOfPart(network: Network): Network | undefined {
  if (!process.connected || process.env[IMPAIRED_VARIABLE] !== '1') return undefined;
  const impaired = new ImpairedNetwork(network);
  process.on('message', ({ linkRules }: { readonly linkRules: readonly LinkRule[] }) => {
    impaired.setRules(linkRules);
  });
  return impaired;
}

/** Does nothing if the child has exited. */
export function orderPart(child: ChildProcess, order: Order): void {
  if (child.connected) child.send(order, () => {});
}
