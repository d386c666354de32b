/**
 * Schedules periodic work at moments that all processes share, as far as their wall clocks agree.
 *
 * After a sleep of some milliseconds, the CPU's caches are cold, and the same work takes several times
 * as long. So it is cheaper to handle timers and the peers' messages in one burst. Clocks that differ
 * or jump only lose that saving.
 */
import type { Runtime, Timer } from './ports.ts';

/**
 * Calls once, at the next multiple of the period on the wall clock, and so within one period.
 *
 * @param periodMs shares its moments with the periods that it divides
 */
export function periodically(
  { clock, timers }: Pick<Runtime, 'clock' | 'timers'>,
  periodMs: number,
  callback: () => void,
): Timer {
  const pastMs = Math.floor(clock.wallUs() / 1000) % periodMs;
  return timers.after(periodMs - pastMs, callback);
}
