/** Selects the events that are marked on plots. */
import type { EventView } from '../meta/admin/index.ts';

export interface EventMark {
  /** In Unix seconds. */
  readonly at: number;
  readonly kind: 'failure' | 'change';
  readonly label: string;
}

/** Events of one operation share a mark while each follows the previous one this closely. */
const BURST_MS = 5000;

const FAILURES = new Set(['node.down', 'shard.failover']);
/** The changes that the cluster makes itself, other than the many steps of moves. */
const OWN_CHANGES = new Set([
  'node.join',
  'node.restart',
  'node.return',
  'node.rejoin',
  'rollout.rollback',
  'shard.switch',
]);

/** Whether a person or a script caused it, and not the cluster itself. */
export const isOfPerson = ({ who }: EventView): boolean => who !== 'controller';

/**
 * @param events in any order, and possibly repeated
 * @returns the oldest first
 */
export function marksOf(events: readonly EventView[]): EventMark[] {
  const marked = [...new Map(events.map((event) => [event.number, event])).values()]
    .filter((it) => FAILURES.has(it.operation) || OWN_CHANGES.has(it.operation) || isOfPerson(it))
    .toSorted((one, other) => one.number - other.number);
  const bursts: EventView[][] = [];
  const latest = new Map<string, EventView[]>();
  for (const event of marked) {
    const burst = latest.get(event.operation) ?? [];
    if (event.atMs - (burst.at(-1)?.atMs ?? -Infinity) <= BURST_MS) {
      burst.push(event);
    } else {
      const begun = [event];
      bursts.push(begun);
      latest.set(event.operation, begun);
    }
  }
  return bursts.map(([{ atMs, operation, subject }, ...others]) => ({
    at: atMs / 1000,
    kind: FAILURES.has(operation) ? 'failure' : 'change',
    label: `${operation} ${subject}${others.length === 0 ? '' : ` and ${others.length} more`}`,
  }));
}
