/** A request that fits is not refused, and one that does not fit stays within the memory bound. */
import { setTimeout } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { startCacheNode } from '../../../test/harness/cache-node.ts';
import { WireClient, type Request } from '../../../test/harness/wire-client.ts';

const MEMORY_BYTES = 16 * 1024 ** 2;
const VALUE = 'v'.repeat(1000);

const times = <Item>(length: number, item: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => item(at));
/** Requests that add about this many kilobytes. */
const hset = (kb: number) => ['HSET', 'h', ...times(kb, (at) => [`${at}`, VALUE]).flat()];
const sadd = (kb: number) => ['SADD', 's', ...times(kb, (at) => `${at}${VALUE}`)];
const zadd = (kb: number) => ['ZADD', 'z', ...times(kb, (at) => ['1', `${at}${VALUE}`]).flat()];
const rpush = (key: string, kb: number) => ['RPUSH', key, ...times(kb, () => VALUE)];
const multi = (...requests: Request[]): Request[] => [['MULTI'], ...requests, ['EXEC']];
const script = (text: string): Request[] => [['EVAL', text, '0']];

async function replyOf(policy: 'lru' | 'volatile-lru', setUp: Request[], requests: Request[]) {
  await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy });
  await using client = await WireClient.to(running.port);
  for (const request of setUp) expect(String(await client.ask(...request))).toMatch(/^:/);
  const reply = String((await client.exchange(requests)).at(-1));
  expect(running.node.defaultDomain.account.bytes).toBeLessThan(MEMORY_BYTES * (9 / 8));
  return reply;
}

test.each<[string, () => Request[], () => Request[]]>([
  ['rewrites a hash', () => [hset(8500)], () => [hset(8500)]],
  ['rewrites a set', () => [sadd(8500)], () => [sadd(8500)]],
  ['rewrites a sorted set', () => [zadd(8000)], () => [zadd(8000)]],
  ['deletes and rewrites a hash', () => [hset(8500)], () => multi(['DEL', 'h'], hset(8500))],
  [
    'rewrites a hash field by field',
    () => [hset(8500)],
    () => multi(...times(8500, (at) => ['HSET', 'h', `${at}`, VALUE])),
  ],
  [
    'deletes a list, and copies another to its key',
    () => [rpush('a', 5800), rpush('b', 5800)],
    () => script("redis.call('DEL', 'b') return redis.call('COPY', 'a', 'b')"),
  ],
  [
    'reuses a temporary key',
    () => [zadd(2000)],
    () =>
      multi(...times(20, (at) => (at % 2 === 0 ? ['ZUNIONSTORE', 't', '1', 'z'] : ['DEL', 't']))),
  ],
  ['moves a set', () => [sadd(9000)], () => script("return redis.call('MOVE', 's', 1)")],
])('a request that %s needs only the memory that it adds', async (_, setUp, requests) => {
  expect(await replyOf('lru', setUp(), requests())).not.toContain('OOM');
});

test.each<[string, Request[]]>([
  ['alone', [['MOVE', 'large', '1']]],
  ['in a transaction', multi(['MOVE', 'large', '1'])],
  ['in a script', script("return redis.call('MOVE', 'large', 1)")],
])('moving a large string %s evicts nothing', async (_, requests) => {
  await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy: 'lru' });
  await using client = await WireClient.to(running.port);
  const value = 'abc'.repeat(2_000_000);
  await client.ask('SET', 'large', value, 'EX', '1000');
  await client.exchange(times(7000, (at) => ['SET', `${at}`, VALUE]));
  await client.exchange(requests);
  expect(String(await client.ask('DBSIZE'))).toBe(':7000\r\n');
  await client.ask('SELECT', '1');
  expect(String(await client.ask('TTL', 'large'))).toMatch(/^:(1000|9\d\d)\r/);
  expect(String(await client.ask('GET', 'large')) === `$6000000\r\n${value}\r\n`).toBe(true);
});

