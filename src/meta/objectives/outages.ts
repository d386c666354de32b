/**
 * Measures how long slots had no serving primary, as seen by the leader. Pure.
 *
 * A node is declared dead some time after it falls silent, so its shards count as unserved from its
 * last heartbeat. Time that the leader did not observe counts for a few seconds at most.
 */
import { SLOT_COUNT, type NodeId, type Shard, type ShardMap } from '../../model/index.ts';
import type { Fleet } from '../fleet/index.ts';

/** Longer than it normally takes to detect a dead node. */
const POLL_MS_MAX = 5000;
/** Requests refused during an outage are reported up to this long after it. */
const REPORTED_MS = 5000;

type Nodes = Pick<Fleet, 'mayHoldLease' | 'heardAgoMs'>;

interface Seen {
  readonly primary: NodeId | null;
  readonly isServed: boolean;
  /** The time up to which the shard has been accounted for. */
  readonly untilUs: number;
}

export class Outages {
  readonly #startedUs: number;
  readonly #seen = new Map<number, Seen>();
  #lastUs = -Infinity;

  constructor(nowUs: number) {
    this.#startedUs = nowUs;
  }

  /** Whether any slots were unserved recently. */
  isRecent(nowUs: number): boolean {
    return nowUs - this.#lastUs < REPORTED_MS * 1000;
  }

  /**
   * Must be called several times per second.
   *
   * @returns the downtime since the last call, weighted by the fraction of slots affected
   */
  tick({ shards }: ShardMap, fleet: Nodes, nowUs: number): number {
    let lostMs = 0;
    for (const shard of shards) {
      const before = this.#seen.get(shard.id);
      const seen = this.#inspect(shard, before, fleet, nowUs);
      this.#seen.set(shard.id, seen);
      const wasLost = before?.isServed === false || wasFailedOver(before, shard, fleet);
      if (seen.isServed && !wasLost) continue;
      const sinceUs = before?.untilUs ?? this.#startedUs;
      const spanMs = Math.min(POLL_MS_MAX, Math.max(0, nowUs - sinceUs) / 1000);
      lostMs += (spanMs * (shard.slotLast - shard.slotFirst + 1)) / SLOT_COUNT;
    }
    if (lostMs > 0) this.#lastUs = nowUs;
    return lostMs;
  }

  #inspect({ primary }: Shard, before: Seen | undefined, fleet: Nodes, nowUs: number): Seen {
    const isServed = primary !== null && fleet.mayHoldLease(primary);
    if (!isServed) return { primary, isServed, untilUs: nowUs };
    const heardAgoMs = fleet.heardAgoMs(primary);
    // A new leader assumes that a primary without a heartbeat yet is serving.
    const heardUs = heardAgoMs === undefined ? this.#startedUs : nowUs - heardAgoMs * 1000;
    return { primary, isServed, untilUs: Math.max(heardUs, before?.untilUs ?? 0) };
  }
}

/** Whether the primary died and was replaced between two ticks. */
function wasFailedOver(before: Seen | undefined, { primary }: Shard, fleet: Nodes): boolean {
  if (before === undefined || before.primary === null) return false;
  return before.primary !== primary && !fleet.mayHoldLease(before.primary);
}
