/** Large values are sent from their records. A slow reader must get them as they were when it asked. */
import { deepStrictEqual, ok } from 'node:assert';
import { createHash } from 'node:crypto';
import { connect } from 'node:net';
import { expect, test } from 'vitest';
import { startCacheNode, type RunningNode } from '../harness/cache-node.ts';
import { elementsOf, WireClient, type Request } from '../harness/wire-client.ts';
import { EXAMPLES } from './examples.ts';

const MB = 1024 * 1024;
/** Records in shared segments, and in their own. */
const SIZES = [70_000, 140_001];
/** The reply begins with more than the sockets' buffers hold. */
const FILLERS = Array<string>(48).fill('filler');

const valueOf = (name: string, bytes: number): Buffer =>
  Buffer.alloc(bytes, createHash('sha1').update(name).digest().subarray(0, 19));
const bulkOf = (value: Buffer): Buffer =>
  Buffer.concat([Buffer.from(`$${value.length}\r\n`), value, Buffer.from('\r\n')]);

/** Every command that writes, with keys of its own, of different lengths. */
const WRITES = SIZES.flatMap((bytes) =>
  EXAMPLES.filter(({ command, keys }) => command.changesKeys && keys.length > 0).map(
    ({ command, words, keys }) => {
      const keyAt = (at: number): string => `${command.fullName}:${bytes}:${'k'.repeat(at * 5)}`;
      const request = words.map((word, at) => (keys.includes(at) ? keyAt(at) : word));
      return { request, values: keys.map((at) => [keyAt(at), valueOf(keyAt(at), bytes)] as const) };
    },
  ),
);
const VALUES = new Map(WRITES.flatMap(({ values }) => values));
/** Another database's writes, which evict all else and reuse its memory. */
const CHURN: Request[] = [
  ['SELECT', '1'],
  ...Array.from({ length: 700 }, (_, at) => ['SET', `${at}`, Buffer.alloc(SIZES[at % 2], '!')]),
];
const CHANGES: Record<string, readonly Request[]> = {
  'every write command': WRITES.map(({ request }) => request),
  'overwriting in place': [...VALUES].map(([key, { length }]) => ['SET', key, '!'.repeat(length)]),
  'a flush': [['FLUSHALL'], ...CHURN],
  'deletion and reuse': [['DEL', ...VALUES.keys()], ...CHURN],
  expiry: [...[...VALUES.keys()].map((key) => ['PEXPIRE', key, '1']), ...CHURN],
};

async function startSlowRead({ port, node }: RunningNode, writer: WireClient) {
  await writer.exchange([...VALUES, ['filler', Buffer.alloc(MB)]].map((pair) => ['SET', ...pair]));
  const reader = await WireClient.to(port);
  reader.pause();
  const replies = reader.exchange([['MGET', ...FILLERS, ...VALUES.keys()], ['PING']]);
  await expect.poll(() => node.engine.arena.loans.areOut, { timeout: 30_000 }).toBe(true);
  return { reader, replies };
}

test.each(Object.keys(CHANGES))('a reply in flight is not changed by %s @all', async (name) => {
  await using running = await startCacheNode({ memoryBytes: 100 * MB });
  await using writer = await WireClient.to(running.port);
  const { reader, replies } = await startSlowRead(running, writer);
  await using _ = reader;
  await writer.exchange(CHANGES[name]);
  reader.resume();
  const [values, pong] = await replies;
  const received = elementsOf(values).slice(FILLERS.length);
  for (const [at, [key, value]] of [...VALUES].entries())
    ok(received[at].equals(bulkOf(value)), key);
  expect(String(pong)).toBe('+PONG\r\n');
  expect(running.node.engine.arena.loans.areOut).toBe(false);
});