test.each([
  ["'RENAME', 'a', 'b'", 0, 'b'],
  ["'MOVE', 'a', 1", 1, 'a'],
  ["'COPY', 'a', 'a', 'DB', 1", 0, 'a'],
  ["'COPY', 'a', 'a', 'DB', 1", 1, 'a'],
])('after %s, a script does not evict the key in database %i', async (words, database, key) => {
  await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy: 'volatile-ttl' });
  await using client = await WireClient.to(running.port);
  const text = `redis.call(${words})
    for i = 1, 3000 do redis.call('SET', 'new' .. i, ARGV[1], 'EX', 9999) end
    redis.call('SELECT', ${database})
    return redis.call('EXISTS', '${key}')`;
  const values = [['SET', 'a', VALUE], ['SET', 'a', VALUE.repeat(1500)], rpush('a', 1500)];
  for (const value of values) {
    await client.ask('FLUSHALL');
    await client.exchange(times(16_000, (at) => ['SET', `${at}`, VALUE, 'EX', '9999']));
    // Tables that have grown can leave a full node over its limit. Housekeeping would then evict the key.
    const removal = ['DEL', ...times(500, (at) => `${15_999 - at}`)];
    await client.exchange([value, removal, ['EXPIRE', 'a', '100']]);
    const evictedBefore = running.node.defaultDomain.evicted;
    expect(String(await client.ask('EVAL', text, '0', VALUE))).toBe(':1\r\n');
    expect(running.node.defaultDomain.evicted).toBeGreaterThan(evictedBefore);
  }
});

test.each([
  ['HEXPIREAT', '9999999999'],
  ['HPEXPIREAT', '9999999999999'],
  ['HGETEX', 'EXAT', '9999999999'],
])('%s reserves no memory for fields that already have their TTL', async (name, ...words) => {
  await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy: 'lru' });
  await using client = await WireClient.to(running.port);
  // Unlike a quota, the node's own limit moves as its index grows.
  running.node.defaultDomain.account.bytesMax = MEMORY_BYTES / 4;
  const keyCount = async () => Number(String(await client.ask('DBSIZE')).slice(1));
  const fields = times(20_000, (at) => `${at}`);
  const expiry = (count: number) => {
    return [name, 'h', ...words, 'FIELDS', `${count}`, ...fields.slice(0, count)];
  };
  await client.exchange(times(5000, (at) => ['SET', `${at}`, VALUE]));
  await client.exchange([['HSET', 'h', ...fields.flatMap((it) => [it, 'v'])], expiry(20_000)]);
  for (const count of [500, 4000, 5000, 20_000]) {
    await client.exchange(times(1000, (at) => ['SET', `${count}:${at}`, VALUE]));
    const before = await keyCount();
    expect(String(await client.ask(...expiry(count)))).toMatch(new RegExp(`^\\*${count}\r`));
    // Any write to a collection reserves room for a page split.
    expect(before - (await keyCount())).toBeLessThan(10);
  }
  expect(String(await client.ask('HLEN', 'h'))).toBe(':20000\r\n');
});

const SOURCES: Record<string, Request> = {
  list: rpush('a', 2000),
  set: sadd(2000).with(1, 'a'),
  string: ['SETRANGE', 'a', '2000000', 'x'],
};
const expiring = (key: string): string => `redis.call('EXPIRE', ${key}, 999)`;

test.each(
  (['lru', 'volatile-lru'] as const).flatMap((policy) =>
    [
      ['list', "'COPY', 'a', key"],
      ['list', "'SORT', 'a', 'BY', 'nosort', 'STORE', key"],
      ['set', "'SUNIONSTORE', key, 'a'"],
      ['string', "'COPY', 'a', key"],
      ['string', "'BITOP', 'NOT', key, 'a'"],
    ].map(([source, words]) => [policy, words, source] as const),
  ),
)(
  'under %s, %s of a %s in a script fills the memory, and no more',
  async (policy, words, source) => {
    const fillers = times(50, (at) => [
      ['SETRANGE', `f${at}`, '100000', 'x'],
      ['EXPIRE', `f${at}`, '999'],
    ]);
    for (const then of [expiring('key'), `if i % 2 == 0 then ${expiring('key')} end`, '']) {
      const text = `for i = 1, 40 do
        local key = 'c' .. i
        if type(redis.pcall(${words})) == 'table' then return i end
        ${then}
      end`;
      const reply = await replyOf(policy, [...fillers.flat(), SOURCES[source]], script(text));
      expect(reply, then).toMatch(/^:[789]\r/);
    }
  },
);

