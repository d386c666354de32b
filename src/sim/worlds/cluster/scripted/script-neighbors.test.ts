/** Long work beside other tenants, with priorities, quotas, proxies and shards that change hands. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import {
  evalOf,
  FIRST,
  SECOND,
  spin,
  TENANTS,
  WORK,
  World,
} from '../../../../../test/harness/simulated/suspended-work.ts';
import type { SimClient } from '../../../../../test/harness/simulated/client.ts';
import { NODES } from '../../../../../test/harness/simulated/cluster.ts';
import { asRevision } from '../../../../model/index.ts';
import type { NodeOptions } from '../../../../node/index.ts';
import { createTenants } from '../tenants.ts';

const MIB = 1024 ** 2;
const keysOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `{t}${at}`);
const VALUE = 'x'.repeat(100_000);

const roomy = (options: NodeOptions): NodeOptions => ({
  ...options,
  settings: {
    ...options.settings,
    memoryBytes: 64 * MIB,
    scriptMsMax: 60_000,
    scriptHardMsMax: 60_000,
  },
});

function update({ cluster }: World, name: string, settings: object): void {
  assert(cluster.call('tenant.update', { name, ...settings })?.ok);
  cluster.run(300);
}

/** Begins a script of `slow` on the replica, and a rename of a large list, before which the stream waits for it. */
function delayReplica(world: World, ms: number) {
  const replica = world.cluster.nodeOf(FIRST, 'replica');
  const [writer, reader] = [world.connect('slow'), world.connect('slow', replica)];
  world.ask(writer, ['RPUSH', FIRST, 'a'.repeat(100_000)], ['WAIT', '1', '0']);
  world.ask(reader, ['READONLY']);
  reader.send(['EVAL_RO', `${spin(ms)} return 'read'`, '1', FIRST]);
  world.cluster.until(() => world.node(replica).suspensions.isUsed);
  world.ask(writer, ['RENAME', FIRST, '{t}renamed']);
  return reader;
}

test('on a replica it does not give way to a tenant whose writes wait for it', () => {
  const world = new World(roomy);
  const { cluster } = world;
  update(world, 'slow', { priority: 'low' });
  update(world, 'other', { priority: 'high', ack: 'replica' });
  const writer = world.connect('other');
  const busy = world.connect('other', cluster.nodeOf(FIRST, 'replica'));
  world.ask(busy, ['READONLY']);
  const reader = delayReplica(world, 400);
  writer.send(['INCR', SECOND]);
  const waitedMs = cluster.until(() => {
    busy.send(['GET', SECOND]);
    return writer.replies.length > 0;
  });
  expect([writer.replies, reader.replies]).toEqual([['1'], ['read']]);
  expect(waitedMs).toBeLessThan(800);
});

test("a proxy's client waits for a replica that it delays, as a node's client does @all", () => {
  const world = new World(roomy);
  update(world, 'other', { ack: 'replica' });
  const writers = [world.connect('other'), world.connect('other', 'x1')];
  delayReplica(world, 12_000);
  for (const writer of writers) writer.send(['SET', SECOND, 'v']);
  const waitedMs = world.cluster.until(() => writers.every((it) => it.replies.length > 0), 20_000);
  expect(writers.map(({ replies }) => replies)).toEqual([['OK'], ['OK']]);
  expect(waitedMs).toBeGreaterThan(10_000);
});

test.each(['noeviction', 'lru'])('it keeps its memory quota, with the policy %s', (policy) => {
  const world = new World(roomy);
  update(world, 'slow', { maxMemoryBytes: 48 * MIB, policy });
  const write = "redis.call('SET', '{t}' .. at, ('x'):rep(50000))";
  const script = `redis.call('SET', KEYS[1], 1) ${spin(2000)} for at = 1, 100 do ${write} end
    return redis.call('DBSIZE')`;
  const client = world.begin([evalOf(script)]);
  update(world, 'slow', { maxMemoryBytes: MIB });
  expect(client.replies).toEqual([]);
  world.untilEnd();
  expect(client.replies.splice(0)).toEqual(['101']);
  // The next one has the new quota.
  expect(world.ask(client, evalOf(script.replace("'{t}'", "'{t}more'")))).toMatch(/^OOM/);
});

