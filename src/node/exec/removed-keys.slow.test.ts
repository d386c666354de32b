/** A script has the same room, whether keys were removed before it or by it. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { startCacheNode } from '../../../test/harness/cache-node.ts';
import { WireClient, type Request } from '../../../test/harness/wire-client.ts';

const MEMORY_BYTES = 32 * 1024 ** 2;
const COUNT = 80;

const times = <Item>(length: number, item: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => item(at));
/** 8 MB in all. */
const strings = (prefix: string, hasTtl: boolean): Request[] =>
  times(COUNT, (at) => [
    'SET',
    `${prefix}${at}`,
    'v'.repeat(1e5),
    ...(hasTtl ? ['EX', '999'] : []),
  ]);
const each = (words: string): string => `for at = 0, ${COUNT - 1} do redis.call(${words}) end`;

/** Each removes the keys of database 1. */
const REMOVALS = {
  DEL: each("'DEL', 'old' .. at"),
  'an overwrite': each("'SET', 'old' .. at, 1"),
  FLUSHDB: "redis.call('FLUSHDB')",
  'a read and FLUSHDB': `${each("'STRLEN', 'old' .. at")} redis.call('FLUSHDB')`,
  'lazy expiry': each("'SET', 'old' .. at, 1, 'NX'"),
};

/** Copies a list that exceeds the headroom, until that fails. It pins another before the removal. */
const copiesAfter = (removal: string): string => `redis.call('LLEN', 'pinned')
  redis.call('SELECT', 1) ${removal} redis.call('SELECT', 0)
  for at = 1, 40 do
    if type(redis.pcall('COPY', 'list', 'copy' .. at)) == 'table' then return at end
  end`;

const CASES = (['lru', 'volatile-lru'] as const).flatMap((policy) =>
  (Object.keys(REMOVALS) as Array<keyof typeof REMOVALS>).flatMap((way) =>
    (way === 'lazy expiry' ? [true] : [true, false]).map((ttl) => [policy, way, ttl] as const),
  ),
);

test.each(CASES)('under %s, after %s (TTL: %s)', async (policy, way, hasTtl) => {
  async function copiesOf(isInside: boolean): Promise<number> {
    await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy });
    await using client = await WireClient.to(running.port);
    const { engine, defaultDomain, databases } = running.node;
    const list = (key: string, count: number) => [
      'RPUSH',
      key,
      ...times(count, () => 'v'.repeat(1e3)),
    ];
    await client.exchange([list('pinned', 6000), list('list', 5000), ...strings('other', true)]);
    await client.exchange([['SELECT', '1'], ...strings('old', hasTtl), ['SELECT', '0']]);
    if (way === 'lazy expiry') {
      const domain = databases.default.get(1) ?? assert.fail();
      engine.sweep.isPaused = true;
      for (const key of times(COUNT, (at) => Buffer.from(`old${at}`)))
        engine.setDeadline(domain, engine.find(domain, key, 0, key.length), 1);
    }
    if (!isInside) await client.ask('EVAL', `redis.call('SELECT', 1) ${REMOVALS[way]}`, '0');
    const reply = await client.ask('EVAL', copiesAfter(isInside ? REMOVALS[way] : ''), '0');
    expect(defaultDomain.account.bytes).toBeLessThan(MEMORY_BYTES * (9 / 8));
    return Number(String(reply).slice(1));
  }
  expect([await copiesOf(false), await copiesOf(true)]).toEqual([5, 5]);
});
