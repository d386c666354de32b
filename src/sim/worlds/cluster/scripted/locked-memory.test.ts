/** Writes of one tenant on a full node, while a suspended script keeps the largest tenant from eviction. */
import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import {
  evalOf,
  FIRST,
  incr,
  SECOND,
  spin,
  WORK,
  World,
  type Request,
} from '../../../../../test/harness/simulated/suspended-work.ts';
import {
  besideLargest,
  keysOf,
  LARGE_WRITES,
  MIB,
  roomy,
  update,
  VALUE,
} from '../../../../../test/harness/simulated/locked-memory.ts';

describe.each([true, false])(
  'beside the largest tenant, which has removed its keys: %s @all',
  (isRemoved) => {
    test.each(Object.entries(LARGE_WRITES))(
      'a large %s waits, and evicts nothing meanwhile',
      (_, requests) => {
        const { world, owner, writer, expectUnharmed } = besideLargest(isRemoved);
        writer.send(...requests);
        world.cluster.run(2000);
        const evicted = [...(world.node().cluster?.tenants.domains() ?? [])].map(
          (it) => it.evicted,
        );
        expect([Math.max(...evicted), owner.replies]).toEqual([0, []]);
        expect(writer.replies).toHaveLength(requests.length - 1);
        world.cluster.until(() => writer.replies.length === requests.length);
        expect(writer.replies.at(-1)).toMatch(/^(OK|16000001)/);
        expectUnharmed();
      },
    );

    test('small writes evict no third tenant', () => {
      const { world, owner, writer, expectUnharmed } = besideLargest(isRemoved);
      for (const key of keysOf(150)) expect(world.ask(writer, ['SET', key, VALUE])).toBe('OK');
      expect(owner.replies).toEqual([]);
      expectUnharmed();
    });

    test.each([
      ["for at = 1, 130 do redis.call('SET', '{t}new' .. at, ARGV[1]) end", 1],
      ["for at = 1, 130 do redis.call('SET', '{t}new' .. at, ARGV[1]) end", 20],
      ["redis.call('SETRANGE', '{t}new', 6000000, 'x') redis.call('COPY', '{t}new', '{t}copy')", 1],
    ])('a script that has written waits for memory: %s, %i', (writes, rounds) => {
      const { world, writer, expectUnharmed } = besideLargest(isRemoved, rounds);
      const script = `redis.call('SET', KEYS[1], 1) ${writes} return 'whole'`;
      expect(world.ask(writer, ['EVAL', script, '1', FIRST, VALUE])).toBe('whole');
      expectUnharmed();
    });
  },
);

const SET_EX = "return redis.call('SETEX', KEYS[1], 999, ARGV[1])";
const SMALL_WRITES: Record<string, (key: string) => Request[]> = {
  commands: (key) => [['SETEX', key, '999', VALUE]],
  transactions: (key) => [['MULTI'], ['INCR', FIRST], ['SETEX', key, '999', VALUE], ['EXEC']],
  scripts: (key) => [['EVAL', SET_EX, '1', key, VALUE]],
};

test('what needs no memory does not wait when a noeviction tenant can borrow no more @all', () => {
  const { world, owner, writer } = besideLargest(false);
  update(world, 'other', { policy: 'noeviction', maxMemoryBytes: 20 * MIB });
  world.ask(writer, ['MSET', FIRST, '1', SECOND, 'me']);
  writer.send(...keysOf(90).map((key) => ['SET', key, VALUE]));
  world.cluster.run(1500);
  const client = world.connect('other');
  const unlock = "if redis.call('GET', KEYS[2]) == 'me' then return redis.call('DEL', KEYS[2]) end";
  expect([
    world.ask(client, ['INCR', FIRST]),
    world.ask(client, evalOf("return redis.call('GET', KEYS[1])")),
    world.ask(client, evalOf(unlock)),
    world.ask(client, ['MULTI'], ['EXISTS', FIRST], ['DEL', FIRST], ['EXEC']),
  ]).toEqual(['2', '2', '1', '1,1']);
  expect([owner.replies, writer.replies.length < 90]).toEqual([[], true]);
});

