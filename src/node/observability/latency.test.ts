import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { LatencyHistogram } from '../stats/latency-histogram.ts';
import { LatencyMonitor } from './latency-monitor.ts';

describe('the latency monitor', () => {
  test('keeps the maximum of each second, the last 160 samples, and the all-time maximum', () => {
    let nowMs = 1_700_000_000_000;
    const monitor = new LatencyMonitor(
      () => nowMs,
      () => 5,
    );
    monitor.add('command', 900_000);
    for (let second = 0; second < 200; second++) {
      nowMs += 1000;
      monitor.add('command', 4_999);
      monitor.add('command', 7_000 + second * 1000);
      monitor.add('command', 6_000);
    }
    const series = monitor.series('command');
    expect(series?.samples.length).toBe(160);
    expect(series?.samples.at(-1)).toEqual({ atSeconds: nowMs / 1000, latencyMs: 206 });
    expect(series?.samples[0].latencyMs).toBe(47);
    expect(series?.maxMs).toBe(900);
    expect(monitor.all().map(({ event }) => event)).toEqual(['command']);
  });

  test('records nothing at a threshold of 0, and resets the given events', () => {
    let thresholdMs = 0;
    const monitor = new LatencyMonitor(
      () => 0,
      () => thresholdMs,
    );
    monitor.add('command', 1e9);
    expect(monitor.all()).toEqual([]);
    thresholdMs = 1;
    monitor.add('command', 1000);
    monitor.add('fast-command', 1000);
    monitor.add('expire-cycle', 1000);
    expect(monitor.reset(['command', 'nothing'])).toBe(1);
    expect(monitor.reset([])).toBe(2);
    expect(monitor.all()).toEqual([]);
  });
});

describe('the latency histogram', () => {
  test('returns quantiles accurate to a sixteenth of an octave', () => {
    const durations = fc.array(fc.integer({ min: 2, max: 10_000_000 }), { minLength: 1 });
    fc.assert(
      fc.property(durations, fc.constantFrom(0.5, 0.99, 0.999), (all, share) => {
        const histogram = new LatencyHistogram();
        for (const each of all) histogram.add(each);
        const exact = all.toSorted((a, b) => a - b)[Math.ceil(share * all.length) - 1];
        const octaves = Math.log2(histogram.quantileUs(share) / exact);
        expect(Math.abs(octaves)).toBeLessThan(1 / 16 + 1e-9);
      }),
    );
  });

  test('returns the samples added since a copy was taken', () => {
    const histogram = new LatencyHistogram();
    histogram.add(100, 9);
    const then = histogram.copy();
    histogram.add(7000, 3);
    const since = histogram.since(then);
    expect([then.count, since.count, histogram.count]).toEqual([9, 3, 12]);
    expect(since.quantileUs(0.01)).toBeGreaterThan(6500);
    expect(then.quantileUs(1)).toBeLessThan(110);
  });

  test('exports eight cumulative Prometheus buckets per octave', () => {
    const histogram = new LatencyHistogram();
    for (const us of [1, 1.1, 1.12, 2, 4, 1e6]) histogram.add(us);
    const steps = histogram.cumulative(2);
    expect(steps.map(({ upToUs }) => Math.log2(upToUs / 1.024) * 8)).toEqual(
      Array.from({ length: 17 }, (_, step) => expect.closeTo(step, 6) as number),
    );
    expect(steps.map(({ count }) => count)).toEqual([
      ...[1, 2, 3, 3, 3, 3, 3, 3],
      ...[4, 4, 4, 4, 4, 4, 4, 4, 5],
    ]);
  });

  test('counts by octave, with the same bucket labels as Redis', () => {
    const histogram = new LatencyHistogram();
    for (const us of [0, 1, 3, 30, 33, 60, 1000]) histogram.add(us);
    expect(histogram.octaves()).toEqual([
      { upToUs: 1, count: 2 },
      { upToUs: 4, count: 3 },
      { upToUs: 33, count: 4 },
      { upToUs: 66, count: 6 },
      { upToUs: 1056, count: 7 },
    ]);
    histogram.reset();
    expect([histogram.octaves(), histogram.quantileUs(0.5)]).toEqual([[], 0]);
  });
});
