/**
 * The time by which what a client keeps grows old: Linux' `CLOCK_BOOTTIME`, with a zero of its own.
 * It counts the time in which the machine sleeps, and no step of the wall clock moves it.
 *
 * A `ContinuousClock` also sees a virtual machine that was paused and had its wall clock put right.
 * That is worth its leaps to the holder of a lease, and not to a client's cache.
 */
import type { Clock } from './ports.ts';

export function boottimeUs(clock: Clock): number {
  const nowUs = clock.monotonicUs();
  return nowUs + (clock.sleptUs?.(nowUs) ?? 0);
}
