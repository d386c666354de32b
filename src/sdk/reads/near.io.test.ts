/** The near cache, against a real node and under simulated faults. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { clientRuntime } from '../../base/runtime/node/client.ts';
import { connect } from '../connect.ts';
import { CacheClient } from '../index.ts';
import { NearCache } from './near-cache.ts';
import { countTimers } from '../test-support.ts';
import { SdkWorld } from '../../../test/harness/simulated/sdk.ts';
import { startNode } from '../../../test/harness/cachectl.ts';
import { CALM, SERVERS, type Server } from '../../../test/harness/sdk-servers.ts';

describe.each(SERVERS)('a near cache of %s', (_name, start) => {
  let server: Server;
  let cache: CacheClient;
  let other: CacheClient;
  beforeAll(async () => {
    server = await start();
    const seeds = [`127.0.0.1:${server.port}`];
    cache = await connect({ seeds, ...CALM, near: { maxBytes: '4mb' } });
    other = await connect({ seeds, ...CALM });
  });
  afterAll(async () => {
    await Promise.all([cache.close(), other.close()]);
    await server[Symbol.asyncDispose]();
  });

  test('serves repeated reads locally, until another client changes the key', async () => {
    await other.set('k', 'old');
    expect(String(await cache.get('k'))).toBe('old');
    const { nearHits } = cache.stats();
    for (let read = 0; read < 10; read++) expect(String(await cache.get('k'))).toBe('old');
    expect(cache.stats().nearHits - nearHits).toBe(10);
    await other.set('k', 'new');
    await expect.poll(async () => String(await cache.get('k'))).toBe('new');
    await other.delete('k');
    await expect.poll(() => cache.get('k')).toBeUndefined();
  });

  test("never returns a value older than the client's own write", async () => {
    for (let round = 0; round < 200; round++) {
      const [, read] = await Promise.all([cache.set('own', `${round}`), cache.get('own')]);
      expect(Number(String(read))).toBe(round);
      expect(Number(String(await cache.get('own')))).toBe(round);
    }
  });

  test('serves getOrSet locally, and sees tag invalidations', async () => {
    let loads = 0;
    const options = { key: 'through', load: () => ({ loads: ++loads }), tags: ['t'] };
    await other.getOrSet(options);
    expect(await cache.getOrSet(options)).toEqual({ loads: 1 });
    const { nearHits } = cache.stats();
    for (let read = 0; read < 10; read++) await cache.getOrSet(options);
    expect(loads).toBe(1);
    // Two near cache hits per read: the value, and the version of its tag.
    expect(cache.stats().nearHits - nearHits).toBe(20);
    await other.invalidateTags(['t']);
    await expect.poll(() => cache.getOrSet(options)).toEqual({ loads: 2 });
  });

  test('returns bytes that the caller may modify', async () => {
    await other.set('bytes', 'abc');
    for (let read = 0; read < 3; read++) {
      const bytes = await cache.get('bytes');
      expect(String(bytes)).toBe('abc');
      bytes?.fill(0);
    }
  });
});

test("a read that waits for another client's load is notified when it ends", async () => {
  await using server = await startNode();
  const seeds = [`127.0.0.1:${server.port}`];
  const { timers } = clientRuntime;
  const after: typeof timers.after = (delayMs, callback) =>
    // Disable the short timers, so that the client cannot poll.
    delayMs > 100 ? timers.after(delayMs, callback) : { cancel() {} };
  const runtime = { ...clientRuntime, timers: { ...timers, after } };
  const waiting = await CacheClient.connect(runtime, { seeds, ...CALM, near: { maxBytes: '1mb' } });
  const loading = await connect({ seeds, ...CALM });
  const source = Promise.withResolvers<string>();
  const first = loading.getOrSet({ key: 'slow', load: () => source.promise });
  await expect.poll(() => loading.lookup('slow')).toMatchObject({ state: 'miss' });
  const second = waiting.getOrSet({ key: 'slow', load: () => 'its own' });
  await expect.poll(() => waiting.stats().calls).toBeGreaterThan(0);
  await waiting.get('another');
  source.resolve('shared');
  expect([await first, await second]).toEqual(['shared', 'shared']);
  await Promise.all([loading.close(), waiting.close()]);
});

test('a near cache stays within its bytes, is emptied when a node is silent, and leaves no timer', () => {
  const world = new SdkWorld();
  const { runtime, running } = countTimers(world.runtime);
  let isServed = true;
  const near = new NearCache(
    runtime,
    { maxBytes: 1024 * 1024, ttlMs: 60_000 },
    {
      ownerOf: () => 'node',
      check: (_key, done) => done(isServed),
    },
  );
  const value = new Uint8Array(1_000);
  for (let key = 0; key < 5_000; key++) near.learn(['GET', `${key}`], value);
  const kept = (): number =>
    Array.from({ length: 5_000 }, (_one, key) => near.answer(['GET', `${key}`])).filter(
      (found) => found !== undefined,
    ).length;
  expect(kept()).toBeGreaterThan(300);
  expect(kept()).toBeLessThan(1_049);
  world.run(5_000);
  expect(kept()).toBeGreaterThan(300);
  isServed = false;
  world.run(1_005);
  expect([kept(), running()]).toEqual([0, 0]);
  near.learn(['GET', 'k'], value);
  near.learn(
    ['LEASE.GET', 'fresh', 'GRACE', '100', 'FOR', '5'],
    [Buffer.from('hit'), value, 600, null],
  );
  expect(near.answer(['GET', 'k'])).toEqual(Buffer.from(value));
  expect(near.answer(['LEASE.GET', 'k'])).toBeUndefined();
  expect(near.answer(['LEASE.GET', 'fresh'])).toEqual(['hit', Buffer.from(value), -1, null]);
  world.run(501);
  expect(near.answer(['LEASE.GET', 'fresh'])).toBeUndefined();
  near.close();
  near.learn(['GET', 'k'], value);
  expect([near.answer(['GET', 'k']), running()]).toEqual([undefined, 0]);
});

test.each([true, false])(
  'a near cache misses after a long process pause (timer fires first: %s)',
  (isTimerFirst) => {
    const world = new SdkWorld();
    const source = {
      ownerOf: () => 'node',
      check: (_key: unknown, done: (isServed: boolean) => void) => done(true),
    };
    const near = new NearCache(world.runtime, { maxBytes: 1024 * 1024, ttlMs: 60_000 }, source);
    near.learn(['GET', 'k'], Buffer.from('old'));
    world.run(5_000);
    expect(near.answer(['GET', 'k'])).toEqual(Buffer.from('old'));
    world.client.pause();
    world.run(6_000);
    if (isTimerFirst) {
      world.client.resume();
      world.run(1);
    }
    expect(near.answer(['GET', 'k'])).toBeUndefined();
    near.learn(['GET', 'k'], Buffer.from('new'));
    expect(near.answer(['GET', 'k'])).toEqual(Buffer.from('new'));
  },
);

test.each([
  ['its own time is over', 500, 600],
  ['no news can have come for long', 60_000, 3000],
])('a near cache misses after a system suspend until %s', (_words, ttlMs, sleepMs) => {
  const world = new SdkWorld();
  const source = { ownerOf: () => 'node', check: () => {} };
  const near = new NearCache(world.runtime, { maxBytes: 1024 * 1024, ttlMs }, source);
  near.learn(['GET', 'k'], Buffer.from('old'));
  expect(near.answer(['GET', 'k'])).toEqual(Buffer.from('old'));
  world.client.sleep(true);
  world.run(sleepMs);
  world.client.wake();
  expect(near.answer(['GET', 'k'])).toBeUndefined();
});
