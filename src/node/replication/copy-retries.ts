/**
 * Schedules another full sync for a replica that ran out of memory: soon if memory was freed, and
 * otherwise with exponential backoff, since a value may never fit.
 */
import type { ShardId } from '../../model/index.ts';
import type { HeldShard } from './held-shard.ts';

/** The share of memory that must be freed after a failure for an early retry. */
const MORE_SHARE = 0.05;
const SOON_US = 1_000_000;
const DELAY_US_MIN = 5_000_000;
const DELAY_US_MAX = 600_000_000;

interface Failure {
  /** When the last sync ended with data missing, or when that was first seen. */
  sinceUs: number;
  delayUs: number;
  freeShare: number;
}

export class CopyRetries {
  readonly #failures = new Map<ShardId, Failure>();

  /**
   * Call a few times a second.
   *
   * @param freeShare the share of memory available to replica data; negative if overcommitted
   */
  isDue({ id, isWhole, isLacking }: HeldShard, freeShare: number, nowUs: number): boolean {
    const failure = this.#failures.get(id);
    if (!isLacking || failure === undefined) {
      // Keep the backoff until a new sync completes: it may run out of memory too.
      if (isLacking) this.#failures.set(id, { sinceUs: nowUs, delayUs: DELAY_US_MIN, freeShare });
      else if (isWhole) this.#failures.delete(id);
      return false;
    }
    if (!isWhole) {
      failure.sinceUs = nowUs;
      return false;
    }
    const waitedUs = nowUs - failure.sinceUs;
    const hasMore = freeShare >= failure.freeShare + MORE_SHARE;
    if (waitedUs < (hasMore ? SOON_US : failure.delayUs)) return false;
    failure.sinceUs = nowUs;
    failure.delayUs = Math.min(2 * failure.delayUs, DELAY_US_MAX);
    failure.freeShare = freeShare;
    return true;
  }
}
