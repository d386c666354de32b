/**
 * StackExchange.Redis assumes that a replica has all slots of its primary in `CLUSTER NODES`, and
 * sends a redirected read to the same replica again. So a replica port forwards those reads.
 */
import type { Session } from '../connection/session.ts';

export function isStackExchange({ labels }: Pick<Session, 'labels'>): boolean {
  return labels.libraryName.startsWith('SE.Redis');
}
