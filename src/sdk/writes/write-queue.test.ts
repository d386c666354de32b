import fc from 'fast-check';
import { expect, test } from 'vitest';
import { WriteQueue } from './write-queue.ts';

const SETTINGS = { queueMax: 5, batchMax: 3, everyMs: 10, attemptsMax: 3 };

/** Adds a write if the queue has capacity for it. */
function isAdded(queue: WriteQueue<number>, key: string, value: number, nowMs: number): boolean {
  if (!queue.hasMemoryFor(key)) return false;
  queue.add(key, value, nowMs);
  return true;
}

test('a queue saves the last write of each key, or reports that it gave up', () => {
  const step = fc.record({
    do: fc.constantFrom('write', 'write', 'write', 'take', 'save', 'fail', 'wait'),
    key: fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'),
    ms: fc.nat(50),
  });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 80 }), (steps) => {
      const queue = new WriteQueue<number>(SETTINGS);
      const wanted = new Map<string, number | undefined>();
      const source = new Map<string, number | undefined>();
      let nowMs = 0;
      /** The batch being saved, while more keys are written. */
      let batch: ReturnType<typeof queue.next> = [];
      const take = (): void => {
        if (batch.length > 0) return;
        batch = queue.next(nowMs);
        expect(batch.length).toBeLessThanOrEqual(SETTINGS.batchMax);
        if (batch.length > 0) expect(queue.next(nowMs)).toEqual([]);
      };
      const end = (isFine: boolean): void => {
        if (batch.length === 0) return;
        if (isFine) {
          for (const [key, value] of batch) source.set(key, value);
          queue.saved(nowMs);
        } else {
          for (const [key] of queue.failed(nowMs)) wanted.delete(key);
        }
        batch = [];
      };
      steps.forEach((one, value) => {
        if (one.do === 'wait') nowMs += one.ms;
        else if (one.do === 'take') take();
        else if (one.do !== 'write') end(one.do === 'save');
        else if (isAdded(queue, one.key, value, nowMs)) wanted.set(one.key, value);
        else expect(queue.length).toBe(SETTINGS.queueMax);
        expect(queue.length).toBeLessThanOrEqual(SETTINGS.queueMax);
        for (const key of wanted.keys()) {
          const pending = queue.find(key);
          expect(pending === undefined ? source.get(key) : pending.value).toBe(wanted.get(key));
        }
      });
      end(true);
      for (let round = 0; queue.length > 0; round++) {
        expect(round).toBeLessThan(10);
        queue.hurry();
        take();
        end(true);
      }
      for (const [key, value] of wanted) expect(source.get(key)).toBe(value);
    }),
  );
});

test('a full queue rejects new keys, but accepts new values for queued ones', () => {
  const queue = new WriteQueue<number>(SETTINGS);
  const add = (key: string) => isAdded(queue, key, 1, 0);
  expect(['a', 'b', 'c', 'd', 'e', 'f', 'a'].map(add)).toEqual([
    ...[true, true, true, true, true],
    ...[false, true],
  ]);
  expect(queue.next(10)).toHaveLength(SETTINGS.batchMax);
  expect([queue.length, add('f')]).toEqual([SETTINGS.queueMax, false]);
  queue.saved(10);
  expect([queue.length, add('f')]).toEqual([2, true]);
  expect([1, 2].map((reserved) => queue.hasMemoryFor('g', reserved))).toEqual([true, false]);
  expect([queue.giveUp().length, queue.length]).toEqual([3, 0]);
  add('a');
  queue.next(100);
  expect([queue.giveUp().length, queue.length]).toEqual([1, 0]);
});

test('the first write of a batch sets its due time, however many follow', () => {
  const queue = new WriteQueue<number>(SETTINGS);
  queue.add('a', 1, 0);
  queue.add('b', 1, 9);
  expect(queue.next(10)).toHaveLength(2);
  queue.add('c', 1, 12);
  queue.saved(15);
  expect(queue.dueMs).toBe(15);
});

test('a write is given up after attemptsMax failures, and a success resets the backoff', () => {
  const queue = new WriteQueue<number>(SETTINGS);
  queue.add('a', 1, 0);
  const givenUp = [1, 2, 3].map(() => {
    const nowMs = queue.dueMs;
    queue.next(nowMs);
    return queue.failed(nowMs);
  });
  expect(givenUp).toEqual([[], [], [['a', 1]]]);
  // Attempts at 10, 30 and 70. The last backoff still applies, although its write was dropped.
  queue.add('b', 1, 80);
  expect(queue.dueMs).toBe(150);
  queue.next(queue.dueMs);
  queue.saved(1000);
  queue.add('c', 1, 2000);
  expect(queue.dueMs).toBe(2010);
});

