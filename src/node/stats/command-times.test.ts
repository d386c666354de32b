import { expect, test } from 'vitest';
import { CommandTimes } from './command-times.ts';

test('calls that are always timed have the same weight as others in the uniform sample', () => {
  const times = new CommandTimes();
  for (let calls = 0; calls < 6400; calls++) {
    if (calls % 10 === 0) times.add(1000, false);
    else if (times.isSampleDue(calls)) times.add(1, true);
  }
  const { timings, totalUs } = times.uniformSample();
  expect([timings.count, timings.octaves()[0].count, totalUs]).toEqual([100, 90, 10_090]);
  expect(times.ofAll(6400).totalUs).toBe(640 * 1000 + 5760);
});