test.each([
  ['list', 'COPY a #'],
  ['list', 'SORT a BY nosort STORE #'],
  ['set', 'SUNIONSTORE # a'],
  ['set', 'ZUNIONSTORE # 1 a'],
  ['string', 'BITOP NOT # a'],
  ['string', 'SETRANGE # 2000000 x'],
])('with a %s, %s keeps its reservation when the memory is lowered', async (source, words) => {
  await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy: 'lru' });
  await using client = await WireClient.to(running.port);
  await client.exchange([
    ...times(160, (at) => ['SETRANGE', `${at}`, '100000', 'x']),
    SOURCES[source],
  ]);
  const stores = times(5, (at) => words.replace('#', `new${at}`).split(' '));
  const requests = stores.toSpliced(1, 0, ['CONFIG', 'SET', 'maxmemory', '8mb']);
  expect(String((await client.exchange(multi(...requests))).at(-1))).toMatch(/^\*6\r[^-]+$/);
  expect(running.node.engine.memoryBytes).toBe(MEMORY_BYTES / 2);
});

test.each(['lru', 'volatile-lru'] as const)(
  'under %s, a script that has flushed fills the memory, and no more',
  async (policy) => {
    const fillers = times(150, (at) => [
      ['SETRANGE', `f${at}`, '100000', 'x'],
      ['EXPIRE', `f${at}`, '999'],
    ]);
    const text = `redis.call('FLUSHDB')
      for i = 1, 2000 do redis.call('RPUSH', 'a', string.rep('v', 1000)) end
      ${expiring("'a'")}
      for i = 1, 40 do
        if type(redis.pcall('COPY', 'a', 'c' .. i)) == 'table' then return i end
      end`;
    expect(await replyOf(policy, fillers.flat(), script(text))).toMatch(/^:[789]\r/);
  },
);

test("a script's first write leaves half of the headroom to the others", async () => {
  await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy: 'noeviction' });
  await using client = await WireClient.to(running.port);
  await client.exchange([sadd(3000), ...times(200, (at) => ['SETRANGE', `${at}`, '100000', 'x'])]);
  const text = `redis.call('SUNIONSTORE', 'new', 's')
    for i = 1, 70 do redis.call('SETRANGE', 'new' .. i, 10000, 'x') end`;
  for (let at = 0; String(await client.ask('EXISTS', 'new')) === ':0\r\n'; at++) {
    await client.ask('DEL', `${at}`);
    await client.ask('EVAL', text, '0');
  }
  expect(String(await client.ask('EXISTS', 'new70'))).toBe(':1\r\n');
});

test("a transaction's estimate does not cover the results of its scripts", async () => {
  await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy: 'noeviction' });
  await using client = await WireClient.to(running.port);
  await client.exchange([
    ...times(40, (part) => ['SADD', 's', ...times(5000, (at) => `m${part * 5000 + at}`)]),
    ['SETRANGE', 'new', '4000000', 'x'],
    rpush('small', 600),
    ...times(200, (at) => ['SETRANGE', `${at}`, '100000', 'x']),
    ['DEL', '0', '1'],
  ]);
  const [store] = script("return redis.call('ZUNIONSTORE', 'new', 1, 's')");
  const replies = await client.exchange(multi(store, ['COPY', 'small', 'copy']));
  expect(String(replies.at(-1))).toMatch(/^\*2\r\n-OOM.*\r\n:1\r\n$/);
});

test('a string that cannot grow that much evicts nothing', async () => {
  await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy: 'lru' });
  await using client = await WireClient.to(running.port);
  const outcomes = new Set<boolean>();
  for (let length = 14e6; length < 19e6; length += 250_000) {
    await client.ask('FLUSHALL');
    await client.exchange(times(100, (at) => ['SETRANGE', `${at}`, '100000', 'x']));
    await client.ask('SETRANGE', 'long', '3000000', 'x');
    const isRefused = String(await client.ask('SETRANGE', 'long', `${length}`, 'x'))[0] === '-';
    if (isRefused) expect(String(await client.ask('DBSIZE'))).toBe(':101\r\n');
    outcomes.add(isRefused);
  }
  expect(outcomes.size).toBe(2);
});