test('the backoff grows with each failure, and new writes do not shorten it', () => {
  const queue = new WriteQueue<number>({ ...SETTINGS, attemptsMax: 10 });
  queue.add('a', 1, 0);
  expect([queue.next(9), queue.dueMs]).toEqual([[], 10]);
  const pauses = [1, 2, 3].map((value) => {
    const nowMs = queue.dueMs;
    expect(queue.next(nowMs).length).toBeGreaterThan(0);
    queue.failed(nowMs);
    queue.add('b', value, nowMs);
    return queue.dueMs - nowMs;
  });
  expect(pauses).toEqual([20, 40, 80]);
  expect(queue.next(queue.dueMs)).toEqual([
    ['a', 1],
    ['b', 3],
  ]);
});

test('one write that the source rejects does not block the others', () => {
  const settings = { queueMax: 1_000, batchMax: 100, everyMs: 10, attemptsMax: Infinity };
  const queue = new WriteQueue<number>(settings);
  for (let value = 0; value < 300; value++) queue.add(`k${value}`, value, 0);
  const saved = new Set<string>();
  let batches = 0;
  while (queue.length > 1) {
    expect(++batches).toBeLessThan(40);
    const nowMs = queue.dueMs;
    const batch = queue.next(nowMs);
    if (batch.some(([key]) => key === 'k7')) {
      expect(queue.failed(nowMs)).toEqual([]);
    } else {
      for (const [key] of batch) saved.add(key);
      queue.saved(nowMs);
    }
  }
  expect([saved.size, queue.find('k7')]).toEqual([299, expect.objectContaining({ value: 7 })]);
});

test('a rejected write is reported and retried, without delaying or dropping others', () => {
  const settings = { queueMax: 1_000, batchMax: 100, everyMs: 10, attemptsMax: 10 };
  const queue = new WriteQueue<number>({ ...settings, attemptsMax: Infinity });
  const impatient = new WriteQueue<number>(settings);
  const saved = new Map<string, number>();
  let isRefusing = true;
  const save = (own: WriteQueue<number>) => {
    const nowMs = own.dueMs;
    const batch = own.next(nowMs);
    if (isRefusing && batch.some(([key]) => key === 'bad')) return own.failed(nowMs);
    for (const [key] of batch) saved.set(key, nowMs);
    own.saved(nowMs);
    return [];
  };
  for (const own of [queue, impatient]) {
    own.add('bad', 0, 0);
    for (let value = 1; value < 200; value++) own.add(`k${value}`, value, 0);
  }
  const givenUp = [];
  while (impatient.length > 0) givenUp.push(...save(impatient));
  expect([givenUp, saved.size]).toEqual([[['bad', 0]], 199]);

  saved.clear();
  while (queue.refused.length === 0 || queue.length > 1) save(queue);
  expect([queue.refused, saved.size]).toEqual([['bad'], 199]);
  expect(Math.max(...saved.values())).toBeLessThan(500);
  for (let round = 0; round < 20; round++) {
    const nowMs = Math.min(queue.dueMs, 60_000 + round * 1_000);
    queue.add('new', round, nowMs);
    while (queue.find('new') !== undefined) save(queue);
    expect((saved.get('new') ?? Infinity) - nowMs).toBeLessThan(50);
  }
  isRefusing = false;
  while (queue.length > 0) save(queue);
  expect([queue.refused, saved.has('bad')]).toEqual([[], true]);
});

test('only writes that the source rejects are given up, however they are batched', () => {
  const counts = fc.record({
    batchMax: fc.integer({ min: 1, max: 100 }),
    attemptsMax: fc.integer({ min: 1, max: 12 }),
  });
  const refusals = fc.array(fc.nat(7), { minLength: 1, maxLength: 60, size: 'max' });
  fc.assert(
    fc.property(counts, refusals, (settings, kinds) => {
      const queue = new WriteQueue<boolean>({ ...settings, queueMax: 100, everyMs: 10 });
      const writes = kinds.map((kind, at) => [`k${at}`, kind === 0] as const);
      for (const [key, isRefused] of writes) queue.add(key, isRefused, 0);
      const givenUp = [];
      for (let calls = 0; queue.length > 0; calls++) {
        expect(calls).toBeLessThan(writes.length * (settings.attemptsMax + 8));
        const nowMs = queue.dueMs;
        const batch = queue.next(nowMs);
        if (batch.some(([, isRefused]) => isRefused)) givenUp.push(...queue.failed(nowMs));
        else queue.saved(nowMs);
      }
      expect(new Map(givenUp)).toEqual(new Map(writes.filter(([, isRefused]) => isRefused)));
    }),
  );
});
