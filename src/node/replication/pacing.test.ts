import { expect, it } from 'vitest';
import { LoadBackoff, Pacer, StepSize } from './pacing.ts';

it('a full sync backs off when round trips slow down, whatever the baseline latency', () => {
  for (const networkUs of [100, 3000]) {
    const backoff = new LoadBackoff();
    const rests = [0, 900, 2000, 0].map((heldUpUs) => backoff.after(networkUs + heldUpUs));
    expect(rests).toEqual([0, 0, 3000, 0]);
  }
});

it('the pause after a step is capped, however far a clock jumps', () => {
  const hourUs = 3_600_000_000;
  const rests = new Pacer();
  expect(rests.after(hourUs, 4)).toBe(1_000_000);
  expect(rests.after(500, 4)).toBe(2000);
  const backoff = new LoadBackoff();
  // The sender's clock jumps, and then the receiver's.
  const given = [200, hourUs, -hourUs, 200, 2200].map((waitedUs) => backoff.after(waitedUs));
  expect(given).toEqual([0, 1_000_000, 0, 0, 3000]);
});

it('full sync steps grow to the size that the follower applies in half a millisecond', () => {
  for (const usPerKb of [0.5, 2, 5]) {
    const size = new StepSize();
    const workedUs = (): number => (size.bytes / 1024) * usPerKb;
    for (let step = 0; step < 10; step++) size.applied(workedUs());
    expect(workedUs()).toBeLessThanOrEqual(500);
    expect(workedUs()).toBeGreaterThanOrEqual(250);
  }
});
