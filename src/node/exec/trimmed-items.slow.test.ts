/** A transaction may write more than the node holds, if it trims or overwrites that again. */
import { expect, test } from 'vitest';
import { startCacheNode } from '../../../test/harness/cache-node.ts';
import { WireClient } from '../../../test/harness/wire-client.ts';

const MEMORY_BYTES = 4 * 1024 ** 2;
const WRITTEN_BYTES = 1.5 * MEMORY_BYTES;

/**
 * Repeats the commands until they have written that much. `@` is a new element, and `#` its number.
 *
 * @returns `whole`, `refused`, or the first error of a transaction that was applied in part
 */
async function outcomeOf(pattern: string, elementBytes: number, setUp = ''): Promise<string> {
  await using running = await startCacheNode({ memoryBytes: MEMORY_BYTES, policy: 'lru' });
  await using client = await WireClient.to(running.port);
  const requestsOf = (text: string, at: number): string[][] =>
    text.split('|').map((request) =>
      request
        .replaceAll('#', `${(at * 7919) % 10_007}`)
        .split(' ')
        .map((word) => (word === '@' ? `${at}`.padEnd(elementBytes, 'v') : word)),
    );
  const filler = Array.from({ length: 500 }, (_, at) => ['SETRANGE', `f${at}`, '10000', 'x']);
  await client.exchange([...filler, ...(setUp === '' ? [] : requestsOf(setUp, 0))]);
  const length = WRITTEN_BYTES / elementBytes / (pattern.split('@').length - 1);
  const requests = Array.from({ length }, (_, at) => requestsOf(pattern, at)).flat();
  const replies = await client.exchange([['MULTI'], ['SET', 'first', '1'], ...requests, ['EXEC']]);
  const reply = String(replies.at(-1));
  const isBegun = String(await client.ask('EXISTS', 'first')) === ':1\r\n';
  if (!isBegun) return /^-EXECABORT .*OOM/.test(reply) ? 'refused' : reply.slice(0, 80);
  return /^-OOM.*/m.exec(reply)?.[0] ?? 'whole';
}

/** Each keeps about `N` elements. */
const CAPPED = [
  'RPUSH k @|LTRIM k -N -1',
  'LPUSH k @ @ @|LTRIM k 0 N|EXPIRE k 99',
  'RPUSH k @|LTRIM k -N 999999',
  'ZADD k # @|ZREMRANGEBYRANK k 0 -N',
  'ZINCRBY k # @|ZREMRANGEBYRANK k N -1',
  'XADD k MAXLEN N * f @',
  'XADD k MAXLEN ~ N * f @',
  'XADD k * f @|XTRIM k MAXLEN = N',
];

test.each(CAPPED)('%s is applied whole, and with a higher cap refused whole', async (pattern) => {
  for (const elementBytes of [700, 5000]) {
    const outcomes = [];
    for (const share of [0.02, 0.3, 0.42, 1.3]) {
      const cap = Math.ceil((share * MEMORY_BYTES) / elementBytes);
      outcomes.push(await outcomeOf(pattern.replace(/\bN\b/, `${cap}`), elementBytes));
    }
    expect(outcomes.join(' ')).toMatch(/^(whole )+(refused ?)+$/);
  }
});

test.each([
  'RPUSH k @|LTRIM k 0 -1',
  'RPUSH k @|LTRIM k 0 nine',
  'RPUSH k @|LTRIM other 0 9',
  'RPUSH k @|ZREMRANGEBYRANK k 0 -9',
  'RPUSH k @|RENAME k k#|LTRIM k 0 0',
  'RPUSH k @|LMOVE k other LEFT LEFT|LTRIM k 0 0',
  'RPUSH k @|SELECT 1|LTRIM k 0 0|SELECT 0',
  'APPEND k @|LTRIM k 0 0',
  'ZADD k # @|ZREMRANGEBYRANK k -1 0',
  'XADD k * f @|XADD k MAXLEN 1 0-1 f v',
  'XADD k * f @|XADD k MAXLEN 1 * f',
  'XADD k * f @|XTRIM k MAXLEN -1',
  'XADD k * f @|XTRIM k MAXLEN 1 LIMIT 5',
  'XADD k MINID 0 * f @',
])('%s frees nothing, and is refused whole', async (pattern) => {
  expect(await outcomeOf(pattern, 10_000)).toBe('refused');
});

test.each(['XTRIM k MAXLEN ~ 9', 'XADD k MAXLEN ~ 9 * f v'])(
  '%s takes many calls to reach the new entries of a long stream',
  async (trim) => {
    const setUp = "EVAL for\ti=1,1e5\tdo\tredis.call('XADD','k','*','f','')end 0";
    expect(await outcomeOf(`${'XADD k * f @|'.repeat(300)}${trim}`, 2000, setUp)).toBe('refused');
  },
);

test('a range within a string needs no memory', async () => {
  const setUp = 'SETRANGE k 200000 x';
  expect(await outcomeOf('SETRANGE k # @', 100_000, setUp)).toBe('whole');
  expect(await outcomeOf('SETRANGE new# 0 @', 100_000)).toBe('refused');
  expect(await outcomeOf('SETRANGE k # @|RENAME k k#', 100_000, setUp)).toBe('refused');
});
