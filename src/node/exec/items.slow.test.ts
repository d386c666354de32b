/** A request with very many items is run in batches, and behaves like one command. */
import { expect, test } from 'vitest';
import { sampled } from '../../../test/harness/effort.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { tenantOf } from '../cluster/test-support.ts';

const ITEMS = 4200;
/** Few enough arguments to be run at once. */
const PART = 1050;

type Item = (at: number) => string[];
const itemsOf = (item: Item, count = ITEMS, from = 0): string[] =>
  Array.from({ length: count }, (_, at) => item(from + at)).flat();

/** Names repeat within a request, and some exist before it. */
const name: Item = (at) => [`m${(at * 7) % 3001}`];
const key: Item = (at) => [`{k}${name(at)[0]}`];
const valued = (item: Item) => (at: number) => [...item(at), `${at}`];
const scored: Item = (at) => [`${at % 13}`, ...name(at)];
const placed: Item = (at) => [`${at % 13}`, '1', ...name(at)];
const id: Item = (at) => [`1-${(at * 7) % 3001}`];

/** Each clock read takes so long that the node suspends a command after every batch or two. */
class World extends NodeWorld {
  suspensions = 0;

  constructor() {
    super({ tickUs: 500 });
  }

  ask(...request: string[]): string {
    const { replies } = this.mainClient;
    const { atomic } = this.cacheNode;
    this.request(...request);
    this.until(() => replies.length > 0);
    if (this.cacheNode.atomic !== atomic) this.suspensions++;
    this.received.length = 0;
    return replies.splice(0).join();
  }
}

const STATES = {
  hash: [['HSET', 'k', ...itemsOf(valued(name), 1000)], 'HMGET k', name],
  timed: [['HSET', 'k', ...itemsOf(valued(name), 1000)], `HEXPIRETIME k FIELDS ${PART}`, name],
  set: [['SADD', 'k', ...itemsOf(name, 1000)], 'SMISMEMBER k', name],
  zset: [['ZADD', 'k', ...itemsOf(scored, 1000, 5)], 'ZRANGE k 0 -1 WITHSCORES', () => []],
  list: [['RPUSH', 'k', 'first'], 'LRANGE k 0 -1', () => []],
  keys: [['MSET', ...itemsOf(valued(key), 1000)], 'MGET', key],
  log: [['PFADD', 'k', 'first'], 'PFCOUNT k', () => []],
  stream: [
    ['EVAL', "for n = 1, 200 do redis.call('XADD', 'k', '1-' .. n, 'f', n) end", '1', 'k'],
    'XLEN k',
    () => [],
  ],
} satisfies Record<string, [string[], string, Item]>;

const COMBINE = {
  sum: (replies: string[]) => `${replies.reduce((sum, each) => sum + Number(each), 0)}`,
  last: (replies: string[]) => replies.at(-1),
  first: (replies: string[]) => replies[0],
  array: (replies: string[]) => replies.join(),
};

/** `#` stands for the number of items, and `...` for them. */
const CASES: Array<[string, keyof typeof STATES, Item, keyof typeof COMBINE]> = [
  ['ZADD k GT CH ...', 'zset', scored, 'sum'],
  ['ZADD k NX ...', 'zset', scored, 'sum'],
  ['GEOADD k XX CH ...', 'zset', placed, 'sum'],
  ['ZREM k ...', 'zset', name, 'sum'],
  ['HGETDEL k FIELDS # ...', 'hash', name, 'array'],
  ['ZMSCORE k ...', 'zset', name, 'array'],
  ['HSET k ...', 'hash', valued(name), 'sum'],
  ['HEXPIREAT k 4102444800 NX FIELDS # ...', 'timed', name, 'array'],
  ['MSETEX # ... PX 100000000', 'keys', valued(key), 'last'],
  ['HSETEX k EXAT 4102444800 FIELDS # ...', 'timed', valued(name), 'last'],
  ['SADD k ...', 'set', name, 'sum'],
  ['SREM k ...', 'set', name, 'sum'],
  ['LPUSH k ...', 'list', name, 'last'],
  ['DEL ...', 'keys', key, 'sum'],
  ['MGET ...', 'keys', key, 'array'],
  ['PFADD k ...', 'log', name, 'first'],
  ['XDEL k ...', 'stream', id, 'sum'],
];

const requestOf = (form: string, item: Item, count = ITEMS, from = 0): string[] =>
  form
    .split(' ')
    .flatMap((word) =>
      word === '...' ? itemsOf(item, count, from) : word.replace('#', `${count}`),
    );

test.each(sampled(CASES, 4))('%s equals a series of small requests', (form, state, item, reply) => {
  const world = new World();
  const [load, read, readItem] = STATES[state];
  const outcomeOf = (count: number): unknown[] => {
    world.ask('FLUSHALL');
    world.ask(...load);
    world.suspensions = 0;
    const replies: string[] = [];
    for (let from = 0; from < ITEMS; from += count) {
      replies.push(world.ask(...requestOf(form, item, count, from)));
    }
    expect(world.suspensions).toBe(count === ITEMS ? 1 : 0);
    expect(replies.join()).not.toContain('ERR');
    return [COMBINE[reply](replies), world.ask(...read.split(' '), ...itemsOf(readItem, PART))];
  };
  expect(outcomeOf(ITEMS)).toEqual(outcomeOf(PART));
});

