/** Stream behaviour beyond single replies, which are compared with redis-server elsewhere. */
import { expect, test } from 'vitest';
import { startCacheNode } from '../../harness/cache-node.ts';
import { until } from '../../harness/until.ts';
import { WireClient, type Request } from '../../harness/wire-client.ts';

const GROUP_READ = ['XREADGROUP', 'GROUP', 'group', 'one', 'BLOCK', '0', 'STREAMS', 'key', '>'];
const MAKE_GROUP = ['XGROUP', 'CREATE', 'key', 'group', '$', 'MKSTREAM'];

/** Sends a blocking request. Resolves with the pending reply once `count` clients are blocked. */
async function waiting(waiter: WireClient, other: WireClient, request: Request, count = 1) {
  const reply = waiter.ask(...request);
  const wanted = `blocked_clients:${count}\r\n`;
  await until('the client is blocked', async () =>
    String(await other.ask('INFO', 'clients')).includes(wanted),
  );
  return { reply };
}

test.for<readonly [string, readonly Request[], string]>([
  ['its stream is deleted', [['DEL', 'key']], '-NOGROUP No such key'],
  ['all keys are', [['FLUSHALL']], '-NOGROUP No such key'],
  ['it expires', [['PEXPIRE', 'key', '1']], '-NOGROUP No such key'],
  ['its group is removed', [['XGROUP', 'DESTROY', 'key', 'group']], '-NOGROUP No such key'],
  ['the key has another type', [['SET', 'key', 'value']], '-WRONGTYPE '],
  [
    'a stream with other groups takes its place',
    [
      ['XADD', 'a', '1', 'f', 'v'],
      ['RENAME', 'a', 'key'],
    ],
    '-NOGROUP',
  ],
  [
    'something comes',
    [['XADD', 'key', '7', 'f', 'v']],
    '*1\r\n*2\r\n$3\r\nkey\r\n*1\r\n*2\r\n$3\r\n7-0\r\n',
  ],
])('a blocked XREADGROUP returns at once when %s', async ([, requests, answer]) => {
  await using node = await startCacheNode();
  await using waiter = await WireClient.to(node.port);
  await using other = await WireClient.to(node.port);
  await other.ask(...MAKE_GROUP);
  const { reply } = await waiting(waiter, other, GROUP_READ);
  await other.exchange(requests);
  expect(String(await reply)).toContain(answer);
});

test('each entry goes to the longest-blocked consumer, and to all XREAD clients', async () => {
  await using node = await startCacheNode();
  await using other = await WireClient.to(node.port);
  await using clients = new AsyncDisposableStack();
  const open = async (): Promise<WireClient> => clients.use(await WireClient.to(node.port));
  await other.ask(...MAKE_GROUP);
  const read = ['XREAD', 'BLOCK', '0', 'STREAMS', 'key', '$'];
  const readers = [
    await waiting(await open(), other, read, 1),
    await waiting(await open(), other, GROUP_READ, 2),
    await waiting(await open(), other, GROUP_READ, 3),
    await waiting(await open(), other, read, 4),
  ];
  const served: number[] = [];
  for (const [at, { reply }] of readers.entries()) void reply.then(() => served.push(at));
  await other.ask('XADD', 'key', '1', 'f', 'v');
  await Promise.all([readers[0].reply, readers[1].reply, readers[3].reply]);
  expect(served.toSorted((a, b) => a - b)).toEqual([0, 1, 3]);
  await other.ask('XADD', 'key', '2', 'f', 'v');
  expect(String(await readers[2].reply)).toContain('2-0');
});

test('a lagging consumer gets a backlog that fits no reply in batches', async () => {
  await using node = await startCacheNode({ outputBytesMax: 100_000 });
  await using client = await WireClient.to(node.port);
  await client.ask(...MAKE_GROUP);
  const count = 20_000;
  await client.exchange(Array.from({ length: count }, () => ['XADD', 'key', '*', 'f', 'v']));
  const read = async (consumer: string, id: string, ...options: string[]): Promise<string[]> => {
    const group = ['XREADGROUP', 'GROUP', 'group', consumer, ...options];
    return String(await client.ask(...group, 'STREAMS', 'key', id)).match(/\d+-\d+/g) ?? [];
  };
  const last = await read('late', '>', 'COUNT', '1');
  const seen = new Set<string>();
  for (let ids = await read('one', '>'); ids.length > 0; ids = await read('one', '>')) {
    // The last entries fit into one reply.
    if (seen.size + ids.length < count - 1) expect(ids).toHaveLength(1000);
    for (const id of ids) seen.add(id);
  }
  expect(seen.size).toBe(count - 1);
  // One consumer's pending entries are found without the other's.
  expect(await read('late', '0')).toEqual(last);
  expect(String(await client.ask('XPENDING', 'key', 'group', '-', '+', '9', 'late'))).toContain(
    last[0],
  );
  expect(String(await client.ask('XGROUP', 'DELCONSUMER', 'key', 'group', 'one'))).toBe(
    `:${count - 1}\r\n`,
  );
  expect(String(await client.ask('XPENDING', 'key', 'group'))).toMatch(/^\*4\r\n:1\r\n/);
});

