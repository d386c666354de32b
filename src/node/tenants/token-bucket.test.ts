import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { TokenBucket } from './token-bucket.ts';

const rates = fc.integer({ min: 1, max: 100_000 });

describe('a token bucket', () => {
  test('admits at most its rate plus a 50 ms burst, under any demand', () => {
    const steps = fc.array(
      fc.tuple(fc.integer({ min: 0, max: 300_000 }), fc.integer({ min: 0, max: 400 })),
      { maxLength: 60 },
    );
    fc.assert(
      fc.property(rates, steps, (rate, demands) => {
        const bucket = new TokenBucket(rate, 0);
        let nowUs = 0;
        let passed = 0;
        for (const [afterUs, asked] of demands) {
          nowUs += afterUs;
          for (let i = 0; i < asked; i++) if (bucket.take(nowUs)) passed++;
        }
        expect(passed).toBeLessThanOrEqual((rate * nowUs) / 1e6 + 1 + rate * 0.05 + 1e-6);
      }),
    );
  });

  test('admits its full rate under excess demand that arrives every 10 ms', () => {
    fc.assert(
      fc.property(rates, (rate) => {
        const bucket = new TokenBucket(rate, 0);
        let passed = 0;
        for (let nowUs = 0; nowUs < 10_000_000; nowUs += 10_000) {
          for (let asked = 0; asked <= rate / 50 + 1; asked++) if (bucket.take(nowUs)) passed++;
        }
        expect(passed).toBeGreaterThanOrEqual(Math.floor(rate * 9.9));
      }),
      { numRuns: 20 },
    );
  });

  test('returns a wait time after which a retry succeeds', () => {
    fc.assert(
      fc.property(rates, fc.integer({ min: 0, max: 10_000_000 }), (rate, startUs) => {
        const bucket = new TokenBucket(rate, startUs);
        while (bucket.take(startUs));
        expect(bucket.take(startUs + bucket.waitMs() * 1000)).toBe(true);
      }),
    );
  });

  test('goes into debt when overcharged, and repays it at its rate', () => {
    const bucket = new TokenBucket(1000, 0);
    bucket.charge(551, 0);
    expect(bucket.isInDebt(499_000)).toBe(true);
    expect(bucket.isInDebt(500_000)).toBe(false);
  });

  test('applies a new rate immediately', () => {
    const bucket = new TokenBucket(100_000, 0);
    bucket.setRate(10, 0);
    let passed = 0;
    for (let i = 0; i < 100; i++) if (bucket.take(0)) passed++;
    expect(passed).toBe(1);
  });

  test('lets a burst use its reserve, but stays within 5% of its rate over five seconds', () => {
    const rounds = fc.array(fc.tuple(fc.integer({ min: 1, max: 20 }), fc.nat(300)), {
      minLength: 50,
      maxLength: 120,
    });
    fc.assert(
      fc.property(fc.integer({ min: 20, max: 100 }), rounds, (rate, drawn) => {
        const bucket = new TokenBucket(rate, 0, rate);
        const passed: Array<{ atUs: number; count: number }> = [];
        let nowUs = 0;
        for (const [tenths, asked] of drawn) {
          nowUs += tenths * 100_000;
          let count = 0;
          while (count < (asked * rate) / 100 && bucket.take(nowUs)) count++;
          passed.push({ atUs: nowUs, count });
        }
        expect(passed[0].count).toBeGreaterThanOrEqual(
          Math.floor(Math.min(rate, (drawn[0][1] * rate) / 100)),
        );
        let worst = 0;
        for (const [first, { atUs }] of passed.entries()) {
          let sum = 0;
          for (const later of passed.slice(first)) {
            sum += later.count;
            const seconds = (later.atUs - atUs) / 1e6;
            if (seconds >= 5) worst = Math.max(worst, (sum - 1) / (rate * seconds));
          }
        }
        expect(worst).toBeLessThanOrEqual(1.05);
      }),
    );
  });
});