test.each(Object.entries(SMALL_WRITES))(
  'small %s of a noeviction tenant wait when they can borrow no more @all',
  (_, writeOf) => {
    const { world, owner, writer, expectUnharmed } = besideLargest(false);
    update(world, 'other', { policy: 'noeviction', maxMemoryBytes: 20 * MIB });
    const requests = keysOf(90).flatMap(writeOf);
    writer.send(...requests);
    world.cluster.run(1500);
    expect([owner.replies, writer.replies.length < requests.length]).toEqual([[], true]);
    world.cluster.until(() => writer.replies.length === requests.length);
    expect(writer.replies.splice(0).join()).not.toContain('OOM');
    expect(world.ask(writer, ['EXISTS', ...keysOf(90)])).toBe('90');
    expectUnharmed();
  },
);

test.each(Object.entries(SMALL_WRITES))(
  'small %s with a TTL are not refused under a volatile policy @all',
  (_, writeOf) => {
    const { world, writer, expectUnharmed } = besideLargest(false);
    update(world, 'other', { policy: 'volatile-lru' });
    // All its keys with a TTL are then borrowed.
    for (const key of keysOf(45)) world.ask(writer, ['SET', `${key}kept`, VALUE]);
    const requests = keysOf(60).flatMap(writeOf);
    writer.send(...requests);
    world.cluster.until(() => writer.replies.length === requests.length);
    expect(writer.replies.splice(0).join()).not.toContain('OOM');
    expectUnharmed();
  },
);

test.each(['lru', 'volatile-lru'])(
  'under %s, transactions on the only evictable key wait, and are whole @all',
  (policy) => {
    const { world, writer, expectUnharmed } = besideLargest(false);
    update(world, 'other', { policy });
    world.ask(writer, ['FLUSHDB']);
    const push = ['RPUSH', SECOND, VALUE.slice(50_000)];
    const requests = keysOf(170).flatMap(() => [
      ['MULTI'],
      ['INCR', FIRST],
      push,
      ['EXPIRE', SECOND, '999'],
      ['EXEC'],
    ]);
    writer.send(...requests);
    world.cluster.until(() => writer.replies.length === requests.length);
    expect(writer.replies.splice(0).join()).not.toContain('OOM');
    expectUnharmed();
  },
);

test('a tenant that has only deferred an eviction does not wait for a lock @all', () => {
  const { world, owner, writer } = besideLargest(false);
  update(world, 'other', { policy: 'lru' });
  for (const key of keysOf(80)) world.ask(writer, ['SET', `${key}new`, VALUE]);
  (world.node().cluster?.tenants.numbered(2) ?? assert.fail()).isOverdrawn = true;
  expect([world.ask(writer, ['SET', FIRST, VALUE]), owner.replies]).toEqual(['OK', []]);
});

test('a script that uses the headroom costs a small tenant no more than it writes @all', () => {
  const { world, writer, owner, expectUnharmed } = besideLargest(false);
  world.untilEnd();
  const keys = keysOf(220);
  const script = `redis.call('EXISTS', unpack(KEYS))
    for _, key in ipairs(KEYS) do redis.call('APPEND', key, ARGV[1]) end ${spin(3000)}`;
  owner.replies.length = 0;
  world.begin([['EVAL', script, '220', ...keys, 'x'.repeat(28_000)]], owner);
  // That is beyond the half of the headroom that others may borrow.
  world.cluster.until(() => world.node().engine.arena.bytesLive > 34_500_000);
  for (const key of keysOf(20)) expect(world.ask(writer, ['SET', `${key}new`, 'v'])).toBe('OK');
  expect(Number(world.ask(writer, ['EXISTS', ...keysOf(5)]))).toBeGreaterThanOrEqual(4);
  expect(owner.replies).toEqual([]);
  expectUnharmed();
});

test('a script does not wait for locks that keep no memory from it @all', () => {
  const world = new World(roomy);
  update(world, 'other', { maxMemoryBytes: 15 * MIB });
  const writer = world.connect('other');
  for (const key of keysOf(35)) world.ask(writer, ['ZADD', SECOND, '1', key + VALUE]);
  const owner = world.begin(WORK.script(5000));
  const script =
    "redis.call('INCR', KEYS[1]) return redis.call('ZRANGESTORE', '{t}top', KEYS[2], 0, 0)";
  expect([world.ask(writer, evalOf(script)), owner.replies]).toEqual(['1', []]);
});

