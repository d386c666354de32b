/** Tracking of requests with very many keys, clients or prefixes. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';

const HELLO = ['HELLO', '3'];
const ON = ['CLIENT', 'TRACKING', 'ON'];
const keysOf = (length: number): string[] => Array.from({ length }, (_, at) => `{t}${at}`);
const broadcast = (prefixes: readonly string[]): string[] => [
  ...ON,
  'BCAST',
  ...prefixes.flatMap((prefix) => ['PREFIX', prefix]),
];

test('the keys of a long read are recorded in steps, and are all kept', () => {
  const world = new NodeWorld({ tickUs: 300 });
  const { tracking, suspensions } = world.cacheNode;
  const keys = keysOf(12_000);
  const client = world.connect('node', HELLO, ON);
  world.run(50);
  client.replies.length = 0;
  client.send(['EXISTS', ...keys], ['EXISTS', 'next']);
  const counts = new Set<number>();
  for (let ms = 0; ms < 300; ms++) {
    world.run(1);
    if (suspensions.isUsed) counts.add(tracking.keys);
  }
  expect(counts.size).toBeGreaterThan(2);
  expect(tracking.keys).toBe(keys.length + 1);
  world.send(['SET', keys[11_999], '1'], ['SET', 'next', '1']);
  world.run(50);
  expect(client.replies).toEqual(['0', '0', `invalidate,${keys[11_999]}`, 'invalidate,next']);
});

test.each([3000, 9000])('a write of %i keys is broadcast in steps, each key once', (count) => {
  const world = new NodeWorld({ tickUs: 300 });
  const prefixes = Array.from({ length: 30 }, (_, at) => (at < 20 ? '' : `{t}${at - 20}`));
  const clients = prefixes.map((prefix) => world.connect('node', HELLO, broadcast([prefix])));
  world.run(500);
  for (const client of clients) client.replies.length = 0;
  const { tracking } = world.cacheNode;
  const deliver = tracking.deliver.bind(tracking);
  const times = new Set<number>();
  vi.spyOn(tracking, 'deliver').mockImplementation((...args) => {
    if (world.cacheNode.atomic.isPublishing) times.add(world.cacheNode.atomic.budget.checkedAtUs);
    deliver(...args);
  });
  const keys = keysOf(count);
  world.request('MSET', ...keys.flatMap((key) => [key, '1']));
  world.run(1000);
  expect(times.size).toBeGreaterThan(10);
  for (const [at, { replies }] of clients.entries()) {
    const got = replies.flatMap((reply) => reply.split(',').slice(1));
    const wanted = keys.filter((key) => key.startsWith(prefixes[at]));
    expect(got.toSorted().join()).toBe(wanted.toSorted().join());
  }
});

const READERS = 12;

function withReaders(keys: readonly string[], options: string[] = [], tickUs = 300) {
  const world = new NodeWorld({ tickUs });
  world.request('MSETEX', `${keys.length}`, ...keys.flatMap((key) => [key, '1']), ...options);
  const readers = Array.from({ length: READERS }, () =>
    world.connect('node', HELLO, [...ON, 'NOLOOP'], ['EXISTS', ...keys]),
  );
  world.run(1000);
  for (const reader of readers) reader.replies.length = 0;
  return { world, readers };
}

test.each<[string, (keys: string[]) => string[][]]>([
  ['DEL', (keys) => [['DEL', ...keys]]],
  ['MSET', (keys) => [['MSET', ...keys.flatMap((key) => [key, '2'])]]],
  ['FLUSHALL', () => [['FLUSHALL']]],
  ['a transaction', (keys) => [['MULTI'], ['UNLINK', ...keys], ['SET', keys[0], '2'], ['EXEC']]],
  ['a script', (keys) => [['EVAL', "redis.call('DEL', unpack(KEYS))", `${keys.length}`, ...keys]]],
])('%s invalidates keys with many readers in steps, and before its reply', (_, requestsOf) => {
  const keys = keysOf(200);
  const { world, readers } = withReaders(keys);
  const { tracking } = world.cacheNode;
  const requests = requestsOf(keys);
  const writer = world.connect('node', ...requests);
  const left = new Set<number>();
  world.until(() => left.add(tracking.keys) && writer.replies.length === requests.length);
  expect(tracking.keys).toBe(0);
  expect(left.size).toBeGreaterThan(5);
  world.run(50);
  const wanted = keys.map((key) => `invalidate,${key}`).toSorted();
  for (const { replies } of readers) expect(replies.toSorted()).toEqual(wanted);
});

test('a NOLOOP client that writes a key with many readers, and reads it again, still tracks it', () => {
  const { world, readers } = withReaders(['key']);
  const [writer] = readers;
  writer.send(['MULTI'], ['SET', 'key', '2'], ['GET', 'key'], ['EXEC']);
  world.run(50);
  world.request('SET', 'key', '3');
  world.run(50);
  expect(writer.replies.slice(3)).toEqual(['OK,2', 'invalidate,key']);
  expect(readers[1].replies).toEqual(['invalidate,key']);
});

test.each([[[]], [[['SET', '{t}', '1']]]])(
  'a transaction with %j and a long read keeps all its keys tracked',
  (writes) => {
    const world = new NodeWorld();
    const keys = keysOf(20_000);
    const client = world.connect('node', HELLO, ON);
    client.send(['MULTI'], ...writes, ['EXISTS', ...keys], ['EXEC']);
    world.run(500);
    expect(world.cacheNode.tracking.keys).toBe(keys.length);
  },
);

test('a command of a transaction is not stopped while its keys are recorded', () => {
  const world = new NodeWorld({ tickUs: 300 });
  const { settings } = world.cacheNode;
  const resultOf = (...first: string[][]): string => {
    const requests = [...first, ['MULTI'], ['EXISTS', ...keysOf(20_000)], ['EXEC']];
    const client = world.connect('node', ...requests);
    world.until(() => client.replies.length === requests.length);
    return client.replies[requests.length - 1];
  };
  for (settings.scriptMsMax = 10; resultOf() !== '0'; settings.scriptMsMax += 10)
    expect(settings.scriptMsMax).toBeLessThan(500);
  expect(settings.scriptMsMax).toBeGreaterThan(20);
  settings.scriptMsMax += 5;
  expect(resultOf(HELLO, ON)).toBe('0');
});

test('a node that invalidates many expired keys for many readers sends a busy notice', () => {
  const keys = keysOf(500);
  const { world } = withReaders(keys, ['PX', '5000'], 1000);
  const reports = world.cacheNode.cluster?.link?.reports ?? assert.fail();
  const reportBusy = vi.spyOn(reports, 'reportBusy');
  world.until(() => world.cacheNode.tracking.keys === 0);
  expect(reportBusy).toHaveBeenCalledWith(world.cacheNode.settings.scriptHardMsMax);
});

test('a node that sends the events of many expired keys to many subscribers sends a busy notice', () => {
  const world = new NodeWorld({ tickUs: 1000 });
  const { settings, observers, cluster } = world.cacheNode;
  settings.keyspaceEvents = 'Ex';
  observers.update();
  const subscribe = ['SUBSCRIBE', '__keyevent@0__:expired'];
  const [{ replies }] = Array.from({ length: READERS }, () => world.connect('node', subscribe));
  const reportBusy = vi.spyOn(cluster?.link?.reports ?? assert.fail(), 'reportBusy');
  world.request('MSETEX', '500', ...keysOf(500).flatMap((key) => [key, '1']), 'PX', '2000');
  world.until(() => replies.length === 501);
  expect(reportBusy).toHaveBeenCalledWith(settings.scriptHardMsMax);
});

test('a node that broadcasts many expired keys checks whether a busy notice is due', () => {
  const world = new NodeWorld();
  const keys = keysOf(200).map((key) => key.padEnd(700, 'k'));
  world.request('MSETEX', '200', ...keys.flatMap((key) => [key, '1']), 'PX', '1000');
  world.run(100);
  const clients = Array.from({ length: READERS }, () =>
    world.connect('node', HELLO, broadcast([])),
  );
  const check = vi.spyOn(world.cacheNode.cluster?.busyNotice ?? assert.fail(), 'workContinues');
  world.until(() => clients.every(({ replies }) => replies.length > 2));
  expect(check).toHaveBeenCalled();
});

test('keys that expire together are broadcast together', () => {
  const world = new NodeWorld();
  const { replies } = world.connect('node', HELLO, broadcast([]));
  world.request('MSETEX', '200', ...keysOf(200).flatMap((key) => [key, '1']), 'PX', '500');
  world.run(100);
  replies.length = 0;
  world.run(2000);
  expect(replies.flatMap((reply) => reply.split(',').slice(1))).toHaveLength(200);
  expect(replies.length).toBeLessThan(10);
});

test('a request holds one invalidation for a key that it changes many times', () => {
  const { world, readers } = withReaders(['key']);
  const add = vi.spyOn(world.cacheNode.atomic.messages, 'add');
  world.request('EVAL', "for _ = 1, 50 do redis.call('INCR', KEYS[1]) end", '1', 'key');
  world.run(500);
  readers[0].send(['GET', 'key']);
  world.run(50);
  expect(add).toHaveBeenCalledOnce();
  expect(readers[0].replies).toEqual(['invalidate,key', '51']);
});

test('the readers of a key are notified of each transaction', () => {
  const count = 3;
  const { world, readers } = withReaders(['key']);
  for (let left = count; left > 0; left--) {
    world.send(['MULTI'], ['INCR', 'key'], ['EXEC']);
    world.run(100);
    for (const reader of readers) reader.send(['EXISTS', 'key']);
    world.run(100);
  }
  expect(readers[0].replies.join(' ')).toBe('invalidate,key 1 '.repeat(count).trim());
});

test('the first prefix that overlaps another is refused', () => {
  const client = new NodeWorld().connect('node', HELLO);
  client.take();
  const prefix = fc.string({ unit: fc.constantFrom('a', 'b', 'c'), minLength: 1, maxLength: 3 });
  const overlaps = (one: string, other: string): boolean =>
    one.startsWith(other) || other.startsWith(one);
  fc.assert(
    fc.property(prefix, fc.array(prefix, { minLength: 1, maxLength: 5 }), (known, given) => {
      const first = given.find((it, at) =>
        [known, ...given.slice(at + 1)].some((other) => overlaps(it, other)),
      );
      client.ask(['CLIENT', 'TRACKING', 'OFF'], broadcast([known]));
      expect(client.ask(broadcast(given))).toContain(first ? `Prefix '${first}' ` : '+OK');
    }),
  );
});

test('invalidations for many readers and for one keep their order, and share writes', () => {
  const keys = keysOf(100);
  const popular = keys.filter((_, at) => at % 2 === 0);
  const { world, readers } = withReaders(popular, [], 0);
  const subscriber = world.connect('node', ['CLIENT', 'ID'], ['SUBSCRIBE', '__redis__:invalidate']);
  world.run(50);
  const [id] = subscriber.replies.splice(0);
  world.connect('node', [...ON, 'REDIRECT', id], ['EXISTS', ...keys]);
  readers[0].send(['EXISTS', ...keys]);
  world.run(50);
  readers[0].replies.length = 0;
  const { connection } = world.cacheNode.sessions.get(Number(id)) ?? assert.fail();
  const send = vi.spyOn(connection, 'send');
  world.send(...keys.map((key) => ['SET', key, '2']));
  world.run(50);
  expect(readers[0].replies).toEqual(keys.map((key) => `invalidate,${key}`));
  expect(readers[1].replies).toEqual(popular.map((key) => `invalidate,${key}`));
  expect(subscriber.replies).toEqual(keys.map((key) => `message,__redis__:invalidate,${key}`));
  expect(send.mock.calls.length).toBeLessThan(5);
});

test('the invalidations of many keys with many readers take few writes', () => {
  const keys = keysOf(100);
  const world = new NodeWorld();
  const readers = Array.from({ length: 300 }, () =>
    world.connect('node', HELLO, ON, ['EXISTS', ...keys]),
  );
  world.run(1000);
  const sends = [...world.cacheNode.sessions.values()].map(({ connection }) =>
    vi.spyOn(connection, 'send'),
  );
  world.send(...keys.map((key) => ['SET', key, '2']));
  world.run(100);
  for (const { replies } of readers) expect(replies.at(-1)).toBe(`invalidate,${keys[99]}`);
  expect(Math.max(...sends.map(({ mock }) => mock.calls.length))).toBeLessThan(3);
});
