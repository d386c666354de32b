/** The limits on the rate of outgoing full syncs. One expires unless its move keeps renewing it. */
import { THROTTLE_AGAIN_MS, type ShardId } from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { HeldShard } from './held-shard.ts';

const THROTTLE_US = 5 * THROTTLE_AGAIN_MS * 1000;

export class Throttles {
  readonly #clock: Runtime['clock'];
  readonly #throttles = new Map<ShardId, { bytesPerSecond: number; untilUs: number }>();

  constructor(clock: Runtime['clock']) {
    this.#clock = clock;
  }

  /** In bytes per second; undefined: no limit. */
  of(shard: ShardId): number | undefined {
    const throttle = this.#throttles.get(shard);
    const isOver = throttle === undefined || this.#clock.monotonicUs() >= throttle.untilUs;
    return isOver ? undefined : throttle.bytesPerSecond;
  }

  set(shard: ShardId, held: HeldShard | undefined, bytesPerSecond: number | undefined): void {
    const untilUs = this.#clock.monotonicUs() + THROTTLE_US;
    // The leader repeats this for as long as a move waits for the shard. 0 pauses the move.
    if (held !== undefined && bytesPerSecond !== 0) held.movesUntilUs = untilUs;
    if (bytesPerSecond === undefined) this.#throttles.delete(shard);
    else this.#throttles.set(shard, { bytesPerSecond, untilUs });
  }
}
