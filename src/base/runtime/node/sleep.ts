/**
 * Measures suspend time as the uptime's gain on the monotonic clock.
 *
 * The uptime is read from a file, at most once a millisecond. It is truncated to hundredths of a
 * second, so shorter suspends go undetected.
 */
import type { Clock } from '../ports.ts';

const READ_AGAIN_US = 1000;
/** A gain up to this is truncation error. */
const STEP_US = 10_000;

export function sleepCounter(
  uptimeSeconds: () => number,
  monotonicUs: () => number,
): NonNullable<Clock['sleptUs']> {
  const readLeadUs = (): number => Math.round(uptimeSeconds() * 1_000_000) - monotonicUs();
  let firstLeadUs: number | undefined;
  let askedUs = -Infinity;
  let sleptUs = 0;
  return (nowUs) => {
    if (nowUs - askedUs < READ_AGAIN_US) return sleptUs;
    askedUs = nowUs;
    const leadUs = readLeadUs();
    firstLeadUs ??= leadUs;
    if (leadUs - firstLeadUs > sleptUs + STEP_US) sleptUs = leadUs - firstLeadUs;
    return sleptUs;
  };
}
