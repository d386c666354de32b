/** A blocking command that is woken, and then takes long, is as atomic as any other and stalls nobody. */
import assert from 'node:assert/strict';
import { expect, test, vi } from 'vitest';
import {
  evalOf,
  FIRST,
  SECOND,
  spin,
  withMemory,
  World,
  type Request,
} from '../../../../../test/harness/simulated/suspended-work.ts';

const COUNT = 20_000;
const NAMES = Array.from({ length: COUNT + 1 }, (_, at) => `${at}`);
const CLOCK_READ_US = 500;

interface Kind {
  readonly fill: Request;
  readonly size: string;
  readonly take: (count: number) => Request;
}

const POPS: Array<[string, Kind]> = [
  [
    'BLMPOP',
    {
      fill: ['RPUSH', SECOND, ...NAMES],
      size: 'LLEN',
      take: (count) => ['BLMPOP', '0', '1', FIRST, 'LEFT', 'COUNT', `${count}`],
    },
  ],
  [
    'BZMPOP',
    {
      fill: ['ZADD', SECOND, ...NAMES.flatMap((name) => [name, name])],
      size: 'ZCARD',
      take: (count) => ['BZMPOP', '0', '1', FIRST, 'MIN', 'COUNT', `${count}`],
    },
  ],
];
const STREAM = NAMES.map((name) => ['XADD', SECOND, `1-${name}`, 'field', name]);
const READ = ['XREAD', 'BLOCK', '0', 'STREAMS', FIRST, '$'];
const RENAME = ['RENAME', SECOND, FIRST];

/** Blocks two clients, and returns once the first one's command is suspended. */
function wake({ fill, size, take }: Kind, host?: string) {
  const world = new World(withMemory, CLOCK_READ_US);
  const writer = world.connect('slow');
  world.ask(writer, fill);
  const [expected, rest] = [
    world.ask(writer, ['COPY', SECOND, FIRST], take(COUNT)),
    world.ask(writer, take(2)),
  ];
  const waiters = [take(COUNT), take(2)].map((request) => {
    const waiter = world.connect('slow', host);
    waiter.send(request, ['PING']);
    world.cluster.run(100);
    return waiter;
  });
  const other = world.connect('other');
  world.begin([RENAME, [size, FIRST]], writer);
  const replies = () => [writer, ...waiters].map((client) => client.replies);
  const all = [
    ['OK', '0'],
    [expected, 'PONG'],
    [rest, 'PONG'],
  ];
  return { world, other, waiters, replies, all };
}

test.each(POPS.flatMap((it) => [undefined, 'x1'].map((host) => [it[0], host, it[1]] as const)))(
  '%s at %s keeps its place, while other tenants go on',
  (_name, host, kind) => {
    const { world, other, waiters, replies, all } = wake(kind, host);
    expect(world.ask(other, ['INCR', FIRST])).toBe('1');
    expect(waiters[0].replies).toEqual([]);
    world.cluster.until(() => replies().every(({ length }) => length === 2));
    expect(replies()).toEqual(all);
    world.untilReplicated();
    world.expectReplicated();
  },
);

test.each(POPS)('a switchover waits for a woken %s', (_name, kind) => {
  const { world, waiters, all } = wake(kind, 'x1');
  const { cluster } = world;
  expect(cluster.call('shard.failover', { shard: cluster.shardOf(FIRST).id })?.ok).toBe(true);
  cluster.until(() => waiters.every(({ replies }) => replies.length === 2));
  expect(waiters.map(({ replies }) => replies)).toEqual(all.slice(1));
  cluster.until(() => cluster.nodeOf(FIRST) !== world.primary);
  expect(world.ask(world.connect('slow', 'x1'), [kind.size, FIRST])).toBe('0');
});

