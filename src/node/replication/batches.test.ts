import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Batches } from './batches.ts';

/** Real timers fire up to this late. */
const TIMER_LATE_US = 2000;

/** Plays turns, and returns how long each write waited, and how many frames and wake-ups it took. */
function play(turns: ReadonlyArray<{ gapUs: number; writes: boolean }>) {
  const seen = { waitsUs: [] as number[], frames: 0, timers: 0, wakeUps: 0 };
  let [nowUs, turnUs] = [0, 0];
  let timer: { atUs: number; callback: () => void } | undefined;
  const afterwards: Array<() => void> = [];
  const unsent: number[] = [];
  const after = (delayMs: number, callback: () => void) => {
    seen.timers++;
    timer = { atUs: nowUs + delayMs * 1000 + TIMER_LATE_US, callback };
    return { cancel: () => (timer = undefined) };
  };
  const afterReplies = (callback: () => void) => void afterwards.push(callback);
  const host = { runtime: { timers: { after } }, nowUs: () => turnUs, afterReplies };
  const batches = new Batches(host, () => {
    seen.frames++;
    seen.waitsUs.push(...unsent.splice(0).map((atUs) => nowUs - atUs));
  });
  for (const { gapUs, writes } of [...turns, { gapUs: 1e6, writes: false }]) {
    if (timer !== undefined && timer.atUs <= turnUs + gapUs) {
      nowUs = timer.atUs;
      seen.wakeUps++;
      timer.callback();
    }
    nowUs = turnUs += gapUs;
    batches.turnRuns(nowUs);
    if (writes) {
      unsent.push(nowUs);
      batches.added(100);
    }
    for (const callback of afterwards.splice(0)) callback();
  }
  return seen;
}

test('every write is sent within 5 ms', () => {
  const turn = fc.record({ gapUs: fc.integer({ min: 0, max: 8000 }), writes: fc.boolean() });
  fc.assert(
    fc.property(fc.array(turn, { size: 'medium' }), (turns) => {
      const { waitsUs } = play(turns);
      expect(waitsUs).toHaveLength(turns.filter(({ writes }) => writes).length);
      expect(Math.max(0, ...waitsUs)).toBeLessThanOrEqual(5000);
    }),
  );
});

test('rare writes need no timer', () => {
  const turns = Array.from({ length: 100 }, () => ({ gapUs: 20_000, writes: true }));
  expect(play(turns)).toMatchObject({ frames: 100, timers: 0 });
});

test('frequent writes share frames, and only the last needs a wake-up', () => {
  const turns = Array.from({ length: 1000 }, (_, at) => ({ gapUs: 100, writes: at % 5 === 0 }));
  const { frames, wakeUps } = play(turns);
  expect(frames).toBeLessThan(35);
  expect(wakeUps).toBeLessThanOrEqual(1);
});
