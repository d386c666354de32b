import { expect, test } from 'vitest';
import { startCacheNode } from '../../../../test/harness/cache-node.ts';
import { WireClient } from '../../../../test/harness/wire-client.ts';

const NAMES = Array.from({ length: 2000 }, (_, at) => `f${at}`);

test.each([
  ['HSCAN', ['HSET', 'k', ...NAMES.flatMap((name) => [name, '1'])]],
  ['SSCAN', ['SADD', 'k', ...NAMES]],
  ['ZSCAN', ['ZADD', 'k', ...NAMES.flatMap((name) => ['1', name])]],
])('%s skips nothing if another process continues it', async (command, add) => {
  await using one = await startCacheNode();
  await using other = await startCacheNode();
  await using first = await WireClient.to(one.port);
  await using second = await WireClient.to(other.port);
  await Promise.all([first.ask(...add), second.ask(...add)]);
  const seen = new Set<string>();
  let [cursor, calls] = ['0', 0];
  do {
    const client = seen.size < NAMES.length / 2 ? first : second;
    const reply = String(await client.ask(command, 'k', cursor, 'COUNT', '100'));
    [, , cursor] = reply.split('\r\n');
    expect(Number(cursor)).toBeLessThan(1e14);
    for (const name of reply.match(/f\d+/g) ?? []) seen.add(name);
  } while (cursor !== '0' && ++calls < 100);
  expect([cursor, seen.size]).toEqual(['0', NAMES.length]);
});

test('NOVALUES leaves out the values of a hash, and is refused for other types', async () => {
  await using node = await startCacheNode();
  await using client = await WireClient.to(node.port);
  const replies = await client.exchange(
    ['HSET h a 1 b 2', 'SADD s a', 'HSCAN h 0 NOVALUES MATCH b', 'SSCAN s 0 NOVALUES'].map((it) =>
      it.split(' '),
    ),
  );
  expect(replies.slice(2).map(String)).toEqual([
    '*2\r\n$1\r\n0\r\n*1\r\n$1\r\nb\r\n',
    '-ERR NOVALUES option can only be used in HSCAN\r\n',
  ]);
});
