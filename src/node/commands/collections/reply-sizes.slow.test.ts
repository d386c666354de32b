/** A command is refused for the size of its reply only if that is about the limit or more. */
import { connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { startCacheNode } from '../../../../test/harness/cache-node.ts';
import { NodeWorld } from '../../../../test/harness/simulated/node.ts';
import { TenantWorld } from '../../../../test/harness/simulated/tenants.ts';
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
  ['LPOS', [['RPUSH', 'k', ...range(COUNT).map(() => 'a')]], withCount('LPOS k a COUNT #')],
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

const POPS = [
  ['LPOP', LIST, 'LPOP k 3500', 'LLEN'],
  ['SPOP', [['SADD', 'k', ...range(COUNT)]], 'SPOP k 3500', 'SCARD'],
  ['ZPOPMIN', RANKS, 'ZPOPMIN k 1800', 'ZCARD'],
] as const;

test.each(POPS)('%s counts the earlier replies of its transaction', async (_, fill, pop, size) => {
  await using running = await startCacheNode({ outputBytesMax: LIMIT });
  await using client = await WireClient.to(running.port);
  await client.exchange([...fill, ['SET', 's', 'v'.repeat(LIMIT / 2 + 4000)]]);
  const exec = async (...requests: string[]): Promise<string> => {
    const all = ['MULTI', ...requests, 'EXEC'].map((request) => request.split(' '));
    return String((await client.exchange(all))[all.length - 1]);
  };
  expect(await exec('GET s', pop)).toMatch(/\r\n-ERR the reply has/);
  expect(String(await client.ask(size, 'k'))).toBe(`:${COUNT}\r\n`);
  expect(await exec(pop, pop)).toMatch(/^\*2\r\n\*3\d00\r\n[^]*\r\n-ERR the reply has/);
  expect(String(await client.ask(size, 'k'))).toBe(`:${COUNT - Number(pop.split(' ')[2])}\r\n`);
});

test.each([1, 2, 60])('SPOP of %i among skewed members returns all that it removes', (count) => {
  const world = new NodeWorld();
  world.cacheNode.settings.unreadBytesMax = LIMIT;
  const client = world.mainClient;
  const ask = (...requests: string[][]): string[] => {
    client.replies.length = 0;
    client.send(...requests);
    world.until(() => client.replies.length === requests.length);
    return client.replies;
  };
  const outcomes = new Set<string>();
  for (let round = 0; round < 60; round++) {
    // Other names and places in each round, since the first members decide whether it is refused.
    const length = count === 1 ? 2 * LIMIT : 0.6 * LIMIT;
    const large = range(10).map((at) => `${round}.${at}`.padEnd(length, 'v'));
    const members = range(count * 4).toSpliced(round % 3, 0, ...large);
    ask(['DEL', 'k'], ['SADD', 'k', ...members]);
    const [reply, left] = ask(['SPOP', 'k', `${count}`], ['SCARD', 'k']);
    const popped = reply.startsWith('ERR the reply has') ? 0 : reply.split(',').length;
    expect(left).toBe(`${members.length - popped}`);
    outcomes.add(popped === 0 ? 'refused' : popped < count ? 'fewer' : 'all');
  }
  expect(outcomes).toEqual(new Set(count === 1 ? ['refused', 'all'] : ['refused', 'fewer', 'all']));
});

const MIB = 1024 ** 2;
const push = (key: string, mebibytes: number): string[] => [
  'RPUSH',
  key,
  ...range(mebibytes * 128).map(() => 'v'.repeat(8192)),
];

test('beside an unread reply, only a pop that would be the largest is refused', async () => {
  await using running = await startCacheNode({ unreadBytesMax: 48 * MIB });
  await using client = await WireClient.to(running.port);
  await client.exchange([push('k', 40), ['SET', 's', 'v'.repeat(32 * MIB)]]);
  const slow = connect({ host: '127.0.0.1', port: running.port }).pause();
  onTestFinished(() => void slow.destroy());
  slow.write('GET s\r\n');
  await expect.poll(() => running.node.clientMemory.unreadBytes).toBeGreaterThan(0);
  expect(String(await client.ask('LPOP', 'k', '9999'))).toMatch(/^-ERR .* of other clients/);
  expect(String(await client.ask('LPOP', 'k'))).toMatch(/^\$8192/);
  expect(String(await client.ask('LPOP', 'k', '2700'))).toMatch(/^\*2700\r\n/);
});

test.each([7, 12])(
  'long replies of %i MiB that crowd each other disconnect nobody',
  async (size) => {
    await using running = await startCacheNode({ unreadBytesMax: 8 * MIB });
    await using clients = new AsyncDisposableStack();
    const readers = await Promise.all(
      range(8).map(async () => clients.use(await WireClient.to(running.port))),
    );
    await readers[0].exchange([['RPUSH', 'k', ...range(size * 10_000).map(() => 'v'.repeat(96))]]);
    const replies = await Promise.all(readers.map(async (it) => it.ask('LRANGE', 'k', '0', '-1')));
    for (const reply of replies) expect(String(reply).slice(0, 200)).toMatch(/^\*|output limit/);
    expect(running.node.stats.disconnectedSlow).toBe(0);
    const alone = await readers[0].ask('LRANGE', 'k', '0', '-1');
    expect(String(alone).slice(0, 20)).toMatch(size < 8 ? /^\*70000\r\n/ : /^-ERR the reply has/);
  },
);

test('a transaction may pop after a reply of most of the limit', async () => {
  await using running = await startCacheNode({ unreadBytesMax: 8 * MIB });
  await using client = await WireClient.to(running.port);
  await client.exchange([
    ['RPUSH', 'k', ...range(60_000).map(() => 'v'.repeat(96))],
    ...RANKS.map((it) => it.with(1, 'z')),
  ]);
  const requests = ['MULTI', 'INCR n', 'LRANGE k 0 -1', 'LPOP k 9000', 'ZPOPMIN z', 'EXEC'];
  const replies = await client.exchange(requests.map((request) => request.split(' ')));
  expect(String(replies[5]).slice(-20)).toMatch(/\r\n-100\r\n$/);
  expect(String(await client.ask('LLEN', 'k'))).toBe(':51000\r\n');
});

test.each([
  [40_000, 40_000],
  [52_000, 28_000],
  [28_000, 52_000],
])('pops of %i and %i elements by two tenants lose none', (...counts) => {
  const world = new TenantWorld({ tickUs: 500 });
  world.cacheNode.settings.unreadBytesMax = 2 * MIB;
  const clients = [world.client('shop'), world.client()];
  const askBoth = (requestOf: (count: number) => string[]): void => {
    for (const [at, client] of clients.entries()) {
      client.replies.length = 0;
      client.send(requestOf(counts[at]));
    }
    world.until(() => clients.every(({ replies }) => replies.length > 0));
  };
  askBoth((count) => ['RPUSH', 'k', ...range(count).map(() => 'v'.repeat(26))]);
  askBoth((count) => ['LPOP', 'k', `${count}`]);
  const outcomes = clients.map(({ replies: [reply] }, at) =>
    reply.length === 27 * counts[at] - 1 ? 'popped' : reply.slice(0, 20),
  );
  expect(outcomes.toSorted().join()).toMatch(/^(ERR the reply and th|popped),popped$/);
});

test('a client that has yet to read one large element is not disconnected for another pop', () => {
  const world = new TenantWorld();
  world.cacheNode.settings.unreadBytesMax = 2 * MIB;
  const [reader, other] = [world.client('shop'), world.client()];
  expect(reader.asker(500)('RPUSH', 'k', 'v'.repeat(1_800_000))).toBe(':1\r\n');
  expect(other.asker(500)('RPUSH', 'k', 'v'.repeat(MIB))).toBe(':1\r\n');
  reader.use((connection) => connection.pause());
  reader.send(['LPOP', 'k']);
  world.run(20);
  expect(other.ask(['LPOP', 'k']).slice(0, 21)).toBe('-ERR the reply and th');
  expect(world.cacheNode.stats.disconnectedSlow).toBe(0);
});

const SHARED_NAMES = range(20).flatMap((at) => [`a-long-name-of-a-field-${at}`, '']);
const EMPTY_FIELDS = range(300).flatMap(() => ['', '']);

test.each([
  ['shared field names', SHARED_NAMES, 200],
  ['empty fields', EMPTY_FIELDS, 30],
])('entries with %s change no group if they do not fit a reply', async (_, fields, count) => {
  await using running = await startCacheNode({ outputBytesMax: LIMIT });
  await using client = await WireClient.to(running.port);
  const ids = range(count).map((at) => `${at}-1`);
  await client.exchange([
    ...ids.map((id) => ['XADD', 's', id, ...fields]),
    ...['old', 'new'].map((group) => ['XGROUP', 'CREATE', 's', group, '0']),
    ...ids.map(() => 'XREADGROUP GROUP old first COUNT 1 STREAMS s >'.split(' ')),
  ]);
  expect(Number(String(await client.ask('MEMORY', 'USAGE', 's')).slice(1))).toBeLessThan(LIMIT / 2);
  const stateOf = async () =>
    String(
      await client.exchange([
        ['XINFO', 'GROUPS', 's'],
        ['XPENDING', 's', 'old'],
      ]),
    );
  const before = await stateOf();
  for (const request of [
    'XREADGROUP GROUP new second NOACK STREAMS s >',
    'XREADGROUP GROUP new second STREAMS s >',
    `XAUTOCLAIM s old second 0 0 COUNT ${count}`,
    `XCLAIM s old second 0 ${ids.join(' ')}`,
  ]) {
    expect(String(await client.ask(...request.split(' ')))).toMatch(/^-ERR the reply has/);
    expect(await stateOf()).toBe(before);
  }
});

test('a small claim of a stream whose reply is measured needs no free memory', async () => {
  const settings = {
    outputBytesMax: LIMIT,
    memoryBytes: 4 * 1024 ** 2,
    policy: 'noeviction',
  } as const;
  await using running = await startCacheNode(settings);
  await using client = await WireClient.to(running.port);
  const ask = async (request: string) => String(await client.ask(...request.split(' ')));
  await client.exchange(range(3000).map((at) => ['XADD', 's', `${at}-1`, 'f', 'v']));
  await ask('XGROUP CREATE s g 0');
  await ask('XREADGROUP GROUP g a COUNT 10 STREAMS s >');
  for (let at = 0; (await ask(`SET ${at} ${'v'.repeat(2000)}`)) === '+OK\r\n';) at++;
  const read = `XREADGROUP GROUP g ${'c'.repeat(2000)} COUNT 10 STREAMS s >`;
  let reply = await ask(read);
  while (reply.startsWith('*1')) reply = await ask(read);
  expect(reply).toMatch(/^-OOM/);
  expect(await ask('XCLAIM s g b 0 7-1')).toMatch(/^\*1\r\n/);
});
