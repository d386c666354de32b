/**
 * Removes the expired keys and fields that the sweeps have skipped in a locked domain. A lock does that
 * before it ends: the next one may begin before the sweeps return.
 */
import type { Arena } from './arena.ts';
import type { ExpirySweep } from './expiry-sweep.ts';
import type { HousekeepingJob } from './housekeeping.ts';

const PAGES_A_STEP = 16;
const STEP_BYTES = 4096;

export interface ExpiringEngine {
  readonly arena: Arena;
  readonly sweep: ExpirySweep;
  readonly fieldSweep: HousekeepingJob;
  readonly nowMs: number;
}

/** Yields after each step. It also removes other domains' records that are due, so the caller limits it. */
export function* expirePostponed(engine: ExpiringEngine): Generator<undefined, void> {
  const { arena, sweep, fieldSweep } = engine;
  const resume = (): boolean => {
    const hasKeys = arena.deadlines.resume(engine.nowMs, PAGES_A_STEP);
    return arena.deadlines.fields?.resume(engine.nowMs, PAGES_A_STEP) === true || hasKeys;
  };
  for (
    let isDue = resume();
    isDue && !sweep.isPaused;
    isDue = sweep.isBehind || fieldSweep.isBehind || resume()
  ) {
    sweep.nowMs = engine.nowMs;
    sweep.run(STEP_BYTES);
    fieldSweep.run(STEP_BYTES);
    yield;
  }
}
