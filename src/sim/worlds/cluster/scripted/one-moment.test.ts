/** Requests that take an unusual way to the data see all of another request, or none of it. */
import { expect, test } from 'vitest';
import {
  evalOf,
  FIRST,
  isApplying,
  SECOND,
  spin,
  withMemory,
  World,
  type Request,
} from '../../../../../test/harness/simulated/suspended-work.ts';
import { EXAMPLES } from '../../../../../test/conformance/examples.ts';
import type { NodeOptions } from '../../../../node/index.ts';
import { slotOfText } from '../parts.ts';

const readLatest = (...keys: string[]): Request => [
  ...['XREAD', 'BLOCK', '100', 'STREAMS'],
  ...keys,
  ...keys.map(() => '$'),
];

test.each(['2', '3'])('XREAD at a proxy resolves each $ at one moment, in RESP%s', (version) => {
  const world = new World();
  const [writer, reader] = [world.connect('slow'), world.connect('slow', 'x1')];
  world.ask(reader, ['HELLO', version]);
  for (let id = 1, round = 0; round < 10; round++) {
    const idAtStart = id;
    reader.replies.length = reader.received.length = 0;
    reader.send(readLatest(FIRST, '{t}missing', SECOND));
    for (; reader.replies.length === 0; id++, world.cluster.run(0.05)) {
      const adds = [FIRST, SECOND].map((key) => ['XADD', key, `${id}-0`, 'f', 'v']);
      writer.send(['MULTI'], ...adds, ['EXEC']);
    }
    const parts = reader.received.join('').split(SECOND);
    const [first, second] = parts.map((part) => part.match(/\d+-0/g));
    expect(second).toEqual(first);
    expect(Number.parseInt(first?.[0] ?? '', 10)).toBeGreaterThanOrEqual(idAtStart);
    world.cluster.run(10);
  }
});

test('it resolves streams whose last entries exceed the limit of a reply', () => {
  const world = new World((options: NodeOptions) => {
    const { settings } = withMemory(options);
    return { ...options, settings: { ...settings, unreadBytesMax: 1024 ** 2 } };
  });
  const [writer, reader] = [world.connect('slow'), world.connect('slow', 'x1')];
  const keys = Array.from({ length: 7 }, (_, at) => `{t}${at}`);
  for (const key of keys) world.ask(writer, ['XADD', key, '1-0', 'f', 'v'.repeat(300_000)]);
  const all = ['XREAD', 'STREAMS', ...keys, ...keys.map(() => '0')];
  expect(world.ask(writer, all).slice(0, 80)).toMatch(/^ERR the reply has/);
  reader.send(readLatest(...keys));
  world.cluster.run(80);
  world.ask(writer, ['XADD', keys[5], '2-0', 'f', 'v']);
  world.cluster.run(50);
  expect(reader.replies).toEqual([`${keys[5]},2-0,f,v`]);
});

test('a proxy and a node agree on other uses of $', () => {
  const world = new World();
  const [atNode, atProxy] = [world.connect('slow'), world.connect('slow', 'x1')];
  world.ask(atNode, ['XADD', FIRST, '1-0', 'f', 'v'], ['XGROUP', 'CREATE', FIRST, 'g', '0']);
  world.ask(atNode, ['SET', SECOND, 'v']);
  for (const request of [
    ['XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', '1', 'STREAMS', FIRST, '$'],
    ['XREAD', 'STREAMS', FIRST, '$'],
    readLatest(FIRST, FIRST),
    readLatest(FIRST, SECOND),
  ])
    expect(world.ask(atProxy, request)).toBe(world.ask(atNode, request));
});

test('a replica counts and lists the keys of a slot between two changes @all', () => {
  const world = new World(withMemory, 1000);
  const { cluster } = world;
  const replica = cluster.nodeOf(FIRST, 'replica');
  const slot = `${slotOfText(FIRST)}`;
  const keys = Array.from({ length: 20_000 }, (_, at) => `{t}${at}`);
  const [writer, counter, lister] = [world.primary, replica, replica].map((host) =>
    world.connect('slow', host),
  );
  const counts = new Set<number>();
  const some = keys.slice(0, 20);
  const set = (names: string[]): Request => ['MSET', ...names.flatMap((it) => [it, 'v'.repeat(9)])];
  writer.send(set(keys));
  cluster.until(() => isApplying(world.node(replica)));
  let changes = 0;
  for (let round = 0; round < 4; round++) {
    counter.send(['CLUSTER', 'COUNTKEYSINSLOT', slot]);
    lister.send(['CLUSTER', 'GETKEYSINSLOT', slot, '99999']);
    for (; counter.replies.length + lister.replies.length < 2; cluster.run(3))
      writer.send(changes++ % 2 === 0 ? ['DEL', ...some] : set(some));
    counts.add(Number(counter.replies.pop()));
    counts.add(lister.replies.splice(0)[0].split('{t}').length - 1);
  }
  expect([...counts].filter((count) => count !== 20_000 && count !== 19_980)).toEqual([]);
});