test.each(['evicted', 'expired'])(
  'keys that are %s for a transaction do not extend its reservation',
  async (fate) => {
    await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy: 'lru' });
    await using client = await WireClient.to(running.port);
    await client.exchange(times(15_000, (at) => ['SET', `${at}`, VALUE, 'PX', '600000']));
    await client.exchange([rpush('a', 100), ['RPUSH', 'ids', ...times(100, () => 'x')]]);
    // The pause postpones active expiry, so that the transaction finds the records.
    running.node.engine.sweep.isPaused = true;
    if (fate === 'expired')
      await client.exchange(times(15_000, (at) => ['PEXPIRE', `${at}`, '50']));
    await setTimeout(60);
    // The estimate includes the copies, and not the value that `SORT` finds.
    const requests = [
      ['SET', 'value:x', VALUE],
      ...times(110, (at) => ['COPY', 'a', `copy${at}`]),
      ...times(200, (at) => ['SORT', 'ids', 'BY', 'nosort', 'GET', 'value:*', 'STORE', `s${at}`]),
    ];
    const reply = String((await client.exchange(multi(...requests))).at(-1));
    const storedBytes = (reply.match(/^:/gm)?.length ?? 0) * 100 * VALUE.length;
    expect(storedBytes).toBeGreaterThan(MEMORY_BYTES * (7 / 8));
    expect(storedBytes).toBeLessThan(MEMORY_BYTES * (9 / 8));
  },
);

test('removing most members of a sorted set does not copy the large ones that stay', async () => {
  await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES });
  await using client = await WireClient.to(running.port);
  const large = times(100, (at) => ['ZADD', 'z', '1', `${at}`.padEnd(100_000)]);
  await client.exchange([...large, ['ZADD', 'z', ...times(2000, (at) => ['0', `${at}`]).flat()]]);
  const { arena } = running.node.engine;
  const before = arena.bytesReserved;
  expect(String(await client.ask('ZREMRANGEBYSCORE', 'z', '0', '0'))).toBe(':2000\r\n');
  expect(arena.bytesReserved).toBeLessThan(before + 2 * 1024 ** 2);
});

test('the source of a copy does not count as evictable', async () => {
  const setUp = [rpush('a', 11_000), ['EXPIRE', 'a', '1000']];
  expect(await replyOf('volatile-lru', setUp, [['COPY', 'a', 'b']])).toMatch(/^-OOM/);
});

test('a suspended transaction keeps its subscribers and scripts, and a stop runs no waiting write', async () => {
  const running = await startCacheNode();
  const { node, port } = running;
  const [writer, subscriber, flusher, waiter] = await Promise.all(
    times(4, async () => WireClient.to(port)),
  );
  await subscriber.ask('SUBSCRIBE', 'news');
  const sha = String(await writer.ask('SCRIPT', 'LOAD', 'return 7')).split('\r\n')[1];
  const [spin] = script('for _ = 1, 2e7 do end return 1');
  const replies = writer.exchange(multi(['PUBLISH', 'news', 'one'], spin, ['EVALSHA', sha, '0']));
  await expect.poll(() => node.suspensions.isUsed, { interval: 1 }).toBe(true);
  const [first] = await Promise.all([
    subscriber.ask('UNSUBSCRIBE'),
    flusher.ask('SCRIPT', 'FLUSH'),
  ]);
  expect(String(first)).toContain('message');
  expect(String((await replies).at(-1))).toBe('*3\r\n:1\r\n:1\r\n:7\r\n');

  const spinning = writer.ask(...spin);
  await expect.poll(() => node.suspensions.isUsed, { interval: 1 }).toBe(true);
  const reply = waiter.ask('INCR', 'count');
  await flusher.ask('PING');
  await running[Symbol.asyncDispose]();
  await spinning;
  expect(node.defaultDomain.items).toBe(String(await reply) === ':1\r\n' ? 1 : 0);
});