test('small changes of large keys do not wait on a full node, and a large result does @all', () => {
  const { world, writer, owner, expectUnharmed } = besideLargest(false);
  world.untilEnd();
  world.ask(writer, ['SETRANGE', '{t}bits', '3000000', 'x']);
  for (const key of keysOf(45)) world.ask(writer, ['ZADD', '{t}ranks', '1', key + VALUE]);
  owner.replies.length = 0;
  world.begin(WORK.script(5000), owner);
  const small = [
    ['SETBIT', '{t}bits', '7', '1'],
    ['BITFIELD', '{t}bits', 'SET', 'u8', '#1', '1'],
    ['BITFIELD', '{t}bits', 'SET', '4294967296', '#1', '1'],
    ['SETRANGE', '{t}bits', '9', 'x'],
    ['ZRANGESTORE', '{t}top', '{t}ranks', '0', '0'],
  ];
  for (const words of small) {
    world.ask(writer, words, [
      'EVAL',
      "redis.call('INCR', KEYS[1]) redis.call(unpack(ARGV))",
      '1',
      FIRST,
      ...words,
    ]);
    expect(owner.replies, words[0]).toEqual([]);
  }
  expect(world.ask(writer, ['ZUNIONSTORE', '{t}all', '1', '{t}ranks'])).toBe('45');
  expect(owner.replies).toEqual(['1']);
  expectUnharmed();
});

test('a lock does not begin on the keys that a large write is to evict @all', () => {
  const { world, writer, owner, expectUnharmed } = besideLargest(false, 1, 1000);
  world.untilEnd();
  writer.send(['MSET', ...keysOf(1500).flatMap((key) => [`${key}new`, 'x'.repeat(10_000)])]);
  world.cluster.stepUntil(1, () => world.node().engine.allocator.capacity.reservedBytes > 0);
  owner.send(...WORK.script(3000));
  world.cluster.until(() => writer.replies.length > 0);
  expect(writer.replies.splice(0)).toEqual(['OK']);
  expect(world.node().engine.arena.bytesLive).toBeLessThan(34 * MIB);
  expect(world.ask(writer, ['EXISTS', ...keysOf(5)])).toBe('5');
  expectUnharmed();
});

test("the largest tenant's own large write waits for one that evicts from it @all", () => {
  const { world, writer, owner } = besideLargest(false, 1, 1000);
  world.untilEnd();
  owner.replies.length = 0;
  writer.send(['SETRANGE', '{t}new', '9000000', 'x']);
  world.cluster.stepUntil(1, () => world.node().engine.allocator.capacity.reservedBytes > 0);
  owner.send(['SETRANGE', '{t}new', '6000000', 'x']);
  world.cluster.stepUntil(1, () => writer.replies.length + owner.replies.length > 0);
  expect([writer.replies.splice(0), owner.replies]).toEqual([['9000001'], []]);
  expect(world.ask(writer, ['EXISTS', ...keysOf(5)])).toBe('5');
});

const ELEMENTS = keysOf(45).map((key) => key + VALUE);
/** Each stores about 4.5 MB of the source `{t}s` at `{t}d`. */
const STORING: Record<string, readonly [source: Request, ...requests: string[]]> = {
  string: [['SET', '{t}s', ELEMENTS.join('')], 'BITOP NOT {t}d {t}s', 'COPY {t}s {t}d'],
  set: [
    ['SADD', '{t}s', ...ELEMENTS],
    'SUNIONSTORE {t}d {t}s',
    'SORT {t}s ALPHA STORE {t}d',
    'COPY {t}s {t}d',
  ],
};

test.each(
  Object.entries(STORING).flatMap(([type, [source, ...requests]]) =>
    requests.flatMap((request) =>
      ['alone', 'in a script'].map((way) => ({ type, source, words: request.split(' '), way })),
    ),
  ),
)(
  '$words.0 of a $type, $way, waits and evicts no key of its own @all',
  ({ source, words, way }) => {
    const { world, writer, owner, expectUnharmed } = besideLargest(false);
    world.untilEnd();
    world.ask(writer, source);
    owner.replies.length = 0;
    world.begin(WORK.script(3000), owner);
    const script = "redis.call('INCR', KEYS[1]) return redis.call(unpack(ARGV))";
    const request = way === 'alone' ? words : ['EVAL', script, '1', FIRST, ...words];
    expect([world.ask(writer, request), owner.replies]).toEqual([
      expect.stringMatching(/^\d+$/),
      ['1'],
    ]);
    expect(world.ask(writer, ['EXISTS', '{t}s', '{t}d', ...keysOf(5)])).toBe('7');
    expectUnharmed();
  },
);

