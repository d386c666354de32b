/** A read of all keys reflects one moment, although shards change hands while it is suspended. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { SimClient } from '../../../../../test/harness/simulated/client.ts';
import { MIB } from '../../../../../test/harness/simulated/locked-memory.ts';
import {
  evalOf,
  FIRST,
  spin,
  World,
} from '../../../../../test/harness/simulated/suspended-work.ts';
import type { NodeOptions } from '../../../../node/index.ts';
import { slotOfText } from '../parts.ts';

const [KEYS, REPLICA_PORT] = [30_000, 7777];

const withMemory =
  (memoryBytes: number) =>
  (options: NodeOptions): NodeOptions => ({
    ...options,
    settings: { ...options.settings, memoryBytes, scriptMsMax: 60_000, scriptHardMsMax: 60_000 },
    cluster: {
      ...(options.cluster ?? assert.fail()),
      ...{ replicaPort: REPLICA_PORT, replicaLagMsMax: 60_000 },
    },
  });

function fill(world: World, prefix: string, count: number, value = 'v'): void {
  const client = world.connect('slow', world.cluster.nodeOf(prefix));
  for (let at = 0; at < count; at += 50) {
    const pairs = Array.from({ length: 50 }, (_, item) => [`${prefix}${at + item}`, value]);
    world.ask(client, ['MSET', ...pairs.flat()]);
  }
}

function switchOver({ cluster }: World, key: string): void {
  const [shard, from] = [cluster.shardOf(key).id, cluster.nodeOf(key)];
  cluster.atLeader((it) => it.call('shard.failover', { shard }, 20_000, () => {}));
  cluster.until(() => cluster.nodeOf(key) !== from);
}

function onReplicaPort(world: World, name: string): SimClient {
  const client = new SimClient(world.cluster, 'reader', { host: name, port: REPLICA_PORT });
  world.ask(client, ['AUTH', 'slow', 'any']);
  return client;
}

/** A tag whose replica is on the primary of `{t}`. */
const tagOfReplica = ({ cluster, primary }: World): string =>
  Array.from({ length: 100 }, (_, at) => `{k${at}}`).find(
    (it) => cluster.nodeOf(it, 'replica') === primary,
  ) ?? assert.fail();

const countIn = (reply: string, prefix: string): number =>
  reply.split(',').filter((key) => key.startsWith(prefix)).length;

const READS = {
  'a script': [evalOf("return redis.call('KEYS', '*')")],
  'a transaction': [['MULTI'], ['GET', FIRST], ['KEYS', '*'], ['EXEC']],
};

test.each(
  Object.entries(READS).flatMap(([name, requests]) =>
    ['takes', 'hands over'].map((change) => ({ name, requests, change })),
  ),
)('KEYS in $name with keys, while the node $change another shard', ({ requests, change }) => {
  const world = new World(withMemory(64 * MIB), 2000);
  const { cluster } = world;
  const tag = tagOfReplica(world);
  if (change === 'hands over') switchOver(world, tag);
  fill(world, tag, KEYS);
  cluster.run(4000);
  const client = world.begin(requests);
  switchOver(world, tag);
  cluster.until(() => client.replies.length === requests.length);
  expect(countIn(client.replies[requests.length - 1], tag)).toBe(change === 'takes' ? 0 : KEYS);
});

test.each(['split', 'switchover'])('a script that counts keys stalls nobody at a %s', (change) => {
  const world = new World(withMemory(64 * MIB));
  const { cluster, primary } = world;
  const tag = tagOfReplica(world);
  fill(world, tag, 100);
  fill(world, '{t}', 200);
  const [other, count] = [world.connect('other'), "redis.call('DBSIZE')"];
  const client = world.begin([
    evalOf(`local before = ${count} ${spin(4000)} return {before, ${count}}`),
  ]);
  if (change === 'split') cluster.call('shard.split', { shard: cluster.shardOf(FIRST).id });
  else switchOver(world, tag);
  cluster.run(200);
  expect(cluster.nodeOf(change === 'split' ? FIRST : tag)).toBe(primary);
  expect([world.ask(other, ['PING']), client.replies]).toEqual(['PONG', []]);
  cluster.until(() => client.replies.length > 0);
  expect(client.replies).toEqual(['200,200']);
});

