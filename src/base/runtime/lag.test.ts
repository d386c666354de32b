import fc from 'fast-check';
import { expect, test } from 'vitest';
import { adaptiveTimeouts, Lag, LAG_WINDOW_MS, RECURRENCE_MS } from './lag.ts';

/** Records consecutive timers that fire late by the given delays. */
function after(delaysMs: readonly number[]) {
  const lag = new Lag();
  let nowUs = 0;
  for (const delayMs of delaysMs) {
    const dueAtUs = nowUs + 1000;
    nowUs = dueAtUs + delayMs * 1000;
    lag.note(dueAtUs, nowUs);
  }
  return { lag, nowUs, lagMs: lag.us(nowUs) / 1000 };
}

test('short delays never count as lag', () => {
  fc.assert(
    fc.property(fc.array(fc.nat(50), { maxLength: 100 }), (delaysMs) => {
      expect(after(delaysMs).lagMs).toBe(0);
    }),
  );
});

test('lag is the sum of the eight longest delays', () => {
  expect(after([100, ...Array.from({ length: 20 }, () => 60), 200]).lagMs).toBe(660);
});

test('a stall counts once, however many timers it delays', () => {
  const lag = new Lag();
  for (let dueAtUs = 0; dueAtUs < 900_000; dueAtUs += 100_000) lag.note(dueAtUs, 1_000_000);
  expect(lag.us(1_000_000)).toBe(1_000_000);
});

test('a single stall is forgotten after a second, however long it was', () => {
  fc.assert(
    fc.property(fc.integer({ min: 51, max: 60_000 }), (stallMs) => {
      const { lag, nowUs } = after([stallMs]);
      expect(lag.us(nowUs + RECURRENCE_MS * 1000 - 1)).toBe(stallMs * 1000);
      expect(lag.us(nowUs + RECURRENCE_MS * 1000)).toBe(0);
    }),
  );
});

test('repeated delays are forgotten after ten seconds', () => {
  fc.assert(
    fc.property(fc.array(fc.nat(1000), { maxLength: 100 }), (delaysMs) => {
      const { lag, nowUs } = after([...delaysMs, 100, 100]);
      expect(lag.us(nowUs + LAG_WINDOW_MS * 1000 - 101_001)).toBe(200_000);
      expect(lag.us(nowUs + LAG_WINDOW_MS * 1000)).toBe(0);
    }),
  );
});

test.each([
  [0, 0, { electionUs: 0, reconnectUs: 0, nodeUs: 0 }],
  [100, 0, { electionUs: 300, reconnectUs: 0, nodeUs: 300 }],
  [0, 200, { electionUs: 0, reconnectUs: 0, nodeUs: 600 }],
  [100, 200, { electionUs: 300, reconnectUs: 600, nodeUs: 600 }],
  [Infinity, Infinity, { electionUs: 2_400_000, reconnectUs: 2_400_000, nodeUs: 8_000_000 }],
])('a local lag of %d and a peer lag of %d add %j', (localUs, peerUs, timeouts) => {
  expect(adaptiveTimeouts(localUs, peerUs)).toEqual(timeouts);
});
