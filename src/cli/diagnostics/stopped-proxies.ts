/** A proxy that stops is removed from the cluster, so only the audit log knows of it. */
import type { Ask } from '../../tools/manifest/index.ts';
import type { ClusterStatus } from '../../meta/admin/index.ts';

const RECENT_MS = 3_600_000;
const EVENTS_MAX = 1000;

/** The names of the proxies that have stopped in the last hour, and are not running again. */
export async function stoppedProxies(
  ask: Ask,
  { proxies = [] }: Pick<ClusterStatus, 'proxies'>,
  nowMs: number,
): Promise<string[]> {
  const wanted = { operation: 'node.remove', sinceMs: nowMs - RECENT_MS, limit: EVENTS_MAX };
  const { events } = await ask('event.list', wanted);
  const removed = events
    .filter(({ words: message }) => message.startsWith('a proxy '))
    .map(({ subject }) => subject.replace(/^node /, ''));
  const names = new Set(removed);
  for (const { name, isAlive } of proxies) {
    if (isAlive) names.delete(name);
    else names.add(name);
  }
  return [...names].toSorted();
}
