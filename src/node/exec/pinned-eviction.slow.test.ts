/** A transaction or script on a full node evicts as well as its commands would one by one. */
import { expect, test, vi } from 'vitest';
import { startCacheNode } from '../../../test/harness/cache-node.ts';
import { WireClient, type Request } from '../../../test/harness/wire-client.ts';
import { POLICY_NAMES, type PolicyName } from '../../engine/index.ts';
import { sequence } from '../../engine/test-support.ts';

const MIB = 1024 ** 2;
const VALUE = 'v'.repeat(500);
const VOLATILE = POLICY_NAMES.filter((name) => name.startsWith('volatile'));

const times = <Item>(length: number, item: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => item(at));
const set = (key: string, seconds?: number): string[] => [
  ...['SET', key, VALUE],
  ...(seconds === undefined ? [] : ['EX', `${seconds}`]),
];

const SETS =
  "for at, key in ipairs(KEYS) do redis.call('SET', key, ARGV[1], 'EX', ARGV[at + 1]) end";
/** Each sends requests of `set` with a TTL. */
const WAYS: Record<string, (sets: string[][]) => Request[]> = {
  'a transaction': (sets) => [['MULTI'], ...sets, ['EXEC']],
  'a script': (sets) => [
    ['EVAL', SETS, `${sets.length}`, ...sets.map((it) => it[1]), VALUE, ...sets.map((it) => it[4])],
  ],
};

async function start(policy: PolicyName, memoryBytes: number) {
  const running = await startCacheNode({ memoryBytes, policy });
  const client = await WireClient.to(running.port);
  const { engine, defaultDomain: domain } = running.node;
  return {
    ...{ engine, domain, client },
    async fill(request: (at: number) => Request): Promise<void> {
      for (let at = 0; domain.evicted === 0; at += 100)
        await client.exchange(times(100, (next) => request(at + next)));
    },
    count: async (pattern: string) =>
      Number.parseInt(String(await client.ask('KEYS', pattern)).slice(1)),
    async [Symbol.asyncDispose]() {
      await client[Symbol.asyncDispose]();
      await running[Symbol.asyncDispose]();
    },
  };
}

/** The hit ratio of a skewed workload that stores the misses of each batch together. */
async function hitRatioOf(policy: PolicyName, way: (sets: string[][]) => Request[]) {
  await using node = await start(policy, 4 * MIB);
  const random = sequence(1);
  const [rounds, batch] = [300, 300];
  let misses = 0;
  for (let round = 0; round < rounds; round++) {
    const keys = times(batch, () => `${Math.floor(100_000 ** (random.uint32() / 2 ** 32))}`);
    const replies = await node.client.exchange(keys.map((key) => ['STRLEN', key]));
    const missing = keys.filter((_, at) => String(replies[at]) === ':0\r\n');
    await node.client.exchange(way(missing.map((key) => set(key, 9999))));
    if (round >= rounds / 2) misses += missing.length;
  }
  return 1 - misses / ((rounds / 2) * batch);
}

test.each(['tinylfu', 'lfu', 'lru'] as const)('%s keeps its hit ratio', async (policy) => {
  const plain = await hitRatioOf(policy, (sets) => sets);
  for (const [name, way] of Object.entries(WAYS))
    expect.soft(await hitRatioOf(policy, way), name).toBeGreaterThan(plain - 0.02);
});

test.each(Object.keys(WAYS))('%s that holds the nearest TTL evicts the next ones', async (way) => {
  await using node = await start('volatile-ttl', 16 * MIB);
  await node.fill((at) => (at % 4 === 0 ? set(`soon${at}`, 600) : set(`late${at}`, 86_400)));
  const before = await node.count('late*');
  await node.client.exchange(WAYS[way](times(5000, (at) => set(`new${at}`, 30 + (at % 3)))));
  expect(await node.count('late*')).toBe(before);
  expect(node.domain.evicted).toBeGreaterThan(4000);
});

test.each(VOLATILE)('%s finds the few keys with a TTL without a scan', async (policy) => {
  await using node = await start(policy, 32 * MIB);
  await node.fill((at) => set(`old${at}`, at % 20 === 0 ? 600 : undefined));
  const scan = vi.spyOn(node.domain.index, 'scan');
  // It needs the memory of all of them, and a part of the headroom.
  const text = `for i = 1, 7000 do redis.call('SET', 'new' .. i, ARGV[1], 'EX', 30) end
    return redis.call('DBSIZE')`;
  const permanent = node.domain.items - node.domain.volatileItems;
  expect(String(await node.client.ask('EVAL', text, '0', VALUE))).toBe(`:${permanent + 7000}\r\n`);
  expect(scan.mock.calls.length).toBe(0);
});

