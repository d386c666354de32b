/** Calls on a key whose deletion has failed, and is being retried. */
import { expect, test } from 'vitest';
import { SdkWorld } from '../../test/harness/simulated/sdk.ts';
import type { CallOptions } from './call-options.ts';
import { CacheClient } from './client.ts';

const CALLS: Record<string, (cache: CacheClient, options?: CallOptions) => Promise<unknown>> = {
  get: (cache, options) => cache.get('k', options),
  getMany: async (cache, options) => (await cache.getMany(['k'], options))[0],
  ttl: (cache, options) => cache.ttl('k', options),
  set: (cache, options) => cache.set('k', '1', options),
  setMany: (cache, options) => cache.setMany([['k', '1']], options),
  incr: (cache, options) => cache.incr('k', options),
};
const READS = ['get', 'getMany', 'ttl'];
const WRITES = Object.keys(CALLS).filter((name) => !READS.includes(name));

/** The key still has its value, and the node is paused. */
async function afterFailedDeletion() {
  const callsPerNodeMax = 8;
  const world = new SdkWorld();
  const options = {
    seeds: ['node:7400'],
    timeout: 1000,
    onReadError: 'throw',
    callsPerNodeMax,
  } as const;
  const cache = await world.settled(CacheClient.connect(world.runtime, options));
  await world.settled(cache.set('k', '7'));
  const inFlight = Promise.all(Array.from({ length: callsPerNodeMax }, () => cache.get('other')));
  const code = 'ERR_CACHECTL_OVERLOADED';
  await expect(cache.delete('k', { keepTrying: true })).rejects.toMatchObject({ code });
  await world.settled(inFlight);
  world.node.pause();
  return { world, cache };
}

test.each(Object.keys(CALLS))('%s ends within its own timeout', async (name) => {
  const { world, cache } = await afterFailedDeletion();
  const sinceMs = world.nowMs;
  const failed = CALLS[name](cache, { timeout: 50 }).catch((error: unknown) => error);
  expect(await world.settled(failed)).toMatchObject({ code: 'ERR_CACHECTL_TIMEOUT' });
  expect(world.nowMs - sinceMs).toBeLessThan(60);
});

test.each(Object.keys(CALLS))('%s can be aborted', async (name) => {
  const { world, cache } = await afterFailedDeletion();
  const controller = new AbortController();
  const failed = CALLS[name](cache, { signal: controller.signal }).catch((error: unknown) => error);
  controller.abort('reason');
  expect(await world.settled(failed)).toBe('reason');
});

test.each(READS)('%s does not see the deleted value', async (name) => {
  const { world, cache } = await afterFailedDeletion();
  world.node.resume();
  expect(await world.settled(CALLS[name](cache))).toBeUndefined();
});

test.each(WRITES)('the retry does not undo %s', async (name) => {
  const { world, cache } = await afterFailedDeletion();
  world.node.resume();
  await world.settled(CALLS[name](cache));
  await world.pass(6000);
  expect(String(await world.settled(cache.get('k')))).toBe('1');
});

test.each(WRITES)('%s outlasts a retry that times out first', async (name) => {
  const { world, cache } = await afterFailedDeletion();
  await world.pass(1000);
  const written = CALLS[name](cache);
  await world.pass(400);
  world.node.resume();
  await world.settled(written);
  expect(String(await world.settled(cache.get('k')))).toBe('1');
});

test.each(['set', 'incr'])('later calls do not overtake %s', async (name) => {
  const { world, cache } = await afterFailedDeletion();
  world.node.resume();
  const calls = [CALLS[name](cache), cache.lookup('k'), cache.delete('k'), cache.get('k')];
  const [, found, ...rest] = await world.settled(Promise.all(calls));
  expect([found, ...rest]).toMatchObject([{ state: 'hit' }, true, undefined]);
});

test('a second failed deletion keeps the order of the writes that wait', async () => {
  const { world, cache } = await afterFailedDeletion();
  const second = cache.delete('k', { keepTrying: true, timeout: 300 }).catch(() => 'failed');
  await world.pass(200);
  const writes = [cache.set('k', 'older')];
  expect(await world.settled(second)).toBe('failed');
  writes.push(cache.set('k', 'newer'));
  world.node.resume();
  await world.settled(Promise.all(writes));
  expect(String(await world.settled(cache.get('k')))).toBe('newer');
});

test('a store does not delete a key before an earlier write', async () => {
  const { world, cache } = await afterFailedDeletion();
  const store = cache.store({ load: () => 'source', save: () => {}, ttl: '1m' });
  const calls = [cache.set('k', '1'), store.set('k', 'saved')];
  await world.pass(20);
  world.node.resume();
  await world.settled(Promise.all(calls));
  expect(String(await world.settled(cache.get('k')))).not.toBe('1');
});
