/**
 * Nodes whose monotonic and wall clocks both stopped while their machine was suspended. Such a node
 * cannot detect the gap, and acts as primary until its lease expires by its own clock. The system
 * makes no guarantee for that window.
 */
import type { SimProcess } from '../../kernel/process.ts';
import type { KeyRead, KeyWrite } from './key-history.ts';
import { LEASE_US_MAX } from './scenario.ts';

/** The latest time at which any process may have acted on such an expired lease. */
export function uncoveredUntilUs(processes: readonly SimProcess[]): number {
  let lastUs = -Infinity;
  for (const { clock } of processes)
    lastUs = Math.max(lastUs, clock.lapses.at(-1)?.untilUs ?? -Infinity);
  return lastUs + LEASE_US_MAX;
}

/** Whether the process may have answered this call on such an expired lease. */
export function mayHaveLostCoverage({ clock }: SimProcess, call: KeyRead | KeyWrite): boolean {
  const { calledAtUs, returnedAtUs = Infinity } = call;
  return clock.lapses.some(
    ({ untilUs }) => returnedAtUs >= untilUs && calledAtUs < untilUs + LEASE_US_MAX,
  );
}
