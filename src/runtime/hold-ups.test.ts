import fc from 'fast-check';
import { expect, test } from 'vitest';
import { BUSY_FOR_MS, HoldUps } from './hold-ups.ts';

/** Timers that are due one after another, each so many milliseconds late. */
function after(latenessesMs: readonly number[]) {
  const holdUps = new HoldUps();
  let nowUs = 0;
  for (const lateMs of latenessesMs) {
    const dueAtUs = nowUs + 1000;
    nowUs = dueAtUs + lateMs * 1000;
    holdUps.note(dueAtUs, nowUs);
  }
  return { holdUps, nowUs, patienceMs: holdUps.patienceUs(nowUs) / 1000 };
}

test('timers that are a little late add nothing, however many', () => {
  fc.assert(
    fc.property(fc.array(fc.nat(50), { maxLength: 100 }), (latenessesMs) => {
      expect(after(latenessesMs).patienceMs).toBe(0);
    }),
  );
});

test('one long stall adds little', () => {
  expect(after([60_000]).patienceMs).toBe(300);
});

test('the eight longest count', () => {
  expect(after([200, ...Array.from({ length: 20 }, () => 60), 100]).patienceMs).toBe(660);
});

test('patience has a bound, and is over ten seconds after the last hold-up', () => {
  fc.assert(
    fc.property(fc.array(fc.nat(1000), { maxLength: 100 }), (latenessesMs) => {
      const { holdUps, nowUs, patienceMs } = after([...latenessesMs, 100]);
      expect(patienceMs).toBeLessThanOrEqual(2400);
      expect(holdUps.patienceUs(nowUs + BUSY_FOR_MS * 1000 - 1)).toBe(100_000);
      expect(holdUps.patienceUs(nowUs + BUSY_FOR_MS * 1000)).toBe(0);
    }),
  );
});
