/**
 * `cluster_enabled` in the `INFO` of a standalone node.
 *
 * Tools that read 1 reconnect as cluster clients, which know only database 0. But the cluster
 * clients of redis-py up to 5.0, and `redis-cli --cluster`, refuse a server that reports 0. They
 * send `INFO` without a section, in database 0, so only such a request gets 1. ioredis, node-redis,
 * GLIDE and later versions of redis-py ignore the field.
 */
import type { Session } from '../connection/session.ts';

export function mayRequireClusterEnabled(session: Session, sections: readonly string[]): boolean {
  const { database } = session;
  const { libraryName, libraryVersion } = session.labels;
  const isOldRedisPy = libraryName.startsWith('redis-py') && libraryVersion.startsWith('5.0.');
  return sections.length === 0 && database === 0 && (libraryName === '' || isOldRedisPy);
}
