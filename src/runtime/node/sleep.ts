/**
 * Finds how long the machine has slept: by how much its uptime has gained on the monotonic clock.
 *
 * The uptime is read from a file, so that is done once in a millisecond at most. It comes in hundredths
 * of a second, cut off, so less than that is not seen.
 */
import type { Clock } from '../ports.ts';

const READ_AGAIN_US = 1000;
/** A gain up to this is how the uptime was cut off. */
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