test.each(['noeviction', 'volatile-lru'])('it keeps its policy beside a change to %s', (policy) => {
  const world = new World(roomy);
  update(world, 'slow', { policy: 'lru' });
  const client = world.connect('slow');
  for (const key of keysOf(320)) world.ask(client, ['SET', key, VALUE]);
  const write = "redis.call('SET', '{t}new' .. at, ('x'):rep(100000))";
  const script = `redis.call('SET', KEYS[1], 1) ${spin(2000)} for at = 1, 100 do ${write} end`;
  world.begin([evalOf(`${script} return 'whole'`)], client);
  update(world, 'slow', { policy });
  expect(client.replies).toEqual([]);
  world.untilEnd();
  expect(client.replies.splice(0)).toEqual(['whole']);
  expect(world.ask(client, ['INFO', 'memory'])).toContain(`eviction_policy:${policy}`);
});

test.each(['noeviction', 'lru'])(
  'its replica needs the memory that it frees, beside %s',
  (policy) => {
    const world = new World(roomy);
    const { cluster } = world;
    update(world, 'other', { policy });
    const keys = Array.from({ length: 280 }, (_, at) => `{t}${at}`);
    const value = 'x'.repeat(100_000);
    const fill = (client: SimClient): string[] =>
      keys.map((key) => world.ask(client, ['SET', key, value]));
    const [owner, other] = [world.connect('slow'), world.connect('other')];
    fill(owner);
    world.begin(
      [['EVAL', `redis.call('DEL', unpack(KEYS)) ${spin(20_000)}`, '280', ...keys]],
      owner,
    );
    other.send(...keys.map((key) => ['SET', key, value]));
    cluster.run(5000);
    const replica = world.node(cluster.nodeOf(FIRST, 'replica'));
    expect(owner.replies).toEqual([]);
    // Half of the memory is for replicas, and the headroom is an eighth.
    expect(replica.engine.arena.bytesLive).toBeLessThan(36 * MIB);
    // A tenant that cannot evict its own keys waits for the script.
    expect(other.replies.length === keys.length).toBe(policy === 'lru');
    cluster.until(() => owner.replies.length > 0 && other.replies.length === keys.length, 30_000);
    expect(new Set(other.replies.splice(0))).toEqual(new Set(['OK']));
    world.untilReplicated();
    fill(other);
    expect(world.ask(other, ['EXISTS', ...keys])).toBe('280');
  },
);

test.each(['SET', 'MSET'])(
  'meanwhile %s evicts from the largest tenant, as on a full node',
  (name) => {
    const world = new World(roomy);
    const { cluster } = world;
    const third = {
      name: 'small',
      number: 3,
      promised: 'default',
      settings: { policy: 'noeviction' },
    } as const;
    cluster.atLeader((peer) => createTenants(peer, [third]));
    cluster.run(300);
    const small = cluster.connect(world.primary);
    world.ask(small, ['AUTH', 'small', 'any']);
    const write = (client: SimClient, count: number): string[] =>
      keysOf(count).map((key) => world.ask(client, [name, key, 'x'.repeat(100_000)]));
    const [owner, large] = [world.connect('slow'), world.connect('other')];
    write(owner, 100);
    write(large, 215);
    const script = `redis.call('DEL', unpack(KEYS)) ${spin(20_000)}`;
    world.begin([['EVAL', script, '100', ...keysOf(100)]], owner);
    expect(new Set(write(small, 80))).toEqual(new Set(['OK']));
    expect(Number(world.ask(large, ['EXISTS', ...keysOf(215)]))).toBeLessThan(180);
    expect(owner.replies).toEqual([]);
  },
);

test('a handover holds back only the command that has delayed it, and only on its shard @all', () => {
  const world = new World(roomy);
  const { cluster } = world;
  const { id, slotFirst, slotLast } = cluster.shardOf(FIRST);
  assert(cluster.call('shard.split', { shard: id })?.ok);
  cluster.run(500);
  const elsewhere = keysOf(100)
    .map((key) => key.slice(3))
    .find((key) => {
      const shard = cluster.shardOf(key);
      return (
        shard.slotFirst >= slotFirst &&
        shard.slotLast <= slotLast &&
        shard.id !== cluster.shardOf(FIRST).id
      );
    });
  const [long, short] = [world.begin(WORK.script(8000)), world.connect('other')];
  request(world, 'shard.failover', cluster.shardOf(FIRST).id);
  world.ask(short, ...WORK.script(1000));
  const beganAtUs = cluster.simulation.queue.nowUs;
  world.ask(short, ['MGET', FIRST], ['EVAL', 'return 1', '1', elsewhere ?? assert.fail()]);
  expect(cluster.simulation.queue.nowUs - beganAtUs).toBeLessThan(200_000);
  short.send(...WORK.script(1));
  cluster.run(1000);
  expect([short.replies, long.replies]).toEqual([[], []]);
});