test.each(['DEL', 'INCR'])(
  'a script with a large argument waits again at its first write, %s @all',
  (first) => {
    const { world, writer, expectUnharmed } = besideLargest(false, 20);
    const script = `${spin(100)} redis.call('${first}', KEYS[1]) return redis.call('SET', KEYS[1], ARGV[1])`;
    expect(world.ask(writer, ['EVAL', script, '1', FIRST, VALUE.repeat(52)])).toBe('OK');
    expectUnharmed();
  },
);

test.each([
  { way: 'MSET', size: 24, reserved: 20, isLargestLocked: true },
  { way: 'COPY', size: 24, reserved: 20, isLargestLocked: true },
  { way: 'MSET', size: 150, reserved: 230, isLargestLocked: false },
])(
  "$way of $size values waits for another tenant's reservation of $reserved @all",
  ({ way, size, reserved, isLargestLocked }) => {
    const { world, writer, owner } = besideLargest(false);
    world.untilEnd();
    const reserver = world.cluster.connect(world.primary);
    world.ask(reserver, ['AUTH', 'idle', 'any']);
    if (way === 'COPY') world.ask(writer, ['SADD', FIRST, ...keysOf(size).map((it) => it + VALUE)]);
    for (const key of keysOf(300)) world.ask(owner, ['SET', key, VALUE]);
    const sets = keysOf(reserved).map((key) => ['SET', `${key}new`, VALUE]);
    world.begin([['MULTI'], evalOf(spin(3000)), ...sets, ['EXEC']], reserver);
    world.cluster.until(() => world.node().engine.allocator.capacity.reservedBytes > 0);
    if (isLargestLocked) owner.send(...WORK.script(6000));
    world.cluster.run(100);
    const pairs = keysOf(size).flatMap((key) => [`${key}new`, VALUE]);
    const request = way === 'COPY' ? ['COPY', FIRST, SECOND] : ['MSET', ...pairs];
    expect(world.ask(writer, request)).toBe(way === 'COPY' ? '1' : 'OK');
    world.untilEnd();
    expect(reserver.replies.at(-1)).toMatch(/(,OK)+$/);
  },
);

const ROUNDS = 20;
const scriptsOf = (count: number, ms: number): Request[] =>
  Array.from({ length: count }, () => evalOf(`${spin(ms)} return 1`));

/** Two tenants fill the node, and run long scripts back to back, so that one is always locked. */
function besideTwo(
  clockReadUs?: number,
  scripts = [scriptsOf(ROUNDS, 230), scriptsOf(ROUNDS, 370)],
) {
  const { world, writer, owner } = besideLargest(false, 1, clockReadUs);
  world.untilEnd();
  const second = world.cluster.connect(world.primary);
  world.ask(second, ['AUTH', 'idle', 'any']);
  for (const key of keysOf(160)) world.ask(second, ['SET', key, VALUE]);
  owner.replies.length = 0;
  owner.send(...scripts[0]);
  second.send(...scripts[1]);
  world.cluster.run(100);
  return { world, writer, loopers: [owner, second] };
}

const PAIRS = keysOf(600).map((key) => [`${key}new`, 'x'.repeat(10_000)]);
const FAIR_WRITES: Record<string, Request[]> = {
  SETRANGE: [['SETRANGE', '{t}new', '6000000', 'x']],
  MSET: [['MSET', ...PAIRS.flat()]],
  MULTI: [['MULTI'], ...PAIRS.map((pair) => ['SET', ...pair]), ['EXEC']],
  script: [evalOf(`${incr(1)} return redis.call('SETRANGE', '{t}new', 6000000, 'x')`)],
};

test.each(Object.entries(FAIR_WRITES))(
  'two tenants that are locked by turns do not keep out a large %s @all',
  (_, requests) => {
    const { world, writer, loopers } = besideTwo(1000);
    expect(world.ask(writer, ...requests)).toMatch(/^(OK|6000001)/);
    // One goes on while the write evicts from the other.
    expect(Math.min(...loopers.map(({ replies }) => replies.length))).toBeLessThan(ROUNDS - 5);
    expect(world.ask(writer, ['EXISTS', ...keysOf(5)])).toBe('5');
    world.cluster.until(() => loopers.every(({ replies }) => replies.length === ROUNDS));
    expect(loopers.flatMap(({ replies }) => replies).join('')).toBe('1'.repeat(2 * ROUNDS));
  },
);

