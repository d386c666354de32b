/** Each pending entry holds its consumer's name twice, so a long one multiplies a command's memory. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { startCacheNode } from '../../../../test/harness/cache-node.ts';
import { sampled } from '../../../../test/harness/effort.ts';
import { WireClient } from '../../../../test/harness/wire-client.ts';

const FILLER_BYTES = 50_000;
const words = (request: string): string[] => request.split(' ');
const range = (length: number): number[] => Array.from({ length }, (_, at) => at);

const STREAM = [
  ['FLUSHALL'],
  ...range(9).map((at) => words(`XADD k ${at + 1}-1 f v`)),
  words('XGROUP CREATE k g 0'),
  words('XREADGROUP GROUP g c COUNT 4 STREAMS k >'),
];
const FILLERS = range(200).map((at) => ['SET', `f${at}`, 'f'.repeat(FILLER_BYTES)]);
/** No command has room for this name. */
const TOO_LONG = { first: 'XADD k 10-1 f v', length: 2_000_000, freed: 1 };
const CASES = ['XDEL k 9-1', 'XADD k 10-1 f v'].flatMap((first) =>
  [30_000, 100_000, 300_000].flatMap((length) =>
    [1, 3, 6, 12, 20, 30, 50, 100].map((freed) => ({ first, length, freed })),
  ),
);

test.each([
  'XREADGROUP GROUP g # COUNT 1 STREAMS k >',
  'XREADGROUP GROUP g # COUNT 3 STREAMS k >',
  'XREADGROUP GROUP g # STREAMS k k k > > >',
  'XREADGROUP GROUP g # NOACK STREAMS k >',
  'XREADGROUP GROUP g # STREAMS k 0',
  'XCLAIM k g # 0 1-1 2-1',
  'XAUTOCLAIM k g # 0 0 COUNT 2',
  'XAUTOCLAIM k g # 0 0',
  'XGROUP CREATECONSUMER k g #',
])('a transaction with %s is applied whole or refused whole', async (request) => {
  await using running = await startCacheNode({ memoryBytes: 8 * 1024 ** 2, policy: 'noeviction' });
  await using client = await WireClient.to(running.port);
  const outcomes = new Set<string>();
  for (const { first, length, freed } of [...sampled(CASES, 3), TOO_LONG]) {
    await client.exchange([...STREAM, ...FILLERS, ['DEL', ...range(freed).map((at) => `f${at}`)]]);
    const named = words(request.replace('#', 'c'.repeat(length)));
    const replies = await client.exchange([
      ['MULTI'],
      words(first),
      named,
      ['EXEC'],
      ['XLEN', 'k'],
    ]);
    const [reply, entries] = replies.slice(-2).map(String);
    const outcome = entries === ':9\r\n' ? 'refused' : 'applied';
    const isRight =
      outcome === 'applied'
        ? reply.startsWith('*2\r\n') && !reply.includes('\r\n-')
        : /^(-EXECABORT|\*2\r\n-OOM.*\r\n-OOM)/.test(reply);
    assert(isRight, `${first}, ${length}, ${freed}: ${outcome}, ${reply.slice(0, 200)}`);
    outcomes.add(outcome);
  }
  expect(outcomes).toEqual(new Set(['applied', 'refused']));
});

const LONG = 'n'.repeat(1024 ** 2);
const times = (count: number, word: string): string[] => range(count).map(() => word);

const claim = (...named: string[]): string[][] => [['XCLAIM', 'k', ...named, 'JUSTID']];
const repeat = (request: string): string[][] => range(100).map(() => words(request));

test.each([
  ['XCLAIM that leaves an entry to its owner', claim('g', 'c', '1000000', ...times(200, '1-1'))],
  ['XCLAIM that takes an entry', claim('g', LONG, '0', ...times(200, '1-1'))],
  ['XCLAIM that finds none', claim('g', LONG, '0', ...times(200, '9-9'))],
  ['XCLAIM in a long group', claim(LONG, 'c', '0', ...times(10_000, '1-1'), 'FORCE')],
  ['XCLAIM for a new consumer', claim('g', `${LONG}2`, '0', ...times(200, '1-1'))],
  ['XPENDING', [...claim('g', 'c', '0', '1-1'), ...repeat('XPENDING k g')]],
  [
    'SORT',
    [['RPUSH', 'l', ...times(2000, '1')], words(`SORT l BY ${LONG.slice(0, 60_000)}* LIMIT 0 1`)],
  ],
])('%s does not pile up copies of a long name', async (_, requests) => {
  await using running = await startCacheNode({ memoryBytes: 64 * 1024 ** 2 });
  await using client = await WireClient.to(running.port);
  await client.exchange([
    words('XADD k 1-1 f v'),
    words('XGROUP CREATE k g 0'),
    words(`XGROUP CREATE k ${LONG} 0`),
    words(`XREADGROUP GROUP g ${LONG} STREAMS k >`),
  ]);
  let least = process.memoryUsage().arrayBuffers;
  let grown = 0;
  const measure = (): void => {
    const { arrayBuffers } = process.memoryUsage();
    least = Math.min(least, arrayBuffers);
    grown = Math.max(grown, arrayBuffers - least);
  };
  const timer = setInterval(measure, 1);
  const replies = await client.exchange(requests);
  clearInterval(timer);
  measure();
  expect(String(replies.at(-1))).toMatch(/^\*/);
  expect(grown).toBeLessThan(24 * LONG.length);
});

test('a stream that is named repeatedly is refused only if the reply is too long', async () => {
  await using running = await startCacheNode({ outputBytesMax: 4 * 1024 ** 2 });
  await using client = await WireClient.to(running.port);
  const read = async (...ids: string[]): Promise<string> => {
    const request = [...words('XREADGROUP GROUP g c COUNT 1 STREAMS'), ...times(ids.length, 'k')];
    return String((await client.exchange([[...request, ...ids]]))[0]);
  };
  await client.exchange([
    words('XADD k 1-1 f small'),
    ...range(9).map((at) => words(`XADD k ${at + 2}-1 f ${LONG}`)),
    words('XGROUP CREATE k g 0'),
  ]);
  // The second mention delivers a large entry, which each history would repeat.
  expect(await read('>', '>', ...times(5, '1-1'))).toMatch(/^-ERR the reply has/);
  expect(String(await client.ask('XPENDING', 'k', 'g'))).toMatch(/^\*4\r\n:0\r\n/);
  expect((await read('>', ...times(50, '0'))).match(/small/g)).toHaveLength(51);
  expect((await read(...times(50, '0'))).match(/small/g)).toHaveLength(50);
});

test('a transaction may claim more ids than its stream has entries', async () => {
  await using running = await startCacheNode({ memoryBytes: 8 * 1024 ** 2 });
  await using client = await WireClient.to(running.port);
  const ids = range(600).map((at) => `${at + 1}-1`);
  const request = claim('g', 'c'.repeat(10_000), '0', ...ids);
  const replies = await client.exchange([...STREAM, ['MULTI'], ...request, ['EXEC']]);
  expect(String(replies.at(-1))).toMatch(/^\*1\r\n\*4\r\n/);
});