test.each([4100, 5000, 5900, 6500])(
  "a proxy's request that waits %i ms behind a script survives a switchover @all",
  (ms) => {
    const world = new World(roomy);
    const { cluster, primary } = world;
    const client = world.connect('slow', 'x1');
    world.begin(WORK.script(ms));
    client.send(['INCR', FIRST], ...WORK.script(1));
    request(world, 'shard.failover', cluster.shardOf(FIRST).id);
    cluster.until(() => client.replies.length >= 2 && cluster.nodeOf(FIRST) !== primary);
    expect(client.replies).toEqual(['2', '2']);
  },
);

test('a frozen shard serves short `READONLY` reads, and holds a script, which could not pause @all', () => {
  const world = new World(roomy);
  const { cluster, primary } = world;
  const { id: shard, epoch } = cluster.shardOf(FIRST);
  const node = world.node().cluster ?? assert.fail();
  const reader = world.connect('slow');
  world.ask(reader, ['SET', FIRST, 'value'], ['READONLY']);
  const step = (act: () => void): void =>
    cluster.simulation.step(cluster.process(primary), 'test', act);
  step(() => node.updates.onFreeze({ id: asRevision(1_000_000), shard, epoch }, () => {}));
  expect(node.replication.held(shard)?.isFrozen).toBe(true);
  reader.send(['GET', FIRST], ['EVAL_RO', 'return 1', '1', FIRST]);
  cluster.run(200);
  expect(reader.replies).toEqual(['value']);
  step(() => node.updates.onThaw({ id: asRevision(1_000_001), shard, epoch }));
  cluster.run(200);
  expect(reader.replies).toEqual(['value', '1']);
});

test('what a script has freed is kept for it on a node without replicas @all', () => {
  const world = new World(roomy);
  const { cluster } = world;
  for (const name of TENANTS) update(world, name, { policy: 'noeviction' });
  for (const name of NODES) if (name !== world.primary) cluster.process(name).kill();
  cluster.until(() => cluster.shardOf(FIRST).replicas.length === 0);
  const fill = (client: SimClient): number =>
    keysOf(700).filter((key) => world.ask(client, ['SET', key, VALUE]) === 'OK').length;
  const owner = world.connect('slow');
  const keys = keysOf(fill(owner));
  const script = `redis.call('DEL', unpack(KEYS)) ${spin(9000)}
    for _, key in ipairs(KEYS) do redis.call('SET', key, ARGV[1]) end return 'whole'`;
  world.begin([['EVAL', script, String(keys.length), ...keys, VALUE]], owner);
  expect(fill(world.connect('other'))).toBeLessThan(10);
  expect(owner.replies).toEqual([]);
  world.untilEnd();
  expect(owner.replies).toEqual(['whole']);
  expect(world.node().engine.arena.bytesLive).toBeLessThan(64 * MIB);
});

/** Pings a node until the clients have their replies, and returns the longest wait. */
function longestWaitMs(world: World, pinger: SimClient, clients: readonly SimClient[]): number {
  let longestMs = 0;
  while (clients.some(({ replies }) => replies.length === 0)) {
    pinger.send(['PING']);
    longestMs = Math.max(
      longestMs,
      world.cluster.until(() => pinger.replies.pop() !== undefined),
    );
  }
  return longestMs;
}

const request = ({ cluster }: World, method: 'shard.failover' | 'shard.split', shard: number) =>
  cluster.atLeader((it) => it.call(method, { shard }, 10_000, () => {}));

const CHANGES: Record<string, (world: World, shard: number) => unknown> = {
  'a switchover': (world, shard) => request(world, 'shard.failover', shard),
  'a split': (world, shard) => request(world, 'shard.split', shard),
  'a failover': ({ cluster, primary }) => cluster.process(primary).kill(),
};

test.each(Object.keys(CHANGES))('on a replica it stays suspended during %s @all', (change) => {
  const world = new World(roomy);
  const { cluster } = world;
  const { id, epoch } = cluster.shardOf(FIRST);
  const replica = cluster.nodeOf(FIRST, 'replica');
  const [reader, pinger] = [world.connect('slow', replica), world.connect('other', replica)];
  world.ask(world.connect('slow'), ['SET', FIRST, 'old'], ['WAIT', '1', '0']);
  world.ask(reader, ['READONLY']);
  reader.send(['EVAL_RO', `${spin(5000)} return redis.call('GET', KEYS[1])`, '1', FIRST]);
  cluster.until(() => world.node(replica).suspensions.isUsed);
  CHANGES[change](world, id);
  cluster.until(() => cluster.shardOf(FIRST).epoch > epoch);
  cluster.run(200);
  const writer = world.connect('slow', cluster.nodeOf(FIRST));
  expect(reader.replies).toEqual([]);
  if (change !== 'a split') writer.send(['SET', FIRST, 'new']);
  expect(longestWaitMs(world, pinger, [reader])).toBeLessThan(100);
  expect(reader.replies).toEqual(['old']);
  cluster.run(100);
  expect(writer.replies).toEqual(change === 'a split' ? [] : ['OK']);
});

