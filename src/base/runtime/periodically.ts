/**
 * Schedules periodic work at moments that all processes share, as far as their wall clocks agree.
 *
 * After a sleep of some milliseconds, the CPU's caches are cold, and the same work takes several times
 * as long. So it is cheaper to handle timers and the peers' messages in one burst. Clocks that differ,
 * jump or stand still only lose that saving.
 */
import type { Runtime, Timer } from './ports.ts';

/**
 * Calls once, within one period: with `Timers.sharesMoments`, at its next multiple on the wall clock.
 *
 * @param periodMs shares its moments with the periods that it divides
 */
export function periodically(
  { clock, timers }: Pick<Runtime, 'clock' | 'timers'>,
  periodMs: number,
  callback: () => void,
): Timer {
  if (timers.sharesMoments !== true) return timers.after(periodMs, callback);
  const wallMs = (): number => Math.floor(clock.wallUs() / 1000);
  const sinceMs = wallMs();
  const pastMs = sinceMs % periodMs;
  let timer = timers.after(periodMs - pastMs, () => {
    // A clock that stands still just before the moment would otherwise make the work run nonstop.
    if (wallMs() === sinceMs) timer = timers.after(pastMs, callback);
    else callback();
  });
  return { cancel: () => timer.cancel() };
}
