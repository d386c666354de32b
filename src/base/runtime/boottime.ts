/**
 * The clock by which a client's cached values age: Linux's `CLOCK_BOOTTIME`, with an arbitrary
 * zero. It includes suspend time, and is unaffected by wall clock steps.
 *
 * A `ContinuousClock` also detects a paused virtual machine whose wall clock was corrected, but it
 * can jump forward. That trade suits a lease holder, not a client's cache.
 */
import type { Clock } from './ports.ts';

export function boottimeUs(clock: Clock): number {
  const nowUs = clock.monotonicUs();
  return nowUs + (clock.sleptUs?.(nowUs) ?? 0);
}
