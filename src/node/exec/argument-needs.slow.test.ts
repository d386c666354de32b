/** A batch that its namespace can evict for is reserved without following its keys' sizes. */
import { afterEach, expect, test, vi } from 'vitest';
import { startCacheNode } from '../../../test/harness/cache-node.ts';
import { WireClient, type Request } from '../../../test/harness/wire-client.ts';
import { MemoryClaim } from '../../engine/index.ts';
import { KeySizes } from './key-sizes.ts';
import { TimeBudget } from './time-budget.ts';

const MEMORY_BYTES = 32 * 1024 ** 2;
const VALUE = 'v'.repeat(1000);

const times = <Item>(length: number, item: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => item(at));
const batchOf = (pattern: string, count: number): Request[] =>
  times(count, (at) => pattern.replaceAll('#', `new${at}`).replaceAll('$', VALUE).split('|'))
    .flat()
    .map((request) => request.split(' '));

/** The oldest keys of this full node are `old0`, `old1` and so on. */
async function startFull() {
  const running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy: 'lru' });
  const client = await WireClient.to(running.port);
  const { defaultDomain: domain } = running.node;
  for (let at = 0; domain.evicted === 0; at += 100)
    await client.exchange(times(100, (next) => ['SET', `old${at + next}`, VALUE]));
  // Housekeeping would otherwise evict for the grown tables at some point of the test.
  while (running.node.engine.maintain(MEMORY_BYTES) === 'more');
  return {
    domain,
    engine: running.node.engine,
    exec: async (requests: Request[]) =>
      String((await client.exchange([['MULTI'], ...requests, ['EXEC']])).at(-1)),
    async [Symbol.asyncDispose]() {
      await client[Symbol.asyncDispose]();
      await running[Symbol.asyncDispose]();
    },
  };
}

afterEach(() => void vi.restoreAllMocks());

test.each([
  ['SET # $|EXPIRE # 99', 1400],
  ['MSET # $ #! $|PUBLISH changes #', 700],
  ['SET # $|SADD tag #', 1400],
  ['DEL #|HSET # a $ b $ c $ d $', 350],
])('%s keeps the oldest keys if it names them last', async (pattern, count) => {
  await using full = await startFull();
  const { evicted } = full.domain;
  const estimate = vi.spyOn(KeySizes.prototype, 'use');
  const oldest = times(100, (at) => `old${evicted + at}`);
  const reply = await full.exec([...batchOf(pattern, count), ['EXISTS', ...oldest]]);
  expect(reply).not.toMatch(/^-/m);
  expect(reply.slice(-6)).toBe(':100\r\n');
  expect(full.domain.evicted - evicted).toBeGreaterThan(500);
  expect(estimate.mock.calls.length).toBe(0);
});

test.each(['SELECT 1', 'SWAPDB 0 1', 'MOVE missing 1'])(
  'a batch with %s has its keys pinned by the estimate',
  async (request) => {
    await using full = await startFull();
    const estimate = vi.spyOn(KeySizes.prototype, 'use');
    expect(await full.exec([request.split(' '), ...batchOf('SET # $', 500)])).not.toMatch(/^-/m);
    expect(estimate.mock.calls.length).toBeGreaterThanOrEqual(500);
  },
);

test.each(['DEL $key', 'SET $key 1', 'EXPIRE $key 0'])(
  'a batch evicts nothing ahead for what its %s frees',
  async (removal) => {
    await using full = await startFull();
    const { evicted } = full.domain;
    const removals = times(1200, (at) => removal.replace('$key', `old${5000 + at}`).split(' '));
    expect(await full.exec([...removals, ...batchOf('SET # $', 1000)])).not.toMatch(/^-/m);
    expect(full.domain.evicted - evicted).toBeLessThan(20);
  },
);

test('a suspended batch that overwrites keeps no memory from others', async () => {
  await using full = await startFull();
  const held: number[] = [];
  const { setSuspended } = MemoryClaim.prototype;
  vi.spyOn(TimeBudget.prototype, 'isSliceOver', 'get').mockReturnValue(true);
  vi.spyOn(MemoryClaim.prototype, 'setSuspended').mockImplementation(function (
    this: MemoryClaim,
    ...args
  ) {
    setSuspended.apply(this, args);
    held.push(full.engine.allocator.capacity.reservedBytes);
  });
  await full.exec(times(1400, (at) => ['SET', `old${5000 + at}`, VALUE]));
  expect([held.length > 100, Math.max(...held)]).toEqual([true, 0]);
});
