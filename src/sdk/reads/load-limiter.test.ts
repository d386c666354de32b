/** The limit on concurrent loads, through the public API and against a simulated node. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { CacheClient } from '../client.ts';
import type { CacheOptions } from '../options.ts';
import { answerAfter } from '../test-support.ts';
import { SdkWorld } from '../../../test/harness/simulated/sdk.ts';
import { ABANDONED_MS_MAX } from './load-limiter.ts';

const OVERLOADED = { code: 'ERR_CACHECTL_OVERLOADED' };

async function setUp(options: Partial<CacheOptions>) {
  const world = new SdkWorld();
  const connecting = CacheClient.connect(world.runtime, { seeds: ['node:7400'], ...options });
  const cache = await world.settled(connecting);
  const source = { running: 0, peak: 0, calls: 0 };
  const query = <Value>(ms: number, value: Value): Promise<Value> => {
    source.calls++;
    source.peak = Math.max(source.peak, ++source.running);
    return answerAfter(world, ms, () => {
      source.running--;
      return value;
    });
  };
  const errorOf = (read: Promise<unknown>) => world.settled(read.catch((error: unknown) => error));
  return { world, cache, source, query, errorOf };
}

const WAYS = ['getOrSet', 'batch', 'wrap', 'store', 'storeBatch', 'namespace', 'nested'] as const;

test('no mix of reads exceeds the limit, deadlocks or leaks a slot', async () => {
  const reads = fc.record({
    way: fc.constantFrom(...WAYS),
    key: fc.constantFrom('a', 'b', 'c', 'd'),
    ms: fc.integer({ min: 1, max: 5 }),
    fails: fc.boolean(),
  });
  const limits = fc.integer({ min: 1, max: 3 });
  await fc.assert(
    fc.asyncProperty(limits, fc.array(reads, { minLength: 4 }), async (loadsMax, all) => {
      const { world, cache, source, query } = await setUp({ loadsMax });
      const results = all.map(async ({ way, key, ms, fails }) => {
        const load = async (): Promise<string> => {
          await query(ms, key);
          if (fails) throw new Error('the source failed');
          return key;
        };
        const loadMany = async (keys: readonly string[]) => {
          const value = await load();
          return keys.map((each) => [each, value] as const);
        };
        const pair = [`${key}1`, `${key}2`];
        const store = { name: way, load, save: () => {} };
        const nested = async (): Promise<string> => {
          await Promise.all(
            [key, `inner-${key}`].map((inner) => cache.getOrSet({ key: inner, load })),
          );
          return load();
        };
        const ways = {
          getOrSet: () => cache.getOrSet({ key, load }),
          batch: async () => (await cache.getOrSetMany({ keys: pair, load: loadMany }))[0],
          wrap: () => cache.wrap((_key: string) => load(), { key: 'wrapped' })(key),
          store: () => cache.store(store).get(key),
          storeBatch: async () => (await cache.store({ ...store, loadMany }).getMany(pair))[0],
          namespace: () => cache.namespace('space').getOrSet({ key, load }),
          nested: () => cache.getOrSet({ key: `outer-${key}`, load: nested }),
        };
        const result = await ways[way]().catch(String);
        expect([key, 'Error: the source failed']).toContain(result);
      });
      await world.settled(Promise.all(results));
      await world.pass(30);
      expect(source.peak).toBeLessThanOrEqual(loadsMax);
      source.peak = 0;
      const later = Array.from({ length: 5 }, (_, i) =>
        cache.getOrSet({ key: `later-${i}`, load: () => query(10, i) }),
      );
      await world.settled(Promise.all(later));
      expect(source.peak).toBe(loadsMax);
    }),
    { numRuns: 40 },
  );
});

test('a full queue rejects a miss, but not a hit, a stale value or an exempt load', async () => {
  const { world, cache, query, errorOf } = await setUp({ loadsMax: 1, loadQueueMax: 1 });
  const stale = { key: 'stale', ttl: 10, grace: '1h', softTimeout: '1s' };
  await world.settled(cache.put({ ...stale, value: 'old' }));
  await world.settled(cache.put({ key: 'hit', value: 'cached' }));
  await world.pass(20);
  const busy = ['a', 'b'].map((key) => cache.getOrSet({ key, load: () => query(100, key) }));
  await world.pass(5);
  const load = () => 'new';
  expect(await errorOf(cache.getOrSet({ key: 'c', load }))).toMatchObject({
    ...OVERLOADED,
    message: expect.stringMatching(/^'c' was not loaded: .*loadsMax is 1.*queue is full/),
  });
  const batch = cache.getOrSetMany({ keys: ['d', 'e'], load: () => [] });
  expect(await errorOf(batch)).toMatchObject(OVERLOADED);
  expect(await world.settled(cache.getOrSet({ key: 'hit', load }))).toBe('cached');
  expect(await world.settled(cache.getOrSet({ ...stale, load }))).toBe('old');
  expect(await world.settled(cache.getOrSet({ key: 'f', load, limitLoad: false }))).toBe('new');
  expect(await world.settled(Promise.all(busy))).toEqual(['a', 'b']);
  expect(cache.stats().loadsRejected).toBe(4);
  // The rejected load has released its lease.
  expect(await world.settled(cache.getOrSet({ key: 'c', load }))).toBe('new');
});

test('a loader that ignores its timeout keeps its slot, but not forever', async () => {
  const { world, cache, source, query, errorOf } = await setUp({ loadsMax: 1 });
  const hung = cache.getOrSet({ key: 'a', loadTimeout: 20, load: () => new Promise(() => {}) });
  expect(await errorOf(hung)).toMatchObject({ code: 'ERR_CACHECTL_TIMEOUT' });
  const read = () => cache.getOrSet({ key: 'b', loadTimeout: 40, load: () => query(1, 'b') });
  expect(await errorOf(read())).toMatchObject({
    ...OVERLOADED,
    message: expect.stringContaining('waited for 20 ms'),
  });
  expect(source.calls).toBe(0);
  world.run(ABANDONED_MS_MAX);
  expect(await world.settled(read())).toBe('b');
});

test('closing drops queued refreshes, and finishes the loads that have callers', async () => {
  const { world, cache, source, query } = await setUp({ loadsMax: 1 });
  const stale = { key: 'stale', ttl: 10, grace: '1h' };
  await world.settled(cache.put({ ...stale, value: 'old' }));
  await world.pass(20);
  const busy = ['a', 'b'].map((key) => cache.getOrSet({ key, load: () => query(30, key) }));
  expect(await world.settled(cache.getOrSet({ ...stale, load: () => query(1, '') }))).toBe('old');
  await world.settled(cache.close());
  await world.pass(10);
  expect(await Promise.all(busy)).toEqual(['a', 'b']);
  expect(source.calls).toBe(2);
});

test.each([
  [{ loadsMax: 0 }, 'loadsMax is 0'],
  [{ loadsMax: 1, loadQueueMax: -1 }, 'loadQueueMax is -1'],
  [{ loadQueueMax: 5 }, 'without loadsMax'],
])('%o is refused', async (options, message) => {
  await expect(setUp(options)).rejects.toThrow(message);
});