const SHA = 'e0e1f9fabfc9d4800c877a703b823ac0578ff8db';

test.each<[Request, Request, Request, string]>([
  [['SCRIPT', 'LOAD', 'return 1'], ['SCRIPT', 'FLUSH'], ['SCRIPT', 'EXISTS', SHA], '0'],
  [['SCRIPT', 'EXISTS', SHA], ['SCRIPT', 'EXISTS', SHA], ['SCRIPT', 'LOAD', 'return 1'], SHA],
  [['SUBSCRIBE', 'c'], ['UNSUBSCRIBE', 'c'], ['PUBLISH', 'c', 'm'], '0'],
  [['SUBSCRIBE', 'c'], ['UNSUBSCRIBE', 'c'], ['PUBSUB', 'NUMSUB', 'c'], 'c,0'],
])('between %j and %j of a transaction, %j waits', (first, last, request, reply) => {
  const world = new World();
  const [runner, own, other] = (['slow', 'slow', 'other'] as const).map((it) => world.connect(it));
  world.begin([['MULTI'], first, evalOf(spin(300)), last, ['EXEC']], runner);
  own.send(request);
  other.send(request);
  world.cluster.run(100);
  expect([own.replies.length, other.replies.length]).toEqual([0, 1]);
  world.untilEnd();
  expect(own.replies).toEqual([reply]);
  // Another transaction delays nothing.
  world.begin([['MULTI'], evalOf(spin(300)), ['EXEC']], runner);
  own.send(request);
  world.cluster.run(100);
  expect(own.replies).toHaveLength(2);
});

test.each([
  ['a sharded', {}],
  ['a one-shard', { slot: slotOfText(FIRST) }],
])('each command replies in its place in the transaction of %s tenant @all', (_, tenant) => {
  const world = new World(undefined, undefined, tenant);
  const misplaced = EXAMPLES.filter(({ command, words }) => {
    if (command.isAtOnce) return false;
    const client = world.connect('slow');
    client.send(['MULTI'], words, ['ECHO', 'last'], ['EXEC']);
    world.cluster.run(100);
    const reply = client.replies.length === 4 ? client.replies[3] : 'incomplete';
    client.use((connection) => connection.close());
    return !/^(EXECABORT|MOVED)|,last$/.test(reply);
  });
  expect(misplaced.map(({ words }) => words.join(' '))).toEqual([]);
});

test.each<[string, Request, string[]]>([
  ['has left gets no', ['UNSUBSCRIBE', 'c'], []],
  ['stays gets the', ['ECHO', 'last'], ['message,c,m']],
])('a transaction that subscribes and %s message from another node', (_, last, messages) => {
  const world = new World();
  const publisher = world.connect('slow', world.cluster.nodeOf(FIRST, 'replica'));
  const runner = world.begin([['MULTI'], ['SUBSCRIBE', 'c'], evalOf(spin(300)), last, ['EXEC']]);
  world.ask(publisher, ['PUBLISH', 'c', 'm']);
  world.untilEnd();
  expect(runner.replies.slice(5)).toEqual(messages);
});

const MANY = Array.from({ length: 6000 }, (_, at) => `{t}${at}`);
const EMPTYING = `redis.call('DEL', unpack(KEYS)) ${spin(300)}`;

test.each<[string, Request[]]>([
  ['a script', [['EVAL', EMPTYING, `${MANY.length}`, ...MANY]]],
  ['a transaction', [['MULTI'], ['DEL', ...MANY], evalOf(spin(300)), ['EXEC']]],
  ['DEL', [['DEL', ...MANY]]],
  ['MSET', [['MSET', ...MANY.flatMap((key) => [`${key}new`, 'v'])]]],
  ['FLUSHDB', [['FLUSHDB']]],
])('INFO counts the keys before or after %s', (_, requests) => {
  const world = new World(withMemory, 500);
  const [writer, reader] = [world.connect('slow'), world.connect('slow')];
  world.ask(writer, ...MANY.map((key, at) => ['SET', key, 'v', ...(at % 3 ? [] : ['EX', '999'])]));
  const counts = () => /keys=\d+,expires=\d+/.exec(world.ask(reader, ['INFO']))?.[0];
  const seen: Array<string | undefined> = [];
  world.begin(requests, writer);
  while (writer.replies.length < requests.length) seen.push(counts());
  const before = 'keys=6000,expires=2000';
  expect(seen[0]).toBe(before);
  expect([...new Set([...seen, counts()])]).toEqual([before, counts()]);
});
