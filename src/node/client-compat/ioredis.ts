/**
 * With automatic pipelining, ioredis groups keys whose slots have the same list of nodes, and fails
 * the whole pipeline if the lists differ by the time it is sent. So it must never learn about only
 * a part of a shard:
 *
 * - `CLUSTER SLOTS` gives it a distinct list for each shard (`apart` in `routing/topology.ts`).
 * - A redirection would change the list of one slot. Instead it gets `CLUSTERDOWN` once: it then
 *   reloads the whole map, and retries after 100 ms.
 */
import type { Session } from '../connection/session.ts';

/** Older versions set no library name, and name only the connections that fetch the map. */
export function isIoredis({ labels }: Pick<Session, 'labels'>): boolean {
  const { name, libraryName } = labels;
  return libraryName.startsWith('ioredis') || name.startsWith('ioredis-cluster(');
}
