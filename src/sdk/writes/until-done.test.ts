import { expect, test } from 'vitest';
import { UntilDone } from './until-done.ts';

test('a task that is added again while it runs is run once more', async () => {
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
  // The deletion in flight may have run before the write that this one is for.
  removals.add('key', undefined);
  await finish();
  expect(runs).toHaveLength(2);
  await finish();
  expect(runs).toHaveLength(2);
});
