/** A large write that takes its tenant beyond its share is refused without evictions, or stays within the headroom. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT, runs } from '../../../test/harness/effort.ts';
import type { Request } from '../../../test/harness/simulated/client.ts';
import {
  COMMANDS as ADDITIONS,
  KEY,
  KEYS_A_MB,
  MB,
  range,
  VALUE,
  WAYS as SINGLE_WAYS,
  World,
} from '../../../test/harness/simulated/shared-node.ts';
import type { Tenant } from '../../model/index.ts';

const WAYS: typeof SINGLE_WAYS = {
  ...SINGLE_WAYS,
  'in a script that goes on': (request) => [
    [
      'EVAL',
      "redis.call(unpack(ARGV)) return redis.call('SETRANGE', KEYS[1] .. 2, 1e5, 'x')",
      '1',
      KEY,
      ...request,
    ],
  ],
  'between other writes': (request) => [
    ['MULTI'],
    ['DEL', '{a}own1'],
    request,
    ['INCR', '{a}n'],
    ['EXEC'],
  ],
};
const COMMANDS: typeof ADDITIONS = {
  ...ADDITIONS,
  APPEND: (count) => ['APPEND', KEY, VALUE.repeat(count)],
  HSETNX: (count) => ['HSETNX', KEY, 'field', VALUE.repeat(count)],
  XADD: (count) => ['XADD', KEY, '*', 'field', VALUE.repeat(count)],
  LSET: (count) => ['LSET', KEY, '0', VALUE.repeat(count)],
  LINSERT: (count) => ['LINSERT', KEY, 'AFTER', 'first', VALUE.repeat(count)],
};
const OF_LISTS = ['LSET', 'LINSERT'];
const OF_ELEMENTS = ['HSETNX', 'XADD', ...OF_LISTS];

const NODE_MB = 24;
/** Nearly all that fits. */
const FILLED_MB = 22;
const SOURCE = '{a}source';

const fieldsOf = (key: string, count: number): Request[] =>
  range(count, (at) => ['HSET', key, `own${at}`, VALUE]);

/** What the writer holds before. */
const HOLDINGS: Record<string, (count: number) => Request[]> = {
  permanent: (count) => range(count, (at) => ['SET', `{a}own${at}`, VALUE]),
  expiring: (count) => range(count, (at) => ['SET', `{a}own${at}`, VALUE, 'EX', '9999']),
  mixed: (count) => [...HOLDINGS['expiring'](count), ...HOLDINGS['permanent'](count / 2)],
  target: (count) => fieldsOf(KEY, count),
  source: (count) => fieldsOf(SOURCE, count),
};

interface Case {
  readonly policy: Tenant['policy'];
  readonly holding: string;
  readonly ownMb: number;
  readonly quotaMb?: number | undefined;
  readonly neighbors: number;
  /** Their quotas together. */
  readonly entitledMb?: number | undefined;
  readonly way: string;
  readonly command: string;
  readonly mb: number;
}

const quotaOf = (mb: number | undefined, parts = 1): Partial<Tenant> =>
  mb === undefined ? {} : { maxMemoryBytes: Math.floor((mb * MB) / parts) };

function requestOf({ holding, command, mb }: Case): Request {
  if (holding === 'source') return ['COPY', SOURCE, KEY];
  return COMMANDS[holding === 'target' ? 'HSET' : command](mb * KEYS_A_MB);
}

/** Returns whether the write was stored. */
function check(it: Case): boolean {
  const { policy, holding, command, neighbors, ownMb, entitledMb } = it;
  const world = new World(
    { policy, ...quotaOf(it.quotaMb) },
    1,
    neighbors,
    quotaOf(entitledMb, neighbors),
  );
  const { engine } = world.cacheNode;
  const writer = world.client('shop');
  const others = range(neighbors, (at) => world.client(`t${at}`));
  const heldMb = (): number =>
    others.reduce((sum, other) => sum + Number(world.replies(other, [['DBSIZE']])), 0) / KEYS_A_MB;
  world.replies(writer, HOLDINGS[it.holding](ownMb * KEYS_A_MB));
  if (OF_LISTS.includes(String(requestOf(it)[0]))) world.replies(writer, [['RPUSH', KEY, 'first']]);
  for (const other of others) world.fill(other, (FILLED_MB - ownMb) / neighbors);
  world.run(100);
  expect(world.shop.keyCounts().evicted).toBe(0);
  const beforeMb = heldMb();

  const requests = WAYS[it.way](requestOf(it));
  let peakBytes = 0;
  writer.send(...requests);
  world.until(() => {
    peakBytes = Math.max(peakBytes, engine.usedBytes);
    return writer.replies.length === requests.length;
  });
  expect(writer.replies.join()).not.toMatch(/QUEUED,[01],OOM/);
  expect(writer.replies.join()).not.toMatch(/ERR|WRONGTYPE|NOPERM|CROSSSLOT/);
  const isStored = !writer.replies.join().includes('OOM');
  world.run(300);
  // Other policies may evict it at once.
  if (isStored && policy === 'noeviction') {
    const key =
      command === 'MSET' && holding !== 'target' && holding !== 'source' ? '{a}part0' : KEY;
    const [bytes] = world.replies(writer, [['MEMORY', 'USAGE', key]]);
    const leastBytes = holding === 'source' ? ownMb * KEYS_A_MB * VALUE.length : VALUE.length;
    if (leastBytes > 0) expect(Number(bytes)).toBeGreaterThanOrEqual(leastBytes);
  }

  expect(peakBytes / MB).toBeLessThan(NODE_MB * (9 / 8));
  const isSpared = it.quotaMb === undefined && (entitledMb ?? Infinity) < NODE_MB * (3 / 4);
  if (!isStored || isSpared) expect(beforeMb - heldMb()).toBeLessThan(0.25);
  if (!isStored) expect(world.shop.keyCounts().evicted).toBeLessThan(KEYS_A_MB / 4);
  return isStored;
}

