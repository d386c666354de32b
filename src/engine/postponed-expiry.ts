/**
 * Removes the expired keys and fields that the sweeps have skipped in a locked domain. A lock does that
 * before it ends: the next one may begin before the sweeps return.
 */
import type { Arena } from './arena.ts';
import type { ExpirySweep } from './expiry-sweep.ts';
import { TURN_BYTES, type HousekeepingJob } from './housekeeping.ts';

const PAGES_A_STEP = 16;
const SLICE_BYTES = 2 * TURN_BYTES;

export interface ExpiringEngine {
  readonly arena: Arena;
  readonly sweep: ExpirySweep;
  readonly fieldSweep: HousekeepingJob;
  readonly nowMs: number;
}

/** Yields between slices. It ends after one that has freed nothing: the rest belongs to other locks. */
export function* expirePostponed(
  engine: ExpiringEngine,
  slicesMax: number,
): Generator<undefined, void> {
  const { arena, sweep, fieldSweep } = engine;
  const resume = (): boolean => {
    const hasKeys = arena.deadlines.resume(engine.nowMs, PAGES_A_STEP);
    return arena.deadlines.fields?.resume(engine.nowMs, PAGES_A_STEP) === true || hasKeys;
  };
  if (!resume()) return;
  for (let slices = 1; !sweep.isPaused; slices++, yield) {
    const { freed } = arena;
    sweep.nowMs = engine.nowMs;
    for (let leftBytes = SLICE_BYTES; leftBytes > 0;) {
      if (!sweep.isBehind && !fieldSweep.isBehind && !resume()) return;
      leftBytes -= sweep.run(leftBytes / 2) + fieldSweep.run(leftBytes / 2);
    }
    if (arena.freed === freed || slices >= slicesMax) return;
  }
}
