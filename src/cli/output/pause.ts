import { timers } from '../../base/runtime/node/clock.ts';

/** Sleeps between two polls. */
export function pause(milliseconds: number): Promise<void> {
  return new Promise((resolve) => timers.after(milliseconds, resolve));
}