test('scripts in the headroom leave room for keys with a TTL', async () => {
  await using node = await start('volatile-lru', 32 * MIB);
  await node.fill((at) =>
    set(`old${at}`, at % 100 === 0 ? 600 : undefined).with(2, VALUE.slice(400)),
  );
  for (let round = 0; round < 30; round++) {
    const text = `for i = 1, 5000 do redis.call('SET', '${round}:' .. i, ARGV[1], 'EX', 600) end`;
    expect(String(await node.client.ask('EVAL', text, '0', VALUE))).toBe('$-1\r\n');
    for (let turn = 0; turn < 100; turn++) node.engine.maintain(MIB);
  }
  expect(String(await node.client.ask(...set('last', 600)))).toBe('+OK\r\n');
});

const LARGE = 'v'.repeat(250_000);
const OLD = times(56, (at) => `old${at}`);
const ADDS = "for at, value in ipairs(ARGV) do redis.call('SET', 'new' .. at, value) end";
const usingAll = (command: string): string[] => [
  ...['EVAL', `for at = 0, 55 do redis.call('${command}', 'old' .. at) end ${ADDS}`, '0'],
  ...times(50, () => LARGE),
];
/** Each uses all keys with the command, and then adds almost as much. */
const USES: Record<string, (command: string) => Request[]> = {
  'a transaction': (command) => [
    ['MULTI'],
    ...OLD.map((key) => [command, key]),
    ...times(50, (at) => ['SET', `new${at}`, LARGE]),
    ['EXEC'],
  ],
  'a script': (command) => [usingAll(command)],
  'a script in a transaction': (command) => [['MULTI'], usingAll(command), ['EXEC']],
};

test.each(POLICY_NAMES)(
  '%s: no request uses the keys that it counts on evicting',
  async (policy) => {
    await using node = await start(policy, 16 * MIB);
    const { arena } = node.engine;
    const open = arena.openSegment.bind(arena);
    let peakBytes = 0;
    vi.spyOn(arena, 'openSegment').mockImplementation((...request) => {
      peakBytes = Math.max(peakBytes, arena.bytesLive);
      return open(...request);
    });
    for (const [name, use] of Object.entries(USES)) {
      for (const command of ['PERSIST', 'STRLEN']) {
        await node.client.ask('FLUSHALL', 'SYNC');
        await node.client.exchange(OLD.map((key) => ['SET', key, LARGE, 'EX', '600']));
        peakBytes = 0;
        const reply = String((await node.client.exchange(use(command))).at(-1));
        expect.soft(peakBytes, `${name}, ${command}`).toBeLessThan(18 * MIB);
        expect(reply).toContain('OOM');
        if (name === 'a transaction') expect(node.domain.volatileItems).toBe(OLD.length);
      }
    }
  },
);

test.each(VOLATILE)('%s evicts for a large transaction before it begins', async (policy) => {
  await using node = await start(policy, 16 * MIB);
  await node.client.exchange(OLD.map((key) => ['SET', key, LARGE, 'EX', '600']));
  const sets = times(20, (at) => ['SET', `new${at}`, LARGE]);
  const replies = await node.client.exchange([
    ['MULTI'],
    ['DBSIZE'],
    ...sets,
    ['DBSIZE'],
    ['EXEC'],
  ]);
  const [before, after] = String(replies.at(-1)).match(/(?<=:)\d+/g) ?? [];
  expect(Number(before)).toBeLessThan(OLD.length);
  expect(Number(after) - Number(before)).toBe(sets.length);
});

test.each(VOLATILE)(
  '%s lends the headroom to a batch on the keys that can repay it',
  async (policy) => {
    await using node = await start(policy, 16 * MIB);
    const [lists, element] = [times(15, (at) => `list${at}`), 'v'.repeat(100_000)];
    await node.client.exchange(lists.map((key) => ['RPUSH', key, element, element]));
    for (let at = 0; node.engine.allocator.isFreeFor(node.domain, 200_000); at++)
      await node.client.ask('SET', `permanent${at}`, element);
    await node.client.exchange(lists.map((key) => ['EXPIRE', key, '600']));
    const batch = lists.flatMap((key) => [
      ['RPOP', key],
      ['RPUSH', key, element],
    ]);
    const reply = String((await node.client.exchange([['MULTI'], ...batch, ['EXEC']])).at(-1));
    expect(reply.slice(0, 5)).toBe('*30\r\n');
    expect(reply.includes('OOM')).toBe(false);
  },
);
