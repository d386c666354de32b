/**
 * Nodes whose clocks have both stood still while their machine slept. Such a one cannot know of it,
 * and takes itself for a primary until its lease has run out by its own clock: that much the system
 * does not promise.
 */
import type { SimProcess } from '../../kernel/process.ts';
import type { KeyRead, KeyWrite } from './key-history.ts';
import { LEASE_US_MAX } from './scenario.ts';

/** Until when any of them may have acted so. */
export function misledUntilUs(processes: readonly SimProcess[]): number {
  let lastUs = -Infinity;
  for (const { clock } of processes)
    lastUs = Math.max(lastUs, clock.lapses.at(-1)?.untilUs ?? -Infinity);
  return lastUs + LEASE_US_MAX;
}

/** Whether the process may have answered this call so. */
export function mayHaveMisled({ clock }: SimProcess, call: KeyRead | KeyWrite): boolean {
  const { calledAtUs, returnedAtUs = Infinity } = call;
  return clock.lapses.some(
    ({ untilUs }) => returnedAtUs >= untilUs && calledAtUs < untilUs + LEASE_US_MAX,
  );
}
