/** With little headroom left, TTLs are set on all the named fields or on none, within the memory bound. */
import { expect, test } from 'vitest';
import { startCacheNode } from '../../../../test/harness/cache-node.ts';
import { elementsOf, WireClient, type Request } from '../../../../test/harness/wire-client.ts';

const MIB = 1024 ** 2;
const QUOTA_BYTES = 8 * MIB;
const TIME = '3900000000';

const times = <Item>(length: number, item: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => item(at));
const inPieces = (fields: string[], length: number): string[][] =>
  times(Math.ceil(fields.length / length), (at) => fields.slice(at * length, (at + 1) * length));
const named = (fields: string[]): string[] => ['FIELDS', `${fields.length}`, ...fields];
const expiry = (fields: string[], key = 'h', time = TIME): Request => {
  return ['HEXPIREAT', key, time, ...named(fields)];
};

const WAYS: Record<string, (fields: string[]) => Request[]> = {
  alone: (fields) => [expiry(fields)],
  'by HGETEX': (fields) => [['HGETEX', 'h', 'EXAT', TIME, ...named(fields)]],
  'in a transaction': (fields) => [['MULTI'], expiry(fields), ['EXEC']],
  'after a rename in a transaction': (fields) => [
    ['MULTI'],
    ['RENAME', 'h', 'renamed'],
    ...inPieces(fields, Math.ceil(fields.length / 25)).map((piece) => expiry(piece, 'renamed')),
    ['RENAME', 'renamed', 'h'],
    ['EXEC'],
  ],
  'in many commands of a transaction': (fields) => [
    ['MULTI'],
    ...inPieces(fields, Math.ceil(fields.length / 25)).map((piece) => expiry(piece)),
    ['EXEC'],
  ],
};

const HASHES = [
  { kind: 'renewed TTLs', count: 30_000, length: 1, hasTtls: true },
  // These values fill their parts, so that a TTL moves each to the next size.
  { kind: 'first TTLs of large values', count: 700, length: 8148, hasTtls: false },
];

const cases = HASHES.flatMap((hash) => Object.keys(WAYS).map((way) => ({ ...hash, way })));

test.each(cases)('$kind, set $way', async ({ count, length, hasTtls, way }) => {
  await using running = await startCacheNode({ memoryBytes: 64 * MIB, policy: 'noeviction' });
  await using client = await WireClient.to(running.port);
  const { account } = running.node.defaultDomain;
  account.bytesMax = QUOTA_BYTES;
  const ask = async (request: Request) => (await client.exchange([request]))[0];
  const isRefused = async (request: Request) => String(await ask(request)).startsWith('-OOM');
  const names = (total: number) => times(total, (at) => `f${1000 + at}`);
  const value = 'v'.repeat(length);
  for (const [at, piece] of inPieces(names(count), 50).entries()) {
    await ask(['HSET', 'h', ...piece.flatMap((name) => [name, value])]);
    if (hasTtls) await ask(expiry(piece, 'h', `${4e9 + at}`));
  }
  const others = inPieces(names(60_000), 200);
  for (const piece of others) await ask(['HSET', 'other', ...piece.flatMap((it) => [it, 'v'])]);
  let filled = 0;
  while (!(await isRefused(['SET', `k${filled}`, 'x'.repeat(20_000)]))) filled++;
  for (const piece of others) if (await isRefused(expiry(piece, 'other'))) break;
  expect(account.ownBytes).toBeGreaterThan(QUOTA_BYTES + 0.9 * MIB);

  // In this order the index of expiry times grows the most.
  const fields = elementsOf(await ask(['HKEYS', 'h'])).map((it) => String(it).split('\r\n')[1]);
  let changed = 0;
  for (let freed = 1; changed === 0 && freed < filled; freed = Math.ceil(freed * 1.3)) {
    await ask(['DEL', ...times(freed, (at) => `k${at}`)]);
    const reply = String((await client.exchange(WAYS[way](fields))).at(-1));
    changed = String(await ask(['HEXPIRETIME', 'h', ...named(fields)])).split(TIME).length - 1;
    expect(changed).toBe(reply.includes('OOM') ? 0 : count);
    expect(account.ownBytes).toBeLessThanOrEqual(QUOTA_BYTES + MIB);
  }
  expect(changed).toBe(count);
});

test.each(['noeviction', 'lru'] as const)('%s: a hash is rebuilt with TTLs', async (policy) => {
  await using running = await startCacheNode({ memoryBytes: QUOTA_BYTES, policy });
  await using client = await WireClient.to(running.port);
  const writes = times(10_000, (at) => [['HSET', 'h', `${at}`, 'v'], expiry([`${at}`])]).flat();
  await client.exchange(writes);
  const replies = await client.exchange([['MULTI'], ['DEL', 'h'], ...writes, ['EXEC']]);
  expect(String(replies.at(-1)).slice(0, 50)).toMatch(/^\*20001\r/);
});

test('a condition that no field meets needs no room', async () => {
  await using running = await startCacheNode({ memoryBytes: 64 * MIB, policy: 'noeviction' });
  await using client = await WireClient.to(running.port);
  const fields = times(50_000, String);
  await client.exchange([['HSET', 'h', ...fields.flatMap((it) => [it, 'v'])], expiry(fields)]);
  const { account } = running.node.defaultDomain;
  account.bytesMax = account.ownBytes;
  for (const condition of ['NX', 'GT']) {
    const request = ['HEXPIREAT', 'h', '3000000000', condition, ...named(fields)];
    expect(String((await client.exchange([request]))[0]).slice(0, 50)).toMatch(/^\*50000\r\n:0/);
  }
});

test.each([
  'HEXPIRE h 0',
  'HPEXPIREAT h 1',
  'HGETEX h',
  'HGETEX h PERSIST',
  'HGETEX h PX 0',
  'HGETEX h EXAT 1',
])('%s needs no room in a transaction', async (words) => {
  await using running = await startCacheNode({ memoryBytes: 64 * MIB, policy: 'noeviction' });
  await using client = await WireClient.to(running.port);
  const fields = times(50_000, String);
  await client.exchange([['HSET', 'h', ...fields.flatMap((it) => [it, 'v'])]]);
  const { account } = running.node.defaultDomain;
  account.bytesMax = account.ownBytes;
  const request = [...words.split(' '), ...named(fields)];
  const replies = await client.exchange([['MULTI'], request, ['EXEC']]);
  expect(String(replies.at(-1)).slice(0, 50)).toMatch(/^\*1\r\n\*50000\r/);
});
