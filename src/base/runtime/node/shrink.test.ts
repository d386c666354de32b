import { expect, it } from 'vitest';
import { Shrinking } from './shrink.ts';

/** The seconds of the first two minutes at which a collection begins. */
function collectionsWith(isBusy: (second: number) => boolean): number[] {
  const shrinking = new Shrinking(false);
  const seconds: number[] = [];
  for (let second = 1; second < 120; second++) {
    if (seconds.at(-1) === second - 1) shrinking.end();
    else if (shrinking.begin({ nowMs: second * 1000, workShare: isBusy(second) ? 0.9 : 0.02 }))
      seconds.push(second);
  }
  return seconds;
}

it('shrinks an idle process in a few collections, and then no more', () => {
  expect(collectionsWith(() => false)).toEqual([20, 22, 24, 26]);
});

it('does not take the rests between long requests for idleness', () => {
  expect(collectionsWith((second) => second % 3 === 0)).toEqual([]);
});

it('postpones the remaining collections while the process is busy', () => {
  expect(collectionsWith((second) => second >= 23 && second <= 60)).toEqual([20, 22, 63, 65]);
});
