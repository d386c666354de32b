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

test('an urgent retry waits for the one in flight, which could otherwise follow the next write', async () => {
  const timers = { after: () => ({ cancel: () => {} }), defer: () => {} };
  const periodic = Promise.withResolvers<void>();
  const removals = new UntilDone(timers, () => periodic.promise);
  removals.add('key', undefined);
  const flushed = removals.flush();
  const order: string[] = [];
  const urgent = removals.runNow('key', async () => {})?.then(() => order.push('urgent'));
  await new Promise((resolve) => setImmediate(resolve));
  order.push('periodic');
  periodic.reject(new Error('its failure does not matter'));
  await flushed;
  await urgent;
  expect(order).toEqual(['periodic', 'urgent']);
  expect(removals.runNow('key', async () => {})).toBeUndefined();
});

test('a flush runs a task that was added during an earlier attempt', async () => {
  const timers = { after: () => ({ cancel: () => {} }), defer: () => {} };
  const earlier = Promise.withResolvers<void>();
  const runs: string[] = [];
  const tasks = new UntilDone<string>(timers, async (_key, about) => void runs.push(about));
  tasks.add('key', 'first');
  void tasks.runNow('key', () => earlier.promise);
  tasks.add('key', 'second');
  const flushed = tasks.flush();
  expect(runs).toEqual([]);
  earlier.resolve();
  await flushed;
  expect(runs).toEqual(['second']);
});
