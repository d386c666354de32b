import { expect, it } from 'vitest';
import { CollectorTurns } from './collector-turns.ts';

/** Runs 100 pieces of work, each of which defers the next. Returns the turns that each one waited. */
function skippedTurns(workUs: number, turnUs: number): number[] {
  const turns = new CollectorTurns();
  let nowUs = 0;
  const readClock = () => nowUs;
  const skipped = Array.from({ length: 100 }, () => {
    let count = 0;
    for (nowUs += turnUs; turns.takes(readClock); nowUs += turnUs) count++;
    turns.ran((nowUs += workUs));
    return count;
  });
  // The first slice has no known start.
  return [...new Set(skipped.slice(2))];
}

it.each([
  ['slices while V8 marks', 2000, 250, 15],
  ['slices while its steps are long', 2000, 5000, 0],
  ['slices while it does not', 2000, 10, 0],
  ['short work beside busy sockets', 500, 250, 0],
])('skips turns for a limited time: %s', (_, workUs, turnUs, count) => {
  expect(skippedTurns(workUs, turnUs)).toEqual([count]);
});

it('does not read the clock while no work is left over', () => {
  const turns = new CollectorTurns();
  turns.ran(5000);
  turns.ran(undefined);
  expect(turns.takes(() => expect.unreachable())).toBe(false);
});