test.each([
  ['PUBSUB NUMSUB news', 'SUBSCRIBE news'],
  ['PUBSUB CHANNELS', 'SUBSCRIBE news'],
  ['PUBSUB NUMPAT', 'PSUBSCRIBE n*'],
  ['SCRIPT EXISTS 63143b6f8007b98c53ca2149822777b3566f9241', 'SCRIPT LOAD return'],
  ['EVALSHA 63143b6f8007b98c53ca2149822777b3566f9241 0', 'SCRIPT LOAD return'],
])('%s sees one moment in a suspended transaction, beside %s', async (question, change) => {
  await using running = await startCacheNode();
  await using asker = await WireClient.to(running.port);
  await using other = await WireClient.to(running.port);
  const [asked, [spin]] = [question.split(' '), script('for _ = 1, 1e7 do end return 1')];
  const before = String(await asker.ask(...asked));
  const replies = asker.exchange(multi(asked, spin, asked));
  await expect.poll(() => running.node.suspensions.isUsed, { interval: 1 }).toBe(true);
  await other.ask(...change.split(' '));
  expect(String((await replies).at(-1))).toBe(`*3\r\n${before}:1\r\n${before}`);
  expect(String(await asker.ask(...asked))).not.toBe(before);
});

test.each([
  ['SCRIPT LOAD return', 1],
  ['EVAL return 0', 1],
  ['PING', 0],
])(
  'after %s, a suspended transaction sees %i of a script that another client has loaded',
  async (own, count) => {
    await using running = await startCacheNode();
    await using asker = await WireClient.to(running.port);
    await using other = await WireClient.to(running.port);
    const [spin] = script('for _ = 1, 1e7 do end return 1');
    const exists = ['SCRIPT', 'EXISTS', '63143b6f8007b98c53ca2149822777b3566f9241'];
    const replies = asker.exchange(multi(spin, own.split(' '), exists));
    await expect.poll(() => running.node.suspensions.isUsed, { interval: 1 }).toBe(true);
    await other.ask('SCRIPT', 'LOAD', 'return');
    expect(running.node.suspensions.isUsed).toBe(true);
    expect(String((await replies).at(-1)).endsWith(`*1\r\n:${count}\r\n`)).toBe(true);
  },
);

test("a suspended transaction's SCRIPT FLUSH leaves a script that was loaded meanwhile", async () => {
  await using running = await startCacheNode();
  await using flusher = await WireClient.to(running.port);
  await using other = await WireClient.to(running.port);
  const load = async (text: string) =>
    String(await other.ask('SCRIPT', 'LOAD', text)).split('\r\n')[1];
  const earlier = await load('return 1');
  const [spin] = script('for _ = 1, 1e7 do end return 1');
  const replies = flusher.exchange(multi(spin, ['SCRIPT', 'FLUSH']));
  await expect.poll(() => running.node.suspensions.isUsed, { interval: 1 }).toBe(true);
  const later = await load('return 2');
  await replies;
  expect(String(await other.ask('SCRIPT', 'EXISTS', earlier, later))).toBe('*2\r\n:0\r\n:1\r\n');
});

test('a suspended transaction keeps its settings, and is logged like any other', async () => {
  await using running = await startCacheNode({ slowlogUs: 0 });
  await using writer = await WireClient.to(running.port);
  await using admin = await WireClient.to(running.port);
  await using monitor = await WireClient.to(running.port);
  await monitor.ask('MONITOR');
  const [spin] = script('for _ = 1, 1e7 do end return 1');
  const replies = writer.exchange(multi(spin, spin, ['SETRANGE', 'long', '2000000', 'x']));
  await expect.poll(() => running.node.suspensions.isUsed, { interval: 1 }).toBe(true);
  await admin.ask('CONFIG', 'SET', 'proto-max-bulk-len', '1mb');
  expect(String((await replies).at(-1))).toBe('*3\r\n:1\r\n:1\r\n:2000001\r\n');
  const logged = String(await admin.ask('SLOWLOG', 'GET')).match(/EVAL|SETRANGE/g);
  expect(logged).toEqual(['SETRANGE', 'EVAL', 'EVAL']);
  const lines = await monitor.exchange(times(5, () => ['PING']));
  const names = lines.map((line) => /"(\w+)"/.exec(String(line))?.[1]);
  expect(names).toEqual(['MULTI', 'EVAL', 'EVAL', 'SETRANGE', 'EXEC']);
});
