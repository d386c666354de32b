/** While a script reads a replica, the stream goes on, and what it has acknowledged is never lost. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { EFFORT, runs, sampled } from '../../../../../test/harness/effort.ts';
import type { SimClient } from '../../../../../test/harness/simulated/client.ts';
import {
  FIRST,
  spin,
  TENANTS,
  WAIT_MS_MAX,
  World,
  type Request,
} from '../../../../../test/harness/simulated/suspended-work.ts';
import type { EvictionPolicyName } from '../../../../model/index.ts';
import type { NodeOptions } from '../../../../node/index.ts';
import { Stream } from '../../../kernel/keyed-random.ts';
import { slotOfText } from '../parts.ts';

const MIB = 1024 ** 2;

const STATE = `local function state()
  local parts = {}
  for db = 0, 1 do
    redis.call('SELECT', db)
    for _, key in ipairs(redis.call('KEYS', '*')) do
      local kind = redis.call('TYPE', key).ok
      local value = kind == 'string' and redis.call('GET', key)
        or table.concat(redis.call(kind == 'list' and 'LRANGE' or 'ZRANGE', key, 0, -1), ' ')
      parts[#parts + 1] = table.concat({db, key, redis.sha1hex(value), redis.call('PEXPIRETIME', key)}, ' ')
    end
  end
  table.sort(parts)
  return table.concat(parts, ';')
end`;

const stateOf = (world: World, client: SimClient): string =>
  world.ask(client, ['EVAL_RO', `${STATE} return state()`, '1', FIRST]);

function worldOf(policy: EvictionPolicyName = 'lru'): World {
  const change = (options: NodeOptions): NodeOptions => ({
    ...options,
    settings: { ...options.settings, memoryBytes: 32 * MIB, scriptMsMax: 60_000 },
    cluster: { ...(options.cluster ?? assert.fail()), backlogBytesMax: 16 * MIB },
  });
  return new World(change, undefined, {
    slot: slotOfText(FIRST),
    settings: { ack: 'replica', policy },
  });
}

/** Starts a script that returns `same` if its namespace has not changed meanwhile. */
function read(world: World, tenant: (typeof TENANTS)[number], ms: number): SimClient {
  const replica = world.cluster.nodeOf(FIRST, 'replica');
  const reader = world.connect(tenant, replica);
  world.ask(world.connect(tenant), ['SET', 'first', 'value']);
  world.ask(reader, ['READONLY']);
  const script = `${STATE} local before = state() ${spin(ms)} 
    return before ~= '' and state() == before and 'same'`;
  const { atomic } = world.node(replica);
  reader.send(['EVAL_RO', script, '1', FIRST]);
  world.cluster.until(() => world.node(replica).atomic !== atomic);
  return reader;
}

/** The effects of these are deferred. */
const SMALL_WRITES: ReadonlyArray<(text: string) => Request[]> = [
  (text) => [['SET', 'string', text.repeat(3000)]],
  (text) => [['APPEND', 'string', text]],
  (text) => [['SET', 'long', text.padEnd(300_000), 'EX', '1000']],
  (text) => [['SETRANGE', 'long', '1000', text]],
  (text) => [['RPUSH', 'list', text, text]],
  (text) => [['ZINCRBY', 'ranks', text, text.slice(0, 1)]],
  (text) => [['MULTI'], ['LPOP', 'list'], ['INCRBY', 'count', text], ['EXEC']],
  (text) => [['EXPIRE', 'ranks', `100${text}`]],
  (text) => [['SELECT', String(Number(text) % 2)]],
  () => [['DEL', 'list', 'string']],
  () => [['FLUSHDB']],
];
/** The stream waits for the script before it applies these. */
const OTHER_WRITES: typeof SMALL_WRITES = [
  (text) => [
    ['RPUSH', 'list', text.padEnd(100_000)],
    ['COPY', 'list', 'copy', 'REPLACE'],
  ],
  (text) => [
    ['RPUSH', 'list', text.padEnd(100_000)],
    ['RENAME', 'list', 'renamed'],
  ],
  (text) => [['SET', 'huge', text.padEnd(1.5 * MIB)]],
];

const call = ({ cluster }: World, method: 'shard.failover' | 'shard.split'): void => {
  const { id, epoch } = cluster.shardOf(FIRST);
  cluster.atLeader((it) => it.call(method, { shard: id }, 20_000, () => {}));
  cluster.until(() => cluster.shardOf(FIRST).epoch > epoch);
};

