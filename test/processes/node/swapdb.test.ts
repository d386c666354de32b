import { expect, test, vi } from 'vitest';
import { startCacheNode } from '../../harness/cache-node.ts';
import { WireClient } from '../../harness/wire-client.ts';

test('SWAPDB applies to blocked, tracking and subscribed clients', async () => {
  await using running = await startCacheNode({ keyspaceEvents: 'EA' });
  await using client = await WireClient.to(running.port);
  await using blocked = await WireClient.to(running.port);
  await using listener = await WireClient.to(running.port);
  await client.exchange([
    ['RPUSH', 'other', 'a'],
    ['SELECT', '1'],
    ['RPUSH', 'list', 'b'],
  ]);
  await listener.exchange([
    ['HELLO', '3'],
    ['CLIENT', 'TRACKING', 'ON'],
    ['GET', 'k'],
  ]);
  await listener.askAll('SUBSCRIBE', '__keyevent@0__:lpop', '__keyevent@1__:move_from');
  const popped = blocked.ask('BLPOP', 'list', '0');
  await vi.waitFor(() => expect(running.node.waiting.isUsed).toBe(true), 60_000);

  const replies = await client.exchange([
    ['SWAPDB', '0', '1'],
    ['MOVE', 'other', '2'],
  ]);
  expect(replies.map(String)).toEqual(['+OK\r\n', ':1\r\n']);
  expect(String(await popped)).toBe('*2\r\n$4\r\nlist\r\n$1\r\nb\r\n');
  await listener.ask('PING');
  expect(listener.pushes.slice(2).join('')).toMatch(
    /invalidate\r\n_[^]*@0__:lpop[^]*@1__:move_from/,
  );
});

test('INFO does not show the databases in the middle of a transaction that swaps them', async () => {
  await using running = await startCacheNode();
  await using client = await WireClient.to(running.port);
  await using observer = await WireClient.to(running.port);
  await client.ask('SET', 'k', 'v');
  const swap = ['SWAPDB', '0', '1'];
  const spin = ['EVAL', 'for _ = 1, 2e7 do end', '0'];
  const state = { hasEnded: false };
  const ended = client
    .exchange([['MULTI'], swap, spin, swap, ['EXEC']])
    .finally(() => (state.hasEnded = true));
  const seen = new Set<string | undefined>();
  while (!state.hasEnded) seen.add(/db\d/.exec(String(await observer.ask('INFO')))?.[0]);
  expect(String((await ended).at(-1))).toBe('*3\r\n+OK\r\n$-1\r\n+OK\r\n');
  expect([...seen]).toEqual(['db0']);
});