test.each(['replica', 'client'])('KEYS of one slot on the %s port, during a promotion', (port) => {
  const world = new World(withMemory(64 * MIB), 2000, { slot: slotOfText('{t}') });
  const { cluster } = world;
  const replica = cluster.nodeOf(FIRST, 'replica');
  fill(world, '{t}', KEYS);
  cluster.run(2000);
  const client =
    port === 'replica' ? onReplicaPort(world, replica) : world.connect('slow', replica);
  client.send(['KEYS', '*']);
  cluster.until(() => world.node(replica).suspensions.isUsed);
  switchOver(world, FIRST);
  cluster.until(() => client.replies.length > 0);
  expect(countIn(client.replies[0], '{t}')).toBe(port === 'replica' ? KEYS : 0);
});

test('KEYS on a replica whose full sync runs short of memory', () => {
  const [memoryBytes, count, value] = [32 * MIB, 1350, 'x'.repeat(10_000)];
  const world = new World(withMemory(memoryBytes), 2000);
  const { cluster } = world;
  const replica = cluster.nodeOf(FIRST, 'replica');
  fill(world, '{t}small', KEYS);
  fill(world, '{t}old', count, value);
  world.untilReplicated();
  const reader = onReplicaPort(world, replica);
  const { engine, cluster: own } = world.node(replica);
  const held = own?.replication.held(cluster.shardOf(FIRST).id) ?? assert.fail();
  const other = world.connect('other');
  const heal = cluster.cutOff(world.primary, [replica]);
  world.ask(other, ...Array.from({ length: 12 }, () => ['SET', '{t}x', 'x'.repeat(400_000)]));
  const old = Array.from({ length: count }, (_, at) => `{t}old${at}`);
  world.ask(world.connect('slow'), ['DEL', ...old]);
  fill(world, '{t}new', count, value);
  heal();
  const usedBytes = (): number => engine.arena.bytesLive + engine.tables.bytesOfOthers;
  cluster.stepUntil(1, () => held.isBeingRenewed && usedBytes() > 0.8 * memoryBytes - 30_000);
  const reply = world.ask(reader, ['KEYS', '{t}[on]*']);
  expect([countIn(reply, '{t}old'), countIn(reply, '{t}new')]).toEqual([count, 0]);
});

test('a split gives a suspended script no more memory', () => {
  const [before, during] = [false, true].map((isDuring) => {
    const world = new World(withMemory(32 * MIB), undefined, {
      settings: { policy: 'noeviction' },
    });
    const { cluster } = world;
    const whole = cluster.shardOf(FIRST);
    const keys = Array.from({ length: 9000 }, (_, at) => `k${at}`)
      .filter((key) => cluster.shardOf(key).id === whole.id)
      .slice(0, 780);
    const client = world.connect('slow');
    for (const key of keys) world.ask(client, ['SET', key, 'x'.repeat(20_000)]);
    if (!isDuring) cluster.call('shard.split', { shard: whole.id });
    cluster.run(4000);
    const script = `redis.call('SET', KEYS[1], 1) ${spin(800)} local value = ('y'):rep(20000)
      for i = 1, 3000 do if redis.pcall('SET', KEYS[2] .. i, value).err then return i end end`;
    world.begin([evalOf(script)], client);
    if (isDuring) cluster.call('shard.split', { shard: whole.id });
    cluster.until(() => client.replies.length > 0);
    return Number(client.replies[0]);
  });
  expect(Math.abs(during - before)).toBeLessThan(20);
});