test('without keys it stays suspended while a replica of its node is split @all', () => {
  const world = new World(roomy);
  const held = [...(world.node().cluster?.replication.shards ?? [])];
  const { id } = held.find(({ role }) => role === 'replica') ?? assert.fail();
  const pinger = world.connect('other');
  const runner = world.begin([['EVAL', `${spin(3000)} return 1`, '0']]);
  request(world, 'shard.split', id);
  expect(longestWaitMs(world, pinger, [runner])).toBeLessThan(100);
  expect(world.node().cluster?.replication.shards).toSatisfy((it) => [...it].length > held.length);
});

test.each([
  [[350, 380], 'EVAL', 5000],
  [[200, 3000], 'EVAL', 10_000],
  [[1000, 1100, 1200, 1300], 'EVAL_RO', 10_000],
  [Array.from({ length: 12 }, (_, at) => 30 + at), 'EVAL', 5000],
])(
  'loops of scripts of %j ms (%s) neither postpone a switchover nor stall the node @all',
  (durations, name, limitMs) => {
    const world = new World(roomy);
    const { cluster, primary } = world;
    const accounts = durations.map(
      (_, at) => ({ name: `t${at}`, number: at + 3, promised: 'default', settings: {} }) as const,
    );
    cluster.atLeader((peer) => createTenants(peer, accounts));
    cluster.run(300);
    const bystander = world.connect('other');
    const clients = accounts.map(({ name: tenant }) => {
      const client = cluster.connect(primary);
      world.ask(client, ['AUTH', tenant, 'any'], ['READONLY']);
      return client;
    });
    for (const [at, client] of clients.entries()) {
      const script = [name, `${spin(durations[at])} return 1`, '1', FIRST];
      client.send(...Array.from({ length: 200 }, () => script));
    }
    cluster.run(300);
    request(world, 'shard.failover', cluster.shardOf(FIRST).id);
    for (let waitedMs = 0; cluster.nodeOf(FIRST) === primary;) {
      bystander.send(['MULTI'], ['GET', FIRST], ['EXEC']);
      const tookMs = cluster.until(() => bystander.replies.length === 3);
      bystander.replies.length = 0;
      // It includes the handover, and a slice of 10 ms for each script in a turn.
      expect(tookMs).toBeLessThan(500);
      expect((waitedMs += tookMs)).toBeLessThan(limitMs);
    }
    // The former primary redirects or forwards what it has held back.
    cluster.run(200);
    expect([...world.node(primary).blocked.of('namespace')]).toEqual([]);
  },
);

test('the long commands of many namespaces do not keep a transaction out @all', () => {
  const world = new World(roomy, 1000);
  const { cluster } = world;
  const accounts = Array.from(
    { length: 16 },
    (_, at) => ({ name: `t${at}`, number: at + 3, promised: 'default', settings: {} }) as const,
  );
  cluster.atLeader((peer) => createTenants(peer, accounts));
  cluster.run(300);
  const clients = accounts.map(({ name }) => {
    const client = cluster.connect(world.primary);
    world.ask(client, ['AUTH', name, 'any']);
    return client;
  });
  const other = world.connect('other');
  const keys = Array.from({ length: 30_000 }, (_, at) => `{t}${at}`);
  for (const client of clients) client.send(['DEL', ...keys]);
  const { blocked } = world.node();
  cluster.stepUntil(1, () => [...blocked.of('steps')].length === clients.length);
  expect(world.ask(other, ['MULTI'], ['INCR', FIRST], ['EXEC'])).toBe('1');
  expect(clients.flatMap(({ replies }) => replies)).toEqual([]);
});

test.each([1, 2])(
  'a request that waits is not refused for its own bytes, with %i in its pipeline @all',
  (count) => {
    const world = new World(roomy);
    update(world, 'slow', { maxBandwidthBytes: 400_000 });
    const writer = world.connect('slow');
    world.begin(WORK.script(300));
    const large = ['SET', '{t}large', VALUE.repeat(20)];
    expect(world.ask(writer, ...[['GET', FIRST], large].slice(-count))).toBe('OK');
    expect(world.ask(writer, ['GET', FIRST])).toMatch(/^QUOTA bandwidth/);
  },
);
