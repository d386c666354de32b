/** A copy does not make a nearly full Redis evict keys, and fails if its source evicts any. */
import { randomBytes } from 'node:crypto';
import type { Redis } from 'ioredis';
import { describe, expect, test } from 'vitest';
import { startCacheNode } from '../../harness/cache-node.ts';
import { cachectl } from '../../harness/cachectl.ts';
import { redisServerIsMissing, startRedisServer } from '../../harness/redis-server.ts';
import { clientOf, send, type Words } from './data.ts';
import { at, startLive, urlOf } from './run.ts';

const MATCH = ['--match', 'app:*', '--yes'];

const strings = (prefix: string, count = 1500): Words[] =>
  Array.from({ length: count }, (_, index) => ['SET', `${prefix}:${index}`, randomBytes(2000)]);

const list = (): Words => [
  'RPUSH',
  'app:list',
  ...Array.from({ length: 200 }, () => randomBytes(1000)),
];

const field = async (client: Redis, name: string): Promise<number> =>
  Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(await client.info())?.[1]);

async function leaveFree(client: Redis, bytes: number): Promise<void> {
  await client.config('SET', 'maxmemory', (await field(client, 'used_memory')) + bytes);
}

/** A Redis shared by two applications. The filling connection is closed to free its buffers. */
async function startShared() {
  const redis = await startRedisServer('--maxmemory-policy', 'allkeys-lru');
  using client = clientOf(redis.port);
  await send(client, [...strings('app'), ...strings('other'), list()]);
  return redis;
}

describe.skipIf(redisServerIsMissing())('a nearly full Redis', () => {
  test('is read without evictions, and an eviction stops the copy', async () => {
    await using redis = await startShared();
    await using node = await startCacheNode();
    using source = clientOf(redis.port);
    const args = ['import', urlOf(redis), ...MATCH];
    await leaveFree(source, 400_000);
    await using live = startLive(args, at(node));
    await live.untilInSync();
    const { exit, output } = await live.cutOver();
    expect([exit, output, await field(source, 'evicted_keys')]).toEqual([
      5,
      expect.stringMatching(/Copied 1,500 keys[^]*evicting.*\n +app:list/),
      0,
    ]);

    await source.config('SET', 'maxmemory', '1gb', 'maxmemory-policy', 'volatile-lru');
    await source.set('other:volatile', 1, 'EX', 1000);
    await using again = startLive(args, at(node));
    await again.untilInSync();
    await source.multi().config('SET', 'maxmemory', 1).exec();
    const stopped = await again.ended();
    expect([stopped.exit, stopped.output]).toEqual([7, expect.stringContaining('evicts keys (1 ')]);
    const refused = await cachectl(args, at(node));
    expect([refused.exit, refused.output]).toEqual([1, expect.stringContaining('is so full')]);
    expect(await cachectl([...args, '--allow-eviction'], at(node))).toMatchObject({ exit: 0 });
  });

  test('is written without evictions: a large key is skipped, and new keys stop the copy @all', async () => {
    await using redis = await startShared();
    await using node = await startCacheNode();
    using target = clientOf(redis.port);
    using source = clientOf(node.port);
    const args = ['export', urlOf(redis), ...MATCH];
    await send(source, [...strings('app'), list()]);
    await leaveFree(target, 400_000);
    await using live = startLive(args, at(node));
    await live.untilInSync();
    const { exit, output } = await live.cutOver();
    expect([exit, output, await field(target, 'evicted_keys')]).toEqual([
      5,
      expect.stringMatching(/Copied 1,500 keys[^]*evicting.*\n +app:list/),
      0,
    ]);
    expect(await target.getBuffer('app:1499')).toEqual(await source.getBuffer('app:1499'));

    await send(source, strings('app:new', 500));
    const full = await cachectl(args, at(node));
    expect([full.exit, full.output, await field(target, 'evicted_keys')]).toEqual([
      1,
      expect.stringContaining('another write would make it evict'),
      0,
    ]);
    expect(await cachectl([...args, '--allow-eviction'], at(node))).toMatchObject({ exit: 0 });
  });
});