test('a caught-up reader misses no entries added between two calls', async () => {
  await using node = await startCacheNode();
  await using reader = await WireClient.to(node.port);
  await using writer = await WireClient.to(node.port);
  await reader.ask('HELLO', '3');
  const first = reader.ask('XREAD', 'BLOCK', '5000', 'STREAMS', 'key', '0');
  const count = 200;
  const adding = (async () => {
    for (let at = 0; at < count; at++) {
      await writer.exchange(Array.from({ length: 5 }, () => ['XADD', 'key', '*', 'n', `${at}`]));
    }
  })();
  let seen = 0;
  for (let reply = String(await first); seen < count * 5;) {
    // In RESP3 the reply is a map of streams.
    expect(reply.startsWith('%1\r\n$3\r\nkey\r\n*')).toBe(true);
    const ids = reply.match(/\d+-\d+/g) ?? [];
    seen += ids.length;
    if (seen === count * 5) break;
    reply = String(await reader.ask('XREAD', 'BLOCK', '5000', 'STREAMS', 'key', ids.at(-1) ?? ''));
  }
  await adding;
  expect(seen).toBe(count * 5);
});

test('stream events have class t, and group operations do not abort a WATCH', async () => {
  await using node = await startCacheNode({ keyspaceEvents: 'Et' });
  await using subscriber = await WireClient.to(node.port);
  await using client = await WireClient.to(node.port);
  await using other = await WireClient.to(node.port);
  await subscriber.ask('HELLO', '3');
  await subscriber.askAll('PSUBSCRIBE', '__keyevent@0__:*');
  subscriber.pushes.length = 0;
  await client.ask('XADD', 'key', 'MAXLEN', '1', '1', 'f', 'v');
  await client.ask('WATCH', 'key');
  await other.exchange([
    ['XGROUP', 'CREATE', 'key', 'group', '0'],
    ['XREADGROUP', 'GROUP', 'group', 'one', 'STREAMS', 'key', '>'],
    ['XACK', 'key', 'group', '1'],
  ]);
  const transaction = [['MULTI'], ['XADD', 'key', 'MAXLEN', '1', '2', 'f', 'v'], ['EXEC']];
  expect(String((await client.exchange(transaction)).at(-1))).toContain('2-0');
  await client.exchange([
    ['XDEL', 'key', '2'],
    ['XGROUP', 'DELCONSUMER', 'key', 'group', 'one'],
    ['XGROUP', 'DESTROY', 'key', 'group'],
  ]);
  await subscriber.ask('PING');
  const events = subscriber.pushes.map((push) => /__:([a-z-]+)/.exec(String(push))?.[1]);
  expect(events).toEqual([
    ...['xadd', 'xgroup-create', 'xgroup-createconsumer', 'xadd', 'xtrim', 'xdel'],
    ...['xgroup-delconsumer', 'xgroup-destroy'],
  ]);
});

test('scripts and transactions do not block, and an empty stream still exists', async () => {
  await using node = await startCacheNode();
  await using client = await WireClient.to(node.port);
  await client.ask('XADD', 'key', 'MAXLEN', '0', '1', 'f', 'v');
  const read = ['XREAD', 'BLOCK', '0', 'STREAMS', 'key', '$'];
  const [, , inTransaction] = await client.exchange([['MULTI'], read, ['EXEC']]);
  expect(String(inTransaction)).toBe('*1\r\n*-1\r\n');
  const script = "return redis.call('XREAD', 'BLOCK', '0', 'STREAMS', KEYS[1], '0')";
  expect(String(await client.ask('EVAL', script, '1', 'key'))).toBe('$-1\r\n');
  const waits = "return redis.call('WAITAOF', 0, 0, 0)";
  expect(String(await client.ask('EVAL', waits, '0'))).toBe('*2\r\n:0\r\n:0\r\n');
  expect(String(await client.ask('EXISTS', 'key'))).toBe(':1\r\n');
});
