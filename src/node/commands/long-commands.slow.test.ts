/**
 * No command's work or reply grows with the product of its arguments and its data. Every command
 * gets the same requests, and work is measured in memory accesses, not time.
 */
import { expect, test } from 'vitest';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { COMMANDS } from './index.ts';

const KIB = 1024;
const REPLY_BYTES_MAX = 1024 * KIB;
const REPEATS = 1000;
const LONG = 'x'.repeat(100 * KIB);
const times = (count: number, ...words: string[]): string[] =>
  Array.from({ length: count }, () => words).flat();
const numbers = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at}`);

/** Records the most work in one turn of the event loop, and the largest reply buffer. */
class MeteredWorld extends NodeWorld {
  accessesMax = 0;
  bufferBytesMax = 0;
  #accesses = 0;

  /** @param tickUs see `NodeWorldOptions`: with it, steps end by time */
  constructor(tickUs = 0) {
    super({ tickUs });
    const node = this.cacheNode;
    const { arena } = node.engine;
    const [octets, beginBatch] = [arena.octets.bind(arena), node.beginBatch.bind(node)];
    node.settings.outputBytesMax = REPLY_BYTES_MAX;
    arena.octets = (ref) => {
      this.accessesMax = Math.max(this.accessesMax, ++this.#accesses);
      this.bufferBytesMax = Math.max(this.bufferBytesMax, node.out.length);
      return octets(ref);
    };
    node.beginBatch = () => {
      this.#accesses = 0;
      beginBatch();
    };
  }

  #isBusy(): boolean {
    const { length } = this.received;
    this.run(30);
    return length === 0 || this.received.length > length;
  }

  reply(...requests: ReadonlyArray<readonly string[]>): string {
    this.accessesMax = this.bufferBytesMax = 0;
    this.send(...requests);
    this.run(5);
    for (let wait = 0; wait < 50 && this.#isBusy(); wait++) this.run(50);
    return this.received.splice(0).join('');
  }
}

/** Data for key `k`, by command group. `long` has one long element named 1; `many` has many. */
const DATA: Readonly<Record<string, Record<'long' | 'many', string[][]>>> = {
  string: { long: [['SET', 'k', LONG]], many: [['SET', 'k', '1']] },
  hash: {
    long: [['HSET', 'k', '1', LONG]],
    many: [['HSET', 'k', ...numbers(200).flatMap((at) => [at, at])]],
  },
  set: { long: [['SADD', 'k', LONG]], many: [['SADD', 'k', ...numbers(200)]] },
  'sorted-set': {
    long: [['ZADD', 'k', '1', LONG]],
    many: [['ZADD', 'k', ...numbers(200).flatMap((at) => [at, at])]],
  },
  list: { long: [['RPUSH', 'k', LONG]], many: [['RPUSH', 'k', ...numbers(200)]] },
  stream: {
    long: [['XADD', 'k', '1', 'f', LONG]],
    many: numbers(200).map((at) => ['XADD', 'k', `1-${at}`, 'f', 'v']),
  },
};
const OF_GROUP = ['XGROUP CREATE k g 0', 'XREADGROUP GROUP g c STREAMS k >'].map((it) =>
  it.split(' '),
);
const GROUP_OF: Readonly<Record<string, string>> = { bitmap: 'string', generic: 'list' };

const KEYS = times(REPEATS, 'k');
const ONES = times(REPEATS, '1');
const COUNT = `${REPEATS}`;
/** Ways to repeat an argument, or to ask for repeats. Each command takes at most a few of them. */
const ARGUMENTS = [
  ...[
    KEYS,
    ['{k}to', ...KEYS],
    [COUNT, ...KEYS],
    ['{k}to', COUNT, ...KEYS],
    ['OR', '{k}to', ...KEYS],
  ],
  ...[
    ['k', ...ONES],
    ['k', 'FIELDS', COUNT, ...ONES],
    ['k', '-40'],
    ['k', '-40', 'WITHVALUES'],
  ],
  ['k', 'ALPHA', ...times(REPEATS, 'GET', '#')],
  ['k', 'g', 'c', '0', ...ONES],
  ['STREAMS', ...KEYS, ...times(REPEATS, '0')],
  ['GROUP', 'g', 'c', 'STREAMS', ...KEYS, ...times(REPEATS, '0')],
];

test.each(Object.keys(DATA))(
  'commands on a %s do bounded work however often arguments repeat @all',
  (type) => {
    const commands = COMMANDS.filter(
      ({ group, arity, keys, flags }) =>
        (GROUP_OF[group] ?? group) === type &&
        arity < 0 &&
        keys !== undefined &&
        // These would block forever.
        (!flags.includes('blocking') || group === 'stream'),
    );
    const world = new MeteredWorld();
    const excesses: string[] = [];
    for (const { name } of commands) {
      for (const args of ARGUMENTS) {
        for (const data of Object.values(DATA[type])) {
          world.reply(['DEL', 'k'], ...data, ...(type === 'stream' ? OF_GROUP : []));
          const reply = world.reply([name, ...args]);
          const request = `${name} ${args.slice(0, 4).join(' ')}`;
          if (world.accessesMax > 100 * REPEATS)
            excesses.push(`${request}: ${world.accessesMax} accesses`);
          if (world.bufferBytesMax > 2 * REPLY_BYTES_MAX) excesses.push(`${request}: buffer`);
          if (reply.endsWith('closed')) throw new Error(`${request}: disconnected`);
        }
      }
    }
    expect(commands.length).toBeGreaterThan(3);
    expect(excesses).toEqual([]);
  },
);

test.each([
  ['RPUSH k', 'LPOP k 20', 'LLEN'],
  ['RPUSH k', 'LMPOP 1 k RIGHT COUNT 20', 'LLEN'],
  ['RPUSH k', 'BLMPOP 0 1 k LEFT COUNT 20', 'LLEN'],
  ['SADD k', 'SPOP k 20', 'SCARD'],
  ['ZADD k 1', 'ZPOPMAX k 20', 'ZCARD'],
  ['ZADD k 1', 'BZMPOP 0 1 k MIN COUNT 20', 'ZCARD'],
])('after %s, %s removes nothing if its reply exceeds the limit', (add, pop, size) => {
  const world = new MeteredWorld();
  world.reply(...numbers(20).map((at) => [...add.split(' '), at + LONG]));
  expect(world.reply(pop.split(' '))).toMatch(/^-ERR the reply has /);
  expect(world.reply([size, 'k'])).toBe(':20\r\n');
});

test.each([
  ['SET k', 'GETSET k new'],
  ['SET k', 'SET k new GET'],
  ['SET k', 'GETEX k PXAT 1'],
  ['SET k', 'LEASE.GET k'],
  ['RPUSH k', 'LMOVE k {k}other LEFT LEFT'],
  ['RPUSH k', 'BRPOPLPUSH k {k}other 0'],
])('after %s, %s changes nothing if its reply exceeds the limit', (add, write) => {
  const world = new MeteredWorld();
  world.reply([...add.split(' '), 'v'.repeat(REPLY_BYTES_MAX + 1)]);
  const before = world.reply(['MEMORY', 'USAGE', 'k']);
  expect(world.reply(write.split(' '))).toMatch(/^-ERR the reply has /);
  expect(world.reply(['MEMORY', 'USAGE', 'k'])).toBe(before);
});

const ENTRIES = numbers(20).map((at) => ['XADD', 'k', `1-${at}`, 'f', LONG]);
const READ_ONE = 'XREADGROUP GROUP g c COUNT 1 STREAMS k >'.split(' ');

test.each([
  [0, 'XREADGROUP GROUP g c STREAMS k >', 'XREADGROUP GROUP g c COUNT 2 STREAMS k >'],
  [20, 'XREADGROUP GROUP g c STREAMS k 0', 'XREADGROUP GROUP g c COUNT 2 STREAMS k 0'],
  [20, 'XAUTOCLAIM k g other 0 0', 'XAUTOCLAIM k g other 0 0 COUNT 2'],
  [20, 'XAUTOCLAIM k g other 0 0', 'XAUTOCLAIM k g other 0 0 JUSTID'],
  [20, 'XAUTOCLAIM k g other 0 0', 'XAUTOCLAIM k g other 999999 0'],
])(
  'with %i pending entries, %s is refused without an effect, and %s works',
  (read, long, short) => {
    const world = new MeteredWorld();
    world.reply(['XGROUP', 'CREATE', 'k', 'g', '0', 'MKSTREAM'], ...ENTRIES);
    for (let left = read; left > 0; left--) world.reply(READ_ONE);
    const pending = () => world.reply(['XPENDING', 'k', 'g'], ['XINFO', 'GROUPS', 'k']);
    const before = pending();
    expect(world.reply(long.split(' '))).toMatch(/^-ERR the reply has /);
    expect(pending()).toBe(before);
    expect(world.reply(short.split(' '))).toMatch(/^\*/);
  },
);

const MANY = 24_000;
const inBatches = (request: string, wordsOf: (at: number) => string[]): string[][] =>
  Array.from({ length: MANY / 1000 }, (_, batch) => [
    ...request.split(' '),
    ...numbers(1000).flatMap((at) => wordsOf(batch * 1000 + Number(at))),
  ]);

test.each([
  ['LREM k 0 a', ['RPUSH k', (at: number) => [at % 2 ? 'a' : `${at}`]], 'LRANGE k 0 -1'],
  ['LREM k -7000 a', ['RPUSH k', (at: number) => [at % 3 ? 'a' : `${at}`]], 'LRANGE k 0 -1'],
  ['ZPOPMIN k 11000', ['ZADD k', (at: number) => [`${at}`, `${at}`]], 'ZRANGE k 0 -1'],
  ['ZMPOP 1 k MAX COUNT 11000', ['ZADD k', (at: number) => [`${at}`, `${at}`]], 'ZRANGE k 0 -1'],
] as const)(
  '%s gives the same result in steps as in a single turn',
  (request, [add, wordsOf], read) => {
    const results = [false, true].map((isAtOnce) => {
      // While the clock stands still, a transaction is not suspended.
      const world = new MeteredWorld(isAtOnce ? 0 : 700);
      world.reply(['DEL', 'k'], ...inBatches(add, wordsOf));
      if (isAtOnce) world.reply(['MULTI'], request.split(' '));
      const reply = world.reply(isAtOnce ? ['EXEC'] : request.split(' ')).replace(/^\*1\r\n/, '');
      return { accesses: world.accessesMax, data: reply + world.reply(read.split(' ')) };
    });
    expect(results[0].data === results[1].data).toBe(true);
    expect(results[0].accesses).toBeLessThan(results[1].accesses / 2);
  },
);

test('pending entries are listed and dumped in steps, and the dump restores them', () => {
  const world = new MeteredWorld();
  world.cacheNode.settings.outputBytesMax = 64 * REPLY_BYTES_MAX;
  world.reply(
    ...numbers(MANY).map((at) => ['XADD', 'k', `${at}-1`, `f${Number(at) % 7 && 1}`, at]),
  );
  const read = (consumer: string, count: number) =>
    `XREADGROUP GROUP g ${consumer} COUNT ${count} STREAMS k >`.split(' ');
  world.reply(
    OF_GROUP[0],
    read('few', 3),
    ...numbers(24).map((at) => read(`c${Number(at) % 2}`, 1000)),
  );
  const idsOf = (request: string): string[] =>
    world.reply(request.split(' ')).match(/\d+-1/g) ?? [];
  expect(idsOf('XPENDING k g 1 + 9 few')).toEqual(['1-1', '2-1']);
  expect(idsOf('XPENDING k g 1001 + 3 c1')).toEqual(['1003-1', '1004-1', '1005-1']);
  expect(idsOf('XPENDING k g IDLE 600000 - + 10 c0')).toEqual([]);
  expect(world.accessesMax).toBeLessThan(MANY / 10);
  const copy = "return redis.call('RESTORE', KEYS[2], 0, redis.call('DUMP', KEYS[1]))";
  world.reply(['EVAL', copy, '2', 'k', '{k}2']);
  world.run(60_000);
  world.received.length = 0;
  const [before, after] = ['k', '{k}2'].map((key) => world.reply(['DUMP', key]));
  expect(before.length).toBeGreaterThan(MANY * 40);
  expect(after === before).toBe(true);
});

test.each([
  ['SORT k BY w* LIMIT 0 1', /^\*1\r\n\$1\r\n0\r\n$/],
  ['XAUTOCLAIM x g d 0 0 COUNT 2000 JUSTID', /^\*3\r\n\$3\r\n0-0\r\n\*\d{3,4}\r\n/],
])('%s does not put the lease at risk', (request, reply) => {
  const world = new NodeWorld({ tickUs: 3000 });
  world.cacheNode.defaultDomain.slot = 0;
  const entries = numbers(1000).map((at) => ['XADD', 'x', `1-${at}`, 'f', 'v']);
  const group = OF_GROUP.map((words) => words.map((word) => (word === 'k' ? 'x' : word)));
  world.send(...inBatches('RPUSH k', (at) => [`${at}`]), ...entries, ...group);
  world.run(5000);
  world.received.length = 0;
  world.request(...request.split(' '));
  // Each of about 200 slices reads this slow clock some 20 times.
  world.until(() => {
    expect(world.cacheNode.cluster?.isOpenNow()).toBe(true);
    return world.received.length > 0;
  }, 20_000);
  expect(world.received.join('')).toMatch(reply);
});

test.each(['RPUSH k', 'ZADD k', 'SADD k'])(
  'after %s, an unsorted page of SORT reads only itself',
  (add) => {
    const world = new MeteredWorld();
    world.reply(...inBatches(add, (at) => times(add === 'ZADD k' ? 2 : 1, `${at}`)));
    const sort = (...options: string[]): string[] =>
      world
        .reply(['SORT', 'k', 'BY', 'nosort', ...options])
        .split('\r\n')
        .filter((line) => /^\d/.test(line));
    for (const order of ['ASC', 'DESC']) {
      const all = sort(order);
      expect(all).toHaveLength(MANY);
      for (const offset of [0, 1, 777, MANY / 2, MANY - 3, MANY]) {
        expect(sort(order, 'LIMIT', `${offset}`, '10')).toEqual(all.slice(offset, offset + 10));
        expect(world.accessesMax).toBeLessThan(30);
      }
    }
  },
);