test('a client that disconnects returns its values @all', async () => {
  await using running = await startCacheNode({ memoryBytes: 100 * MB });
  await using writer = await WireClient.to(running.port);
  await startSlowRead(running, writer);
  expect(String(await writer.ask('CLIENT', 'KILL', 'TYPE', 'normal'))).toBe(':1\r\n');
  await expect.poll(() => running.node.engine.arena.loans.areOut, { timeout: 30_000 }).toBe(false);
});

test('large values keep their place among other replies, and errors replace them @all', async () => {
  await using running = await startCacheNode({ outputBytesMax: 4 * MB });
  await using client = await WireClient.to(running.port);
  const value = valueOf('value', MB + 1);
  const bulk = bulkOf(value).toString('latin1');
  const exchanges: Array<[Request, string]> = [
    [['SET', 'k', value, 'EX', '1000'], '+OK\r\n'],
    [['GET', 'k'], bulk],
    [['MGET', 'k', 'none', 'k'], `*3\r\n${bulk}$-1\r\n${bulk}`],
    [['EVAL', "return #redis.call('GET', 'k')", '0'], `:${value.length}\r\n`],
    [['MULTI'], '+OK\r\n'],
    [['GET', 'k'], '+QUEUED\r\n'],
    [['RENAME', 'k', 'a longer name'], '+QUEUED\r\n'],
    [['EXEC'], `*2\r\n${bulk}+OK\r\n`],
    [['GET', 'a longer name'], bulk],
  ];
  const replies = await client.exchange(exchanges.map(([request]) => request));
  deepStrictEqual(
    replies.map((reply) => reply.toString('latin1')),
    exchanges.map(([, reply]) => reply),
  );
  const tooMany = ['MGET', ...Array<string>(5).fill('a longer name')];
  expect(String(await client.ask(...tooMany))).toMatch(/^-ERR the values total .*\r\n$/);
  const skipped = await client.askSeveral([
    ['CLIENT', 'REPLY', 'SKIP'],
    ['GET', 'a longer name'],
  ]);
  expect(skipped).toEqual([]);
  expect(running.node.engine.arena.loans.areOut).toBe(false);
});

test('pipelined large values are those of their moment, and arrive before a blocking command ends @all', async () => {
  await using running = await startCacheNode({});
  await using client = await WireClient.to(running.port);
  const [first, second] = ['first', 'second'].map((name) => valueOf(name, SIZES[0]));
  await client.exchange([
    ['SET', 'a', first],
    ['SET', 'b', first],
  ]);
  const replies = await client.exchange([
    ['GET', 'a'],
    ['SETRANGE', 'a', '0', '!'],
    ['GET', 'b'],
    ['SET', 'b', second],
    ['GET', 'b'],
  ]);
  ok([0, 2].every((at) => replies[at].equals(bulkOf(first))) && replies[4].equals(bulkOf(second)));

  const socket = connect(running.port, '127.0.0.1');
  let bytes = 0;
  socket.on('data', ({ length }) => (bytes += length));
  socket.write('GET b\r\nBLPOP none 0\r\n');
  await expect.poll(() => bytes, { timeout: 30_000 }).toBe(bulkOf(second).length);
  socket.destroy();
  expect(running.node.engine.arena.loans.areOut).toBe(false);
});

test('lent values keep their place in a reply that takes steps @all', async () => {
  await using running = await startCacheNode({});
  await using client = await WireClient.to(running.port);
  const values = { lent: valueOf('lent', SIZES[1]), copied: valueOf('copied', 60_000) };
  await client.exchange(Object.entries(values).map((pair) => ['SET', ...pair]));
  const names = Array.from({ length: 600 }, (_, at) => (at % 9 === 0 ? 'lent' : 'copied'));
  const [before, reply, after] = await client.exchange([
    ['GET', 'lent'],
    ['MGET', ...names],
    ['GET', 'lent'],
  ]);
  ok([before, after].every((each) => each.equals(bulkOf(values.lent))));
  const received = elementsOf(reply);
  ok(names.every((name, at) => received[at].equals(bulkOf(values[name]))));
  expect(running.node.engine.arena.loans.areOut).toBe(false);
});