const EVENTS: Record<string, (world: World) => void> = {
  'a crash of the primary': ({ cluster, primary }) => {
    cluster.process(primary).kill();
    cluster.untilFailover(FIRST);
  },
  'a switchover': (world) => call(world, 'shard.failover'),
  'a split': (world) => call(world, 'shard.split'),
  'a lost link': ({ cluster, primary }) => {
    const heal = cluster.cutOff(primary, [cluster.nodeOf(FIRST, 'replica')]);
    cluster.run(2500);
    heal();
  },
  'no event': () => {},
};

test.each(sampled(Object.keys(EVENTS), 5))('acknowledged writes survive %s', (event) => {
  for (let seed = 1; seed <= runs(3) * EFFORT; seed++) {
    const world = worldOf();
    const { cluster } = world;
    const random = new Stream(seed, 'writes').sequence(0);
    const writers = TENANTS.map((tenant) => world.connect(tenant));
    const write = (count: number, kinds: typeof SMALL_WRITES): void => {
      for (let left = count; left > 0; left--) {
        const requests = random.pick(kinds)(String(left * seed));
        expect(world.ask(random.pick(writers), ...requests)).not.toMatch(/^NOREPLICAS|closed/);
      }
    };
    write(20, SMALL_WRITES);
    const readers = TENANTS.slice(0, 1 + (seed % 2)).map((tenant) => read(world, tenant, 4000));
    write(25, seed % 3 === 0 ? [...SMALL_WRITES, ...OTHER_WRITES] : SMALL_WRITES);
    const states = writers.map((writer) => stateOf(world, writer));
    EVENTS[event](world);
    cluster.until(() => readers.every(({ replies }) => replies.length > 0));
    expect(readers.map(({ replies }) => replies[0])).toEqual(readers.map(() => 'same'));
    world.untilReplicated();
    cluster.run(500);
    const clients = TENANTS.map((tenant) => world.connect(tenant, cluster.nodeOf(FIRST)));
    expect(
      clients.map((client) => stateOf(world, client)),
      `seed ${seed}`,
    ).toEqual(states);
    world.expectReplicated();
  }
});

test('the writes of both tenants are acknowledged meanwhile, and the next read sees them', () => {
  const world = worldOf();
  const { cluster } = world;
  const writers = TENANTS.map((tenant) => world.connect(tenant));
  const reader = read(world, 'slow', 4000);
  for (const [at, kind] of SMALL_WRITES.slice(0, -1).entries()) {
    for (const writer of writers) {
      const requests = kind(String(at));
      writer.send(...requests);
      const waitedMs = cluster.until(() => writer.replies.length === requests.length);
      expect(waitedMs, requests[0][0]).toBeLessThanOrEqual(2 * WAIT_MS_MAX);
      writer.replies.length = 0;
    }
  }
  const next = world.connect('slow', cluster.nodeOf(FIRST, 'replica'));
  world.ask(next, ['READONLY']);
  expect(reader.replies).toEqual([]);
  expect(stateOf(world, next)).toBe(stateOf(world, writers[0]));
  expect(reader.replies).toEqual(['same']);
});

test('a tracking client of the replica learns of a deferred write at once @all', () => {
  const world = worldOf();
  const writer = world.connect('slow');
  const tracker = world.connect('slow', world.cluster.nodeOf(FIRST, 'replica'));
  world.ask(tracker, ['HELLO', '3'], ['READONLY'], ['CLIENT', 'TRACKING', 'ON'], ['GET', 'key']);
  const reader = read(world, 'slow', 2000);
  world.ask(writer, ['SET', 'key', 'new']);
  world.cluster.run(WAIT_MS_MAX);
  expect([tracker.replies, reader.replies]).toEqual([['invalidate,key'], []]);
});

test('a replica that has become too small still applies what it has acknowledged @all', () => {
  const world = worldOf('noeviction');
  const { cluster } = world;
  const replica = world.node(cluster.nodeOf(FIRST, 'replica'));
  const [writer, other] = TENANTS.map((tenant) => world.connect(tenant));
  for (let at = 0; at < 60; at++) world.ask(other, ['SET', `key${at}`, 'x'.repeat(100_000)]);
  world.ask(writer, ['RPUSH', 'list', 'a'], ['PEXPIRE', 'list', '1000']);
  const reader = read(world, 'slow', 2000);
  // The first write needs memory when the list seems to have expired.
  world.ask(writer, ['SET', 'string', 'x'.repeat(100_000)], ['PERSIST', 'list']);
  replica.engine.setMemoryBytes(4 * MIB);
  expect(reader.replies).toEqual([]);
  cluster.until(() => reader.replies.length > 0);
  expect(replica.cluster?.replication.held(cluster.shardOf(FIRST).id)?.isLacking).toBe(false);
  world.expectReplicated();
});