test.each([undefined, 'x1'])('XREAD at %s returns the entries that woke it', (host) => {
  const world = new World(withMemory, CLOCK_READ_US);
  const [writer, reader] = [world.connect('slow'), world.connect('slow', host)];
  world.ask(writer, ...STREAM);
  const expected = world.ask(writer, ['XREAD', 'STREAMS', SECOND, '0']).replace(SECOND, FIRST);
  reader.send(READ, ['PING']);
  world.cluster.run(100);
  const later = [
    ['XADD', FIRST, '2-0', 'field', 'late'],
    ['XTRIM', FIRST, 'MAXLEN', '5'],
  ];
  world.begin([RENAME, ...later], writer);
  world.cluster.until(() => reader.replies.length === 2);
  expect(reader.replies).toEqual([expected, 'PONG']);
});

test.each(POPS)('another tenant is woken in the same turn as a suspended %s', (_name, kind) => {
  const world = new World(withMemory, CLOCK_READ_US);
  const [writer, waiter] = [world.connect('slow'), world.connect('slow')];
  const [other, reader] = [world.connect('other'), world.connect('other')];
  world.ask(writer, kind.fill);
  world.ask(other, ['XGROUP', 'CREATE', FIRST, 'g', '$', 'MKSTREAM']);
  waiter.send(kind.take(COUNT));
  reader.send(['XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', '0', 'STREAMS', FIRST, '>']);
  world.cluster.run(100);
  // Its key becomes ready at the end of the lock, as when that removes expired keys.
  const { waiting } = world.node();
  const unlocked = waiting.unlocked.bind(waiting);
  vi.spyOn(waiting, 'unlocked').mockImplementationOnce(() => {
    unlocked();
    waiting.flushed(world.node().cluster?.tenants.numbered(2) ?? assert.fail());
  });
  world.begin([evalOf(`redis.call('RENAME', KEYS[2], KEYS[1]) ${spin(100)}`)], writer);
  world.cluster.until(() => waiter.replies.length === 1);
  expect(world.ask(other, ['INCR', SECOND])).toBe('1');
  expect(reader.replies).toEqual([]);
});

const BLOCKING: Array<[string, Request[], Request]> = [
  ...POPS.map(([name, { fill, take }]): [string, Request[], Request] => [
    name,
    [fill],
    take(COUNT),
  ]),
  ['BLPOP', [['RPUSH', SECOND, 'a']], ['BLPOP', FIRST, '0']],
  ['XREAD', STREAM, READ],
  ['a timeout', [['SET', SECOND, 'v']], ['BLPOP', FIRST, '0.2']],
];

test.each(BLOCKING)('SKIP and CACHING NO end with %s', (_name, fill, request) => {
  const world = new World(withMemory, CLOCK_READ_US);
  const [writer, waiter] = [world.connect('slow'), world.connect('slow')];
  world.ask(writer, ...fill);
  world.ask(waiter, ['HELLO', '3'], ['CLIENT', 'TRACKING', 'ON', 'OPTOUT']);
  world.ask(waiter, ['CLIENT', 'CACHING', 'NO']);
  waiter.send(['CLIENT', 'REPLY', 'SKIP'], request, ['STRLEN', '{t}read']);
  world.cluster.run(100);
  world.ask(writer, RENAME);
  world.cluster.until(() => waiter.replies.length > 0);
  world.ask(writer, ['SET', '{t}read', 'v']);
  world.cluster.run(100);
  expect(waiter.replies).toEqual(['0', 'invalidate,{t}read']);
});

test('CACHING YES covers an XREAD that is suspended when it is woken', () => {
  const world = new World(withMemory, CLOCK_READ_US);
  const [writer, reader] = [world.connect('slow'), world.connect('slow')];
  world.ask(writer, ...STREAM);
  world.ask(reader, ['HELLO', '3'], ['CLIENT', 'TRACKING', 'ON', 'OPTIN']);
  world.ask(reader, ['CLIENT', 'CACHING', 'YES']);
  reader.send(READ);
  world.cluster.run(100);
  world.ask(world.begin([RENAME], writer), ['DEL', FIRST]);
  world.untilEnd();
  expect(reader.replies.at(-1)).toBe(`invalidate,${FIRST}`);
});
