/** A key on the target is replaced atomically, or left unchanged. */
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { stagingKeyOf } from '../../../src/tools/transfer/sinks/staging-key.ts';
import { startCacheNode } from '../../harness/cache-node.ts';
import { cachectl } from '../../harness/cachectl.ts';
import { redisServerIsMissing, startRedisServer } from '../../harness/redis-server.ts';
import { clientOf, collectionOf, COLLECTIONS, contentsOf, itemsOf, send } from './data.ts';
import { at, urlOf } from './run.ts';
import { suiteDirectory } from '../../harness/directories.ts';

const MIB = 1024 ** 2;
const DAY_MS = 86_400_000;

const directory = suiteDirectory();

describe.skipIf(redisServerIsMissing())('a target that runs out of memory', () => {
  // The smaller value is written with one RESTORE, and the larger one in chunks.
  test.each([800, 1300])('keeps its value of a key with %i new elements @all', async (count) => {
    const trying = COLLECTIONS.map(async (type) => {
      await using redis = await startRedisServer();
      await using node = await startCacheNode({ memoryBytes: 4 * MIB, policy: 'noeviction' });
      using source = clientOf(redis.port);
      using target = clientOf(node.port);
      await send(source, collectionOf(type, 'key', itemsOf(count)));
      await send(target, collectionOf(type, 'key', ['old']));
      await target.set('ballast', 'x'.repeat(3.375 * MIB));
      const before = await contentsOf(node.port);
      const args = ['import', urlOf(redis), '--yes'];
      const { exit, output } = await cachectl(args, at(node));
      expect([exit, output], type).toEqual([1, expect.stringContaining('is full')]);
      expect(await contentsOf(node.port), type).toEqual(before);

      await target.del('ballast');
      // A staging key left behind by a killed run.
      if (count === 1300) await target.rpush(stagingKeyOf(Buffer.from('key')), 'piece');
      expect(await cachectl(args, at(node)), type).toMatchObject({ exit: 0 });
      expect(await contentsOf(node.port), type).toEqual(await contentsOf(redis.port));
    });
    await Promise.all(trying);
  });
});

test('a large hash whose fields have all expired deletes the old value, and is not skipped @all', async () => {
  const yesterdayMs = Date.now() - DAY_MS;
  await using source = await startCacheNode({}, { wallUs: () => yesterdayMs * 1000 });
  await using target = await startCacheNode();
  using from = clientOf(source.port);
  using to = clientOf(target.port);
  const items = itemsOf(1300);
  await send(from, [
    ...collectionOf('hash', 'key', items),
    ['HPEXPIREAT', 'key', yesterdayMs + DAY_MS / 2, 'FIELDS', items.length, ...items.keys()],
  ]);
  await to.set('key', 'old');
  const path = join(directory, 'expired.rdb');
  expect(await cachectl(['export', path, '--format', 'redis-7.4'], at(source))).toMatchObject({
    exit: 0,
  });
  expect(await cachectl(['import', path, '--yes'], at(target))).toMatchObject({ exit: 0 });
  expect(await contentsOf(target.port)).toEqual({});
});
