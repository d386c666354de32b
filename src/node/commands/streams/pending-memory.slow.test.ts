/** A request reserves what pending entries and field TTLs take, and no more. */
import { expect, test } from 'vitest';
import { startCacheNode } from '../../../../test/harness/cache-node.ts';
import { WireClient, type Request } from '../../../../test/harness/wire-client.ts';

const MEMORY_BYTES = 8 * 1024 ** 2;
const COUNT = 20_000;
const numbers = Array.from({ length: COUNT }, (_, at) => at + 1);
const ids = numbers.map((number) => `1-${number}`);
const words = (request: string): string[] => request.split(' ');
const each = (call: string): Request => [
  'EVAL',
  `for n = 1, ${COUNT} do redis.call(${call}) end`,
  '0',
];
const STREAM = [each("'XADD', 's', '1-' .. n, 'f', ''"), words('XGROUP CREATE s g 0')];
const READ = words('XREADGROUP GROUP g first STREAMS s >');
const HASH = each("'HSET', 'h', n, 'v'");
const FIELDS = ['FIELDS', `${COUNT}`, ...numbers.map(String)];

async function start(policy: 'lru' | 'volatile-lru' | 'noeviction', memoryBytes = MEMORY_BYTES) {
  const running = await startCacheNode({ memoryBytes, policy });
  const client = await WireClient.to(running.port);
  const domain = running.node.defaultDomain;
  return {
    client,
    domain,
    async fill(length = 10_000) {
      for (let at = 0, reply = ''; domain.evicted === 0 && !reply.startsWith('-OOM'); at++) {
        const set = ['SET', `f${at}`, 'f'.repeat(length)];
        reply = String((await client.exchange([words('TOUCH s h'), set])).at(-1));
      }
    },
    async [Symbol.asyncDispose]() {
      await client[Symbol.asyncDispose]();
      await running[Symbol.asyncDispose]();
    },
  };
}

test.each([120, 240, 300])('a consumer name of %i bytes keeps the bound', async (length) => {
  const name = 'n'.repeat(length);
  const read = READ.with(3, name);
  await using source = await start('noeviction', 8 * MEMORY_BYTES);
  const bulk = (await source.client.exchange([...STREAM, read, words('DUMP s')])).at(-1) as Buffer;
  const dump = bulk.subarray(bulk.indexOf('\n') + 1, -2);
  await using node = await start('noeviction');
  for (const requests of [
    [read],
    [['RESTORE', 's', '0', dump, 'REPLACE']],
    [['XCLAIM', 's', 'g', name, '0', ...ids, 'FORCE', 'JUSTID']],
    [READ, ['XAUTOCLAIM', 's', 'g', name, '0', '0', 'COUNT', `${COUNT}`, 'JUSTID']],
  ] as Request[][]) {
    await node.client.exchange([['FLUSHALL'], ...STREAM, ...requests]);
    expect(node.domain.bytes, String(requests.at(-1)?.[0])).toBeLessThan(MEMORY_BYTES * (17 / 16));
  }
});

test('a long claim does not evict its own stream', async () => {
  await using node = await start('volatile-lru');
  // It is large enough to pay for the claim, and the only possible victim.
  await node.client.exchange([...STREAM, ['XADD', 's', '2-1', 'f', 'v'.repeat(2_000_000)]]);
  await node.fill();
  await node.client.ask(...words('EXPIRE s 999'));
  const claim = [
    'XCLAIM',
    's',
    'g',
    'n'.repeat(100),
    '0',
    ...ids.slice(0, 4200),
    'FORCE',
    'JUSTID',
  ];
  expect(String(await node.client.ask(...claim))).toMatch(/^-OOM/);
  expect(String(await node.client.ask('EXISTS', 's'))).toBe(':1\r\n');
});

test.each<[string, Request[], Request]>([
  ['XCLAIM', STREAM, [...words('XCLAIM s g other 0'), ...ids, 'FORCE', 'JUSTID']],
  [
    'XAUTOCLAIM',
    [...STREAM, READ],
    ['XAUTOCLAIM', 's', 'g', 'n'.repeat(60), ...words(`0 0 COUNT ${COUNT}`)],
  ],
  ['HEXPIRE', [HASH], [...words('HEXPIRE h 99'), ...FIELDS]],
])('a transaction with a long %s is refused or applied whole', async (_, setUp, request) => {
  await using node = await start('noeviction');
  await node.client.exchange(setUp);
  await node.fill();
  for (let freed = 0, reply = '-EXECABORT'; reply.startsWith('-EXECABORT'); freed += 20) {
    await node.client.ask('DEL', ...numbers.slice(freed, freed + 20).map((at) => `f${at}`));
    const replies = await node.client.exchange([
      ['MULTI'],
      words('SET first 1'),
      request,
      ['EXEC'],
    ]);
    reply = String(replies.at(-1));
    expect(reply).not.toContain('\n-OOM');
  }
});

const AUTO = words(`XAUTOCLAIM s g other 0 0 COUNT ${COUNT}`);

test.each<[string, Request[], Request]>([
  ['claims nothing', [...STREAM, READ], AUTO.with(4, '999999')],
  ['changes the consumer', [...STREAM, READ], AUTO],
  ['claims by id', [...STREAM, READ], [...words('XCLAIM s g other 0'), ...ids]],
  ['drops pending entries', [...STREAM, READ, words('XTRIM s MAXLEN 0')], AUTO],
  ['expires fields', [HASH], [...words('HEXPIRE h 0'), ...FIELDS]],
  ['gets and expires fields', [HASH], [...words('HGETEX h PXAT 1'), ...FIELDS]],
  [
    'renews fields',
    [HASH, [...words('HEXPIRE h 99'), ...FIELDS]],
    [...words('HEXPIRE h 999'), ...FIELDS],
  ],
  ['names a missing hash', [], [...words('HEXPIRE h 99'), ...FIELDS]],
])('a long request that %s needs no room', async (_, setUp, request) => {
  for (const policy of ['noeviction', 'lru'] as const) {
    await using node = await start(policy);
    await node.client.exchange(setUp);
    // Larger values waste the ends of segments, and any write may then evict to open one.
    await node.fill(4000);
    const { evicted } = node.domain;
    expect(await node.client.ask('EXISTS', 's', 'h')).toEqual(
      Buffer.from(`:${Math.min(1, setUp.length)}\r\n`),
    );
    expect(String(await node.client.ask(...request))).toMatch(/^\*/);
    expect((node.domain.evicted - evicted) * 4000, policy).toBeLessThan(120_000);
  }
});