const either = <Item>(arbitrary: fc.Arbitrary<Item>) =>
  fc.option(arbitrary, { nil: undefined, freq: 2 });

test('in generated cases', () => {
  const cases = fc.record({
    policy: fc.constantFrom('noeviction', 'volatile-lru', 'lru', 'tinylfu'),
    holding: fc.constantFrom(...Object.keys(HOLDINGS)),
    ownMb: fc.integer({ min: 0, max: 11 }),
    quotaMb: either(fc.constantFrom(12, 16, 30)),
    neighbors: fc.integer({ min: 1, max: 3 }),
    entitledMb: either(fc.constantFrom(15, 30)),
    way: fc.constantFrom(...Object.keys(WAYS)),
    command: fc.constantFrom(...Object.keys(COMMANDS)),
    mb: fc.integer({ min: 2, max: 20 }),
  });
  fc.assert(
    fc.property(cases, (it) => void check(it)),
    { numRuns: runs(50) * EFFORT, plugins: [fc.unbiased()] },
  );
});

const PERMANENT = { policy: 'noeviction', holding: 'permanent', neighbors: 1 } as const;

test('a single value of a tenant that cannot evict gets what a heavier one would give up', () => {
  const it = { ...PERMANENT, ownMb: 6, way: 'alone', command: 'SET' };
  expect([9, 18].map((mb) => check({ ...it, mb }))).toEqual([true, false]);
});

test.each(Object.keys(WAYS))(
  '%s, such a tenant that is admitted can become the heaviest',
  (way) => {
    for (const command of ['MSET', ...OF_ELEMENTS, 'SETRANGE'])
      expect(check({ ...PERMANENT, ownMb: 10, way, command, mb: 9 }), command).toBe(true);
  },
);

test.each(['SET', 'HSETNX'])('a %s of a few megabytes is admitted like a larger one', (command) => {
  expect(check({ ...PERMANENT, ownMb: 10, way: 'alone', command, mb: 3.5 })).toBe(true);
});

test.each(OF_ELEMENTS)('the element of %s needs no margin within a quota', (command) => {
  const it = { ...PERMANENT, ownMb: 4, quotaMb: 16, way: 'alone', command, mb: 11 };
  expect(check(it)).toBe(true);
});

test.each(OF_ELEMENTS)('the element of %s can take more than half of the node', (command) => {
  expect(check({ ...PERMANENT, ownMb: 6, way: 'alone', command, mb: 14 })).toBe(true);
});

test('a write gets the memory that a heavier tenant has deleted and still reads', () => {
  const world = new World({ policy: 'noeviction' }, 1, 1);
  const [writer, other, reader] = ['shop', 't0', 't0'].map((name) => world.client(name));
  world.replies(writer, HOLDINGS['permanent'](5 * KEYS_A_MB));
  world.replies(other, fieldsOf(KEY, 10 * KEYS_A_MB));
  world.fill(other, 7);
  reader.use((connection) => connection.pause());
  reader.send(['HRANDFIELD', KEY, '-1000000', 'WITHVALUES']);
  world.run(200);
  expect(world.replies(other, [['DEL', KEY]])).toEqual(['1']);
  expect(world.replies(writer, [COMMANDS['SET'](4 * KEYS_A_MB)])).toEqual(['OK']);
});

test.each(Object.keys(WAYS))('%s, a tenant that evicts can extend its only key', (way) => {
  const it = { policy: 'lru', holding: 'target', ownMb: 6, neighbors: 3, command: 'HSET' } as const;
  expect(check({ ...it, way, mb: 12 })).toBe(true);
});

test.each(Object.keys(WAYS))(
  '%s, a write that cannot fit its quota evicts no key with a TTL',
  (way) => {
    const it = {
      policy: 'volatile-lru',
      holding: 'mixed',
      ownMb: 10,
      quotaMb: 12,
      neighbors: 1,
      way,
    } as const;
    for (const command of ['SET', 'SETRANGE'])
      expect([5, 10].map((mb) => check({ ...it, command, mb }))).toEqual([true, false]);
  },
);
