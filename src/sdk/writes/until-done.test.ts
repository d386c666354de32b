import { expect, test } from 'vitest';
import { UntilDone } from './until-done.ts';

test('what is asked for anew while it is being done is done once more', async () => {
  const due: Array<() => void> = [];
  const timers = {
    after: (_delayMs: number, callback: () => void) => {
      due.push(callback);
      return { cancel: () => {} };
    },
    defer: () => {},
  };
  const runs: Array<() => void> = [];
  const removals = new UntilDone(timers, () => new Promise((resolve) => runs.push(resolve)));
  const finish = async (): Promise<void> => {
    runs.at(-1)?.();
    await new Promise((resolve) => setImmediate(resolve));
    due.shift()?.();
  };
  removals.add('key', undefined);
  due.shift()?.();
  // The deletion under way may have come before what this one is for.
  removals.add('key', undefined);
  await finish();
  expect(runs).toHaveLength(2);
  await finish();
  expect(runs).toHaveLength(2);
});
