import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Xorshift } from '../../../engine/index.ts';
import { HotSet } from './hot-set.ts';
import { MINUTE_MS, RECENT_MS } from './recent-keys.ts';
import { Sampler } from './sampler.ts';
import { HotKeyTracker, type KeyRate } from './tracker.ts';

const randomOf = (seed: number): (() => number) => {
  const generator = new Xorshift(seed);
  return () => generator.next() / 2 ** 32;
};

/** Draws ranks from 0, with probability proportional to 1 / (rank + 1) ** theta. */
function zipf(count: number, theta: number, random: () => number): () => number {
  const sums = new Float64Array(count);
  let sum = 0;
  for (let rank = 0; rank < count; rank++) sums[rank] = sum += (rank + 1) ** -theta;
  return () => {
    const wanted = random() * sum;
    let [low, high] = [0, count - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (sums[middle] < wanted) low = middle + 1;
      else high = middle;
    }
    return low;
  };
}

/** Samples operations as a node does. The keys are the numbers that `draw` returns. */
class Load {
  readonly tracker: HotKeyTracker;
  readonly sampler: Sampler;
  nowMs = 1_700_000_000_000;
  #left = 1;

  constructor(random: () => number, samplesPerSecond: number) {
    this.tracker = new HotKeyTracker(random);
    this.sampler = new Sampler(random);
    this.sampler.setRate(samplesPerSecond);
  }

  run(seconds: number, opsPerSecond: number, draw: () => number, tenant = 'shop'): void {
    for (let tick = 0; tick < seconds * 10; tick++) {
      for (let done = 0; done < opsPerSecond / 10; done++) {
        const id = draw();
        if (--this.#left > 0) continue;
        const operations = this.sampler.stride;
        const uses = { operations, reads: operations, bytes: operations * 100, microseconds: 0 };
        const key = { bytes: Buffer.from(`${id}`), isCut: false, tenant, domain: 0, slot: 0 };
        this.tracker.add(this.nowMs, tenant, id, uses, () => key);
        this.#left = this.sampler.next();
      }
      this.sampler.tick();
      this.nowMs += 100;
    }
  }

  top(count: number, windowMs = RECENT_MS): KeyRate[] {
    return this.tracker.rates(this.nowMs, 'operations', windowMs, count);
  }
}

describe('the tracker', () => {
  test('ranks the ten hottest keys of a Zipf load in its top twenty within five seconds', () => {
    const loads = fc.record({
      seed: fc.integer({ min: 1, max: 2 ** 31 }),
      opsPerSecond: fc.constantFrom(2000, 20_000, 100_000),
      keys: fc.constantFrom(1000, 100_000),
      theta: fc.constantFrom(0.99, 1.2),
    });
    const property = fc.property(loads, ({ seed, opsPerSecond, keys, theta }) => {
      const load = new Load(randomOf(seed), 2000);
      load.run(5, opsPerSecond, zipf(keys, theta, randomOf(seed + 1)));
      const found = new Set(load.top(20).map(({ id }) => id));
      for (let rank = 0; rank < 10; rank++) expect(found).toContain(rank);
    });
    fc.assert(property, { numRuns: 12 });
  });

  test("estimates a key's access rate, and forgets the key after a minute", () => {
    const load = new Load(randomOf(7), 2000);
    let turn = 0;
    load.run(10, 50_000, () => (++turn % 5 === 0 ? 1 : 1000 + turn));
    const [{ id, operations, bytes }] = load.top(1);
    expect(id).toBe(1);
    expect(operations).toBeGreaterThan(9000);
    expect(operations).toBeLessThan(11_000);
    expect(bytes / operations).toBeCloseTo(100);
    load.nowMs += 2 * RECENT_MS;
    expect(load.top(1)).toEqual([]);
    expect(load.top(1, MINUTE_MS)[0].operations).toBeGreaterThan(1500);
    load.nowMs += MINUTE_MS;
    expect(load.top(1, MINUTE_MS)).toEqual([]);
  });

  test('rules out that any key reaches a rate, without ranking the keys', () => {
    const load = new Load(randomOf(7), 2000);
    let turn = 0;
    for (let second = 0; second < 12; second++) {
      load.run(1, 50_000, () => (++turn % 5 === 0 ? 1 : 1000 + turn));
      const [{ operations }] = load.top(1);
      expect(load.tracker.mayReach(load.nowMs, operations * 0.99)).toBe(true);
      expect(load.tracker.mayReach(load.nowMs, operations * 2.5)).toBe(false);
    }
  });

  test('samples near its configured rate at any load', () => {
    for (const opsPerSecond of [1000, 30_000, 1_000_000]) {
      const load = new Load(randomOf(3), 2000);
      load.run(1, opsPerSecond, () => 1);
      let checks = 0;
      const { next } = load.sampler;
      load.sampler.next = function counted() {
        checks++;
        return next.call(this);
      };
      load.run(2, opsPerSecond, () => 1);
      expect(checks / 2).toBeLessThan(3000);
      expect(checks / 2).toBeGreaterThanOrEqual(Math.min(opsPerSecond, 1300));
    }
  });

  test('still reports a quiet tenant among thousands, with a bounded number of keys', () => {
    const load = new Load(randomOf(5), 1_000_000);
    load.run(1, 100, () => 77, 'quiet');
    const random = randomOf(6);
    for (let tenant = 0; tenant < 5000; tenant++) {
      load.run(0.1, 100, () => 1000 + Math.floor(random() * 1e9), `tenant-${tenant % 3000}`);
      if (tenant % 100 === 0) load.run(0.1, 100, () => 77, 'quiet');
      load.nowMs -= 99;
    }
    const reported = load.tracker.leading(load.nowMs);
    expect(reported.length).toBeLessThanOrEqual(128);
    expect(reported.map(({ key }) => key.tenant)).toContain('quiet');
  });
});

describe('hot keys', () => {
  const rate = (reads: number, writes = 0): KeyRate => ({
    id: 1,
    operations: reads + writes,
    reads,
    bytes: 0,
    microseconds: 0,
    key: { bytes: Buffer.from('k'), isCut: false, tenant: 'shop', domain: 0, slot: 0 },
  });

  test('become hot after a few seconds, and cool down after long enough below half the rate', () => {
    const hot = new HotSet();
    const tick = (reads: number, seconds = 1): boolean => {
      for (let second = 0; second < seconds; second++) hot.tick([rate(reads)], 1000);
      return hot.has(1);
    };
    expect([tick(1100), tick(1100), tick(900)]).toEqual([false, false, false]);
    expect([tick(1000), tick(1000), tick(1000)]).toEqual([false, false, true]);
    expect(tick(600, 100)).toBe(true);
    expect([tick(400, 29), tick(400)]).toEqual([true, false]);
    // Clients had cached it: the cooldown doubles each time, until it stays cold for ten minutes.
    expect([tick(1000, 3), tick(0, 59), tick(0)]).toEqual([true, true, false]);
    expect([tick(1000, 3), tick(0, 119), tick(0)]).toEqual([true, true, false]);
    expect([tick(0, 601), tick(1000, 3), tick(0, 30)]).toEqual([false, true, false]);
  });

  test('exclude write-heavy keys and truncated keys, and are disabled by a rate of 0', () => {
    const hot = new HotSet();
    const cut = rate(5000);
    for (let second = 0; second < 5; second++) {
      hot.tick([rate(5000, 2000)], 1000);
      hot.tick([{ ...cut, key: { ...cut.key, isCut: true } }], 1000);
      hot.tick([rate(5000)], 0);
      expect(hot.keys()).toEqual([]);
    }
  });
});