test('a request with one invalid item, or whose condition fails for one, changes nothing', () => {
  const world = new World();
  world.ask('SET', '{k}taken', '1');
  world.ask('HSET', 'hash', 'taken', '1');
  world.ask('XADD', 'stream', '1-7', 'f', '1');
  const { changes } = world.cacheNode;
  expect(
    [
      world.ask('ZADD', 'k', ...itemsOf(scored), 'nx', 'last'),
      world.ask('GEOADD', 'k', ...itemsOf(placed), '200', '0', 'last'),
      world.ask('XDEL', 'stream', ...itemsOf(id), 'last'),
      world.ask('HSET', 'k', ...itemsOf(valued(name)), 'last'),
      world.ask('MSET', ...itemsOf(valued(key)), '{k}'.padEnd(70_000), '1'),
      world.ask('SADD', 'hash', ...itemsOf(name)),
      world.ask('MSETNX', ...itemsOf(valued(key)), '{k}taken', '2'),
      world.ask(
        'HSETEX',
        'hash',
        'FNX',
        'FIELDS',
        `${ITEMS + 1}`,
        ...itemsOf(valued(name)),
        'taken',
        '2',
      ),
    ].map((reply) => reply.slice(0, 20)),
  ).toEqual([
    ...[
      'ERR value is not a v',
      'ERR invalid longitud',
      'ERR Invalid stream I',
      'ERR wrong number of ',
    ],
    ...['ERR key of 70000 byt', 'WRONGTYPE Operation ', '0', '0'],
  ]);
  expect(world.cacheNode.changes).toBe(changes);
  // A name that is repeated did not exist before the command.
  expect(world.ask('MSETNX', ...itemsOf(valued(key)))).toBe('1');
  expect(world.ask('DBSIZE')).toBe('3004');
});

test('a request that does not fit in memory changes nothing, and a removal still works', () => {
  const world = new World();
  world.pushTenants(2, [tenantOf('default', 0, { policy: 'noeviction' })]);
  world.run(50);
  const large: Item = (at) => [`${at}`.padEnd(2000)];
  expect(world.ask('SADD', 'k', ...itemsOf(large))).toBe(`${ITEMS}`);
  expect(world.ask('SADD', 'k', ...itemsOf(large, ITEMS, ITEMS))).toMatch(/^OOM/);
  expect(world.ask('SCARD', 'k')).toBe(`${ITEMS}`);
  expect(world.ask('SREM', 'k', ...itemsOf(large))).toBe(`${ITEMS}`);
});

test('each keyspace event is sent once, and a read counts as one hit', () => {
  const world = new World();
  world.ask('CONFIG', 'SET', 'notify-keyspace-events', 'KA');
  const { replies } = world.connect('node', ['SUBSCRIBE', '__keyspace@0__:k']);
  world.run(50);
  world.ask('SADD', 'k', ...itemsOf(name));
  world.ask('SMISMEMBER', 'k', ...itemsOf(name));
  expect(world.cacheNode.defaultDomain.hits).toBe(1);
  world.ask('SREM', 'k', ...itemsOf(name));
  world.ask('RPUSH', 'k', ...itemsOf(() => ['same']));
  world.ask('LREM', 'k', '0', 'same');
  world.run(50);
  const events = replies.slice(1).map((reply) => reply.split(',').at(-1));
  expect(events).toEqual(['sadd', 'srem', 'del', 'rpush', 'lrem', 'del']);
});

test.each([
  ['LPOP k #', 'list', name],
  ['ZPOPMAX k #', 'zset', (at: number) => [`${at % 13}`, `m${at}`]],
] as const)('%s in steps equals small pops', (form, state, item) => {
  const world = new World();
  for (const count of [ITEMS - PART, ITEMS]) {
    const outcomeOf = (each: number): string[] => {
      world.ask('FLUSHALL');
      world.ask(state === 'list' ? 'RPUSH' : 'ZADD', 'k', ...itemsOf(item));
      const pop = (): string => world.ask(...requestOf(form, item, each));
      return [Array.from({ length: count / each }, pop).join(), world.ask('DBSIZE'), pop()];
    };
    expect(outcomeOf(count)).toEqual(outcomeOf(PART));
  }
});

test.each([
  ['MSET', 'MGET'],
  ['HSET k', 'HMGET k'],
])('after %s, %s of a few large values takes steps', (write, read) => {
  const world = new World();
  const names = itemsOf((at) => [`{k}${at % 7}`], 300);
  const valueOf = (each: string): string => (each.endsWith('0') ? '' : each.repeat(12_000));
  for (const each of new Set(names)) world.ask(...write.split(' '), each, valueOf(each));
  const reply = world.ask(...read.split(' '), ...names);
  expect(world.suspensions).toBe(1);
  expect(reply === names.map(valueOf).join()).toBe(true);
});

test.each([
  ['LPOP k 20', 'RPUSH', 0],
  ['RPOP k 20', 'LPUSH', 0],
  ['ZPOPMIN k 20', 'ZADD', -1],
  ['ZPOPMAX k 20', 'ZADD', 1],
  ['ZREMRANGEBYRANK k 0 19', 'ZADD', -1],
])('%s takes steps if those elements are far larger than the others', (form, add, score) => {
  const world = new World();
  const scoreOf = (value: number): string[] => (add === 'ZADD' ? [`${value}`] : []);
  for (let at = 0; at < 20; at++) world.ask(add, 'k', ...scoreOf(score), `${at}`.padEnd(100_000));
  const small: Item = (at) => [...scoreOf(0), `${at}`];
  for (let from = 0; from < 20_000; from += 2000)
    world.ask(add, 'k', ...itemsOf(small, 2000, from));
  world.suspensions = 0;
  world.ask(...form.split(' '));
  expect(world.suspensions).toBe(1);
  expect(world.ask(add === 'ZADD' ? 'ZCARD' : 'LLEN', 'k')).toBe('20000');
  expect(Number(world.ask('MEMORY', 'USAGE', 'k'))).toBeLessThan(1_000_000);
});