test('removals that free much memory are not deferred, since others may need it @all', () => {
  const world = worldOf();
  const [writer, other] = TENANTS.map((tenant) => world.connect(tenant));
  const fill = (client: SimClient): void => {
    for (let at = 0; at < 100; at++) world.ask(client, ['SET', `key${at}`, 'x'.repeat(100_000)]);
  };
  fill(writer);
  const replica = world.node(world.cluster.nodeOf(FIRST, 'replica'));
  const reader = read(world, 'slow', 3000);
  writer.send(['FLUSHDB']);
  world.cluster.run(WAIT_MS_MAX);
  fill(other);
  expect(reader.replies).toEqual(['same']);
  expect(replica.engine.arena.bytesLive).toBeLessThan(12 * MIB);
});

test('a switchover waits for the script without blocking its node @all', () => {
  const world = worldOf();
  const { cluster, primary } = world;
  const pinger = world.connect('other', cluster.nodeOf(FIRST, 'replica'));
  const writer = world.connect('slow');
  read(world, 'slow', 700);
  // Its commands read the clock often, which takes long in the simulator.
  cluster.run(150);
  world.ask(writer, ['SET', 'key', 'new']);
  cluster.atLeader((it) =>
    it.call('shard.failover', { shard: cluster.shardOf(FIRST).id }, 20_000, () => {}),
  );
  for (let ms = 0; ms < 1500; ms += 10) {
    pinger.send(['PING']);
    expect(cluster.until(() => pinger.replies.pop() !== undefined)).toBeLessThan(100);
    cluster.run(10);
  }
  expect(cluster.nodeOf(FIRST)).not.toBe(primary);
});

test.each([
  [60, 70],
  [1500, 1900],
])('loops of scripts of %i and %i ms do not postpone it @all', (...durations) => {
  const world = worldOf();
  const { cluster, primary } = world;
  const writers = TENANTS.map((tenant) => world.connect(tenant));
  const readers = TENANTS.map((tenant) => world.connect(tenant, cluster.nodeOf(FIRST, 'replica')));
  for (const reader of readers) world.ask(reader, ['READONLY']);
  for (const [at, reader] of readers.entries())
    reader.send(...Array.from({ length: 200 }, () => ['EVAL_RO', spin(durations[at]), '1', FIRST]));
  const write = (): void => writers.forEach((writer) => writer.send(['INCR', 'count']));
  write();
  cluster.run(300);
  cluster.atLeader((it) =>
    it.call('shard.failover', { shard: cluster.shardOf(FIRST).id }, 20_000, () => {}),
  );
  const waitedMs = cluster.until(() => {
    write();
    return cluster.nodeOf(FIRST) !== primary;
  });
  expect(waitedMs).toBeLessThan(1000 + 4 * durations[1]);
});

test('many small patches of a string are deferred @all', () => {
  const world = worldOf();
  const writer = world.connect('slow');
  const reader = read(world, 'slow', 5000);
  world.ask(writer, ['SET', 'string', 'x'.repeat(100_000)]);
  world.ask(writer, ...Array.from({ length: 500 }, () => ['APPEND', 'string', 'x'.repeat(100)]));
  expect(reader.replies).toEqual([]);
  world.cluster.until(() => reader.replies.length > 0);
  world.expectReplicated();
});

test('a transaction with a script without keys sees no later write @all', () => {
  const world = new World();
  const writer = world.connect('slow');
  const reader = world.connect('slow', world.cluster.nodeOf(FIRST, 'replica'));
  world.ask(writer, ['SET', FIRST, 'old'], ['WAIT', '1', '0']);
  world.ask(
    reader,
    ['READONLY'],
    ['MULTI'],
    ['GET', FIRST],
    ['EVAL_RO', spin(400), '0'],
    ['GET', FIRST],
  );
  reader.send(['EXEC']);
  world.cluster.run(100);
  world.ask(writer, ['SET', FIRST, 'new'], ['WAIT', '1', '0']);
  world.cluster.until(() => reader.replies.length > 0);
  expect(reader.replies).toEqual(['old,other,old']);
});
