import { expect, it } from 'vitest';
import { GarbageWatch, type HeapState } from './heap.ts';

const MB = 1_000_000;
const QUIET: HeapState = {
  nowMs: 0,
  bytesUsed: 20 * MB,
  connections: 0,
  workShare: 0.01,
  heldMs: 0,
};

/** Seconds until a garbage collection is due, given a constant state. */
function secondsUntil(watch: GarbageWatch, state: HeapState): number {
  for (let second = 0; second < 600; second++) {
    if (watch.isTime({ ...state, nowMs: state.nowMs + second * 1000 })) return second;
  }
  return Infinity;
}

it('collects startup garbage once', () => {
  const watch = new GarbageWatch();
  expect(secondsUntil(watch, QUIET)).toBe(20);
  watch.collected(QUIET);
  expect(secondsUntil(watch, QUIET)).toBe(Infinity);
});

it('collects soon after clients disconnect if the process is idle', () => {
  const watch = new GarbageWatch();
  watch.collected(QUIET);
  const served = { ...QUIET, nowMs: 60_000, bytesUsed: 60 * MB, connections: 10_000 };
  expect(secondsUntil(watch, served)).toBe(Infinity);
  expect(secondsUntil(watch, { ...served, nowMs: 700_000, connections: 0 })).toBe(1);
});

it('collects after a delay if the process is never idle', () => {
  const watch = new GarbageWatch();
  watch.collected(QUIET);
  const state = { ...QUIET, nowMs: 60_000, bytesUsed: 60 * MB, workShare: 0.9 };
  expect(secondsUntil(watch, state)).toBe(10);
});

it('does not add a collection to long turns, nor to the gaps between them', () => {
  const watch = new GarbageWatch();
  watch.collected(QUIET);
  const state = { ...QUIET, nowMs: 60_000, bytesUsed: 60 * MB };
  expect(secondsUntil(watch, { ...state, heldMs: 150 })).toBe(Infinity);
  expect(secondsUntil(watch, { ...state, nowMs: 700_000 })).toBe(1);
});

it('backs off if a collection frees little', () => {
  const watch = new GarbageWatch();
  watch.collected(QUIET);
  const state = { ...QUIET, nowMs: 60_000, bytesUsed: 60 * MB };
  expect(secondsUntil(watch, state)).toBe(0);
  watch.collected(state);
  expect(secondsUntil(watch, state)).toBe(Infinity);
  expect(secondsUntil(watch, { ...state, bytesUsed: 80 * MB })).toBe(20);
});

it('collects again if clients were still disconnecting during a collection', () => {
  const watch = new GarbageWatch();
  watch.collected(QUIET);
  const served = { ...QUIET, nowMs: 60_000, bytesUsed: 120 * MB, connections: 10_000 };
  const leaving = { ...served, nowMs: 70_000, connections: 1000 };
  expect([watch.isTime(served), watch.isTime(leaving)]).toEqual([false, true]);
  watch.collected({ ...leaving, bytesUsed: 60 * MB });
  const left = { ...leaving, bytesUsed: 60 * MB, connections: 0 };
  expect(secondsUntil(watch, left)).toBe(20);
  watch.collected({ ...left, nowMs: 90_000, bytesUsed: 20 * MB });
  expect(secondsUntil(watch, { ...left, nowMs: 90_000, bytesUsed: 20 * MB })).toBe(Infinity);
});
