/** Writes that take the headroom of a full node do not make the cleaner move the same records again and again. */
import { expect, test } from 'vitest';
import { startCacheNode } from '../../../test/harness/cache-node.ts';
import { WireClient, type Request } from '../../../test/harness/wire-client.ts';

const MEMORY_BYTES = 16 * 1024 ** 2;
const WRITES = 2500;
/** Each segment that is opened may follow the cleaning of a few. */
const MOVES_A_WRITE_MAX = 16;
const VALUE = 'v'.repeat(300);

const times = <Item>(length: number, item: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => item(at));

const COMMANDS = [
  ['SET'],
  ['HSET', 'field'],
  ['RPUSH'],
  ['SADD'],
  ['ZADD', '1'],
  ['XADD', '*', 'f'],
];
const CALL = 'redis.call(ARGV[1], KEY, unpack(ARGV, 2))';
const WAYS: Record<string, (words: string[]) => Request[]> = {
  'a script': (words) => [
    ['EVAL', `for i = 1, ${WRITES} do ${CALL.replace('KEY', "'k' .. i")} end`, '0', ...words],
  ],
  'a transaction of scripts': (words) => [
    ['MULTI'],
    ...times(WRITES, (at) => ['EVAL', CALL.replace('KEY', 'KEYS[1]'), '1', `k${at}`, ...words]),
    ['EXEC'],
  ],
};

test.each(
  (['lru', 'tinylfu', 'volatile-lru'] as const).flatMap((policy) =>
    Object.keys(WAYS).map((way) => [way, policy] as const),
  ),
)('%s moves few records under %s', async (way, policy) => {
  await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy });
  await using client = await WireClient.to(running.port);
  const { engine } = running.node;
  for (const words of COMMANDS) {
    await client.ask('FLUSHALL');
    await client.exchange(times(17_000, (at) => ['SET', `${at}`, 'f'.repeat(1000), 'EX', '999']));
    const before = engine.relocations;
    const reply = (await client.exchange(WAYS[way]([...words, VALUE]))).at(-1);
    expect(String(reply)).not.toMatch(/^-/m);
    expect.soft((engine.relocations - before) / WRITES, words[0]).toBeLessThan(MOVES_A_WRITE_MAX);
  }
});