test.each(['SETRANGE', 'SETRANGE in MULTI'] as const)(
  'a large %s outwaits the long commands of two tenants, rather than fail @all',
  (way) => {
    const pipelines = [90_000, 130_000].map((count) =>
      Array.from({ length: 6 }, () => ['EXISTS', ...Array<string>(count).fill(FIRST)]),
    );
    const { world, writer } = besideTwo(1000, pipelines);
    world.cluster.stepUntil(1, () => world.node().suspensions.isUsed);
    expect(world.ask(writer, ...LARGE_WRITES[way])).toMatch(/^(OK,)?16000001$/);
  },
);

/** Its growth is not certain, so it evicts as it writes. */
const HSET = [
  ['HSET', FIRST, 'f', 'v'],
  ['HSET', FIRST, ...PAIRS.flat()],
];

const HUGE = 'x'.repeat(6_000_000);

test.each([
  ['HSET', FIRST, 'f', HUGE],
  ['ZADD', FIRST, 'GT', '1', HUGE],
])('%s of a large element that exists waits for the room of its copy @all', (...request) => {
  const { world, writer, loopers } = besideTwo(1000, [[], []]);
  world.ask(writer, request);
  for (const client of loopers)
    for (const key of keysOf(160)) world.ask(client, ['SET', key, VALUE]);
  for (const [at, client] of loopers.entries()) client.send(...scriptsOf(ROUNDS, 230 + 140 * at));
  world.cluster.until(() => loopers.every(({ replies }) => replies.length > 0));
  expect(world.ask(writer, request)).toBe('0');
  expect(world.ask(writer, ['EXISTS', ...keysOf(5)])).toBe('5');
});

test.each(Object.entries({ ...FAIR_WRITES, HSET }))(
  'a large %s that evicts small keys of two such tenants loses none of its own @all',
  (_, requests) => {
    const { world, writer, loopers } = besideTwo(1000, [[], []]);
    const pairs = keysOf(1600).flatMap((key) => [`${key}small`, 'x'.repeat(10_000)]);
    for (const client of loopers) world.ask(client, ['FLUSHDB']);
    for (const client of loopers) world.ask(client, ['MSET', ...pairs]);
    for (const [at, client] of loopers.entries()) client.send(...scriptsOf(ROUNDS, 230 + 140 * at));
    world.cluster.until(() => loopers.every(({ replies }) => replies.length > 0));
    expect(world.ask(writer, ...requests)).toMatch(/^(OK|600)/);
    expect(world.ask(writer, ['EXISTS', ...keysOf(5)])).toBe('5');
  },
);

test("the scripts of a write's own namespace do not keep it waiting @all", () => {
  const { world, writer, loopers } = besideTwo();
  const own = [world.connect('other'), world.connect('other')];
  writer.send(...FAIR_WRITES['SETRANGE']);
  for (const client of own) client.send(...scriptsOf(ROUNDS, 290));
  world.cluster.until(() => writer.replies.length > 0);
  expect(writer.replies).toEqual(['6000001']);
  expect(loopers[1].replies.length).toBeLessThan(ROUNDS / 2);
});

test.each([
  { scripts: 1, isKilled: false, isHeld: false },
  { scripts: 2, isKilled: false, isHeld: true },
  { scripts: 2, isKilled: true, isHeld: false },
])(
  'after $scripts scripts a tenant waits for a write: $isHeld; its client was killed: $isKilled @all',
  ({ scripts, isKilled, isHeld }) => {
    const { world, writer, loopers } = besideTwo(undefined, [
      scriptsOf(scripts, 400),
      scriptsOf(1, 5000),
    ]);
    const id = world.ask(writer, ['CLIENT', 'ID']);
    writer.send(...FAIR_WRITES['SETRANGE']);
    world.cluster.until(() => loopers[0].replies.length === scripts);
    const client = world.connect('slow');
    client.send(evalOf('return 7'));
    world.cluster.run(100);
    if (isKilled) world.ask(world.cluster.connect(world.primary), ['CLIENT', 'KILL', 'ID', id]);
    world.cluster.run(100);
    expect([client.replies, loopers[1].replies]).toEqual([isHeld ? [] : ['7'], []]);
    world.untilEnd();
    expect([client.replies, writer.replies]).toEqual([['7'], [isKilled ? 'closed' : '6000001']]);
  },
);

