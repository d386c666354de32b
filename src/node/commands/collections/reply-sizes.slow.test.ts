/** A command is refused for the size of its reply only if that is about the limit or more. */
import { expect, test } from 'vitest';
import { startCacheNode } from '../../../../test/harness/cache-node.ts';
import { WireClient } from '../../../../test/harness/wire-client.ts';

const LIMIT = 64 * 1024;
const COUNT = 12_000;
const range = (length: number): string[] => Array.from({ length }, (_, at) => `${at}`);
const scored = (scoreOf: (at: number) => number): string[] =>
  range(COUNT).flatMap((name, at) => [`${scoreOf(at)}`, name]);

const LIST = [['RPUSH', 'k', ...range(COUNT)]];
const RANKS = [['ZADD', 'k', ...scored((at) => at - 100)]];
const THIRDS = [['ZADD', 'k', ...scored((at) => -(at + 1) / 3e300)]];
const HASH = [['HSET', 'k', 'a', 'v'.repeat(LIMIT), 'b', 'v'.repeat(LIMIT)]];
const STREAM = [
  ['XADD', 'k', '1-1', 'f', 'v'.repeat(LIMIT)],
  ['XADD', 'k', '2-1', 'f', 'v'],
];

const withCount = (request: string) => (count: number) =>
  request.replace('#', `${count}`).split(' ');
const readRepeatedly = (count: number): string[] => [
  'XREAD',
  'STREAMS',
  ...['k', '1-1'].flatMap((word) => range(count).map(() => word)),
];

const CASES = [
  ['LPOP', LIST, withCount('LPOP k #')],
  ['LMPOP', LIST, withCount('LMPOP 1 k RIGHT COUNT #')],
  ['BLMPOP', LIST, withCount('BLMPOP 0 1 k LEFT COUNT #')],
  ['SPOP', [['SADD', 'k', ...range(COUNT)]], withCount('SPOP k #')],
  ['ZPOPMIN', RANKS, withCount('ZPOPMIN k #')],
  ['ZMPOP', RANKS, withCount('ZMPOP 1 k MAX COUNT #')],
  ['ZMPOP with long scores', THIRDS, withCount('ZMPOP 1 k MIN COUNT #')],
  ['HRANDFIELD', HASH, (count: number) => ['EVAL', HRANDFIELD, '1', 'k', `-${count}`]],
  ['XREAD', STREAM, readRepeatedly],
] as const;
const HRANDFIELD = 'return redis.call("HRANDFIELD", KEYS[1], ARGV[1])';

test.each(CASES)('%s answers up to the limit, and no further', async (_, fill, requestOf) => {
  await using running = await startCacheNode({ outputBytesMax: LIMIT });
  await using client = await WireClient.to(running.port);
  let [answered, refused, longest] = [0, COUNT, 0];
  while (refused - answered > 1) {
    const count = (answered + refused) >>> 1;
    await client.exchange([['DEL', 'k'], ...fill]);
    const [reply] = await client.exchange([requestOf(count)]);
    if (String(reply).includes('the output limit')) refused = count;
    else [answered, longest] = [count, reply.length];
  }
  expect(longest).toBeGreaterThan(0.8 * LIMIT);
  // The limit does not count a long reply's header.
  expect(longest).toBeLessThanOrEqual(LIMIT + 16);
});
