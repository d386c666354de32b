/**
 * A proxy whose heartbeats stop is removed from the cluster, although it may be running, cut off,
 * and failing its clients. The audit log keeps it in `status` until load balancers have noticed.
 */
import { auditEventSchema, few, LOST_PROXY, METADATA_KEYS, readKnown } from '../../model/index.ts';
import type { Reading } from './handlers.ts';
import type { ServingProblem } from './serving.ts';

const REPORTED_MS = 30_000;
const EVENTS_READ_MAX = 1000;

export function lostProxyProblems({ draft, fleet, nowMs }: Reading): ServingProblem[] {
  // By the newest removal of each name.
  const isLost = new Map<string, boolean>();
  for (const { value } of draft.list(METADATA_KEYS.events).slice(-EVENTS_READ_MAX).toReversed()) {
    const read = readKnown(auditEventSchema, JSON.parse(value));
    if (!read.success) continue;
    const { atMs, operation, subject, words: message } = read.data;
    if (nowMs - atMs > REPORTED_MS) break;
    if (operation !== 'node.remove') continue;
    const name = subject.replace(/^node /, '');
    if (!isLost.has(name)) isLost.set(name, message === LOST_PROXY);
  }
  for (const { record } of fleet.leaseholders) isLost.delete(record.name);
  const names = [...isLost.keys()].filter((name) => isLost.get(name));
  if (names.length === 0) return [];
  return [
    {
      finding: `proxies stopped reporting without shutting down, so their clients may fail: ${few(names.toSorted())}`,
      remedy: `Restart them, or check their network. This is shown for ${REPORTED_MS / 1000} s.`,
    },
  ];
}