test('a script that has made its large write holds back no tenant @all', () => {
  const { world, writer, loopers } = besideTwo(undefined, [scriptsOf(2, 400), scriptsOf(1, 2500)]);
  writer.send(evalOf(`${incr(1)} redis.call('SETRANGE', '{t}new', 6000000, 'x') ${spin(4000)}`));
  world.cluster.until(() => loopers[1].replies.length > 0);
  expect([world.ask(world.connect('slow'), evalOf('return 7')), writer.replies]).toEqual(['7', []]);
});

test('a stopping node cuts no script that needs the memory of a lock @all', () => {
  const { world, writer, owner } = besideLargest(false);
  const { cluster, primary } = world;
  let hasStopped = false;
  const stop = (): void => world.node().suspensions.stop(() => (hasStopped = true));
  cluster.simulation.step(cluster.process(primary), 'test', stop);
  writer.send(
    evalOf(`${incr(1)} redis.call('SETRANGE', '{t}new', 8000000, 'x') return ${incr(2)}`),
  );
  cluster.until(() => hasStopped && writer.replies.length > 0);
  expect([owner.replies.length, writer.replies]).toEqual([1, ['1']]);
});

/** Connects to a new namespace of the tenant `slow`. */
function namespaceOf(world: World, name: string) {
  assert(world.cluster.call('namespace.create', { tenant: 'slow', name })?.ok);
  world.cluster.run(300);
  return () => {
    const client = world.cluster.connect(world.primary);
    expect(world.ask(client, ['AUTH', `slow/${name}`, 'any'])).toBe('OK');
    return client;
  };
}

test("a large write waits for the lock of a tenant's second largest namespace @all", () => {
  const world = new World(roomy);
  const [largest, second] = [world.connect('slow'), namespaceOf(world, 'second')()];
  for (const key of keysOf(145)) world.ask(second, ['SET', key, VALUE]);
  for (const key of keysOf(155)) world.ask(largest, ['SET', key, VALUE]);
  const writer = world.connect('other');
  world.begin([evalOf(spin(2000))], second);
  expect(world.ask(writer, ['SETRANGE', '{t}new', '8000000', 'x'])).toBe('8000001');
  expect(second.replies).toHaveLength(1);
});

test("busy namespaces do not keep their tenant's other one from a place @all", () => {
  const world = new World(roomy);
  const loopers = ['second', 'third'].flatMap((name, at) =>
    Array.from({ length: 6 }, namespaceOf(world, name)).map((it) => [it, 300 + 170 * at] as const),
  );
  const own = world.connect('slow');
  for (const [client, ms] of loopers) client.send(...scriptsOf(4, ms));
  for (let round = 0; round < 4; round++) {
    world.cluster.run(170);
    own.send(evalOf('return 7'));
    expect(world.cluster.until(() => own.replies.length > round)).toBeLessThan(2000);
  }
});

test.each([
  [5_000_000, 90],
  [8_000_000, 90],
])('four scripts that each need %i bytes run whole, %i ms apart @all', (bytes, ms) => {
  const { world, writer, loopers } = besideTwo(1000, [[], []]);
  const clients = [...loopers, writer, world.cluster.connect(world.primary)];
  for (const client of clients) world.ask(client, ['FLUSHDB']);
  for (const client of clients)
    world.ask(client, ['MSET', ...keysOf(780).flatMap((key) => [key, 'x'.repeat(10_000)])]);
  world.untilReplicated();
  world.cluster.run(2500);
  for (const [at, client] of clients.entries()) {
    const write = `redis.call('SETRANGE', '{t}new', ${bytes}, 'x')`;
    client.send(evalOf(`${incr(1)} ${spin(100 + at * ms)} ${write} return ${incr(2)}`));
  }
  world.cluster.until(() => clients.every(({ replies }) => replies.length > 0));
  expect(clients.map(({ replies }) => replies[0])).toEqual(['1', '1', '1', '1']);
});
