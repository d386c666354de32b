/** A suspended request keeps its memory if its node takes another shard of its namespace. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { MIB } from '../../../../../test/harness/simulated/locked-memory.ts';
import { evalOf, incr, spin, World } from '../../../../../test/harness/simulated/suspended-work.ts';

const VALUE = 'x'.repeat(20_000);

/** The returned function brings a shard with this many keys to the node of `{t}`. */
function withOtherShard(
  policy: 'lru' | 'volatile-lru' | 'noeviction',
  memoryBytes: number,
  keys: number,
  clockReadUs?: number,
) {
  const limits = { memoryBytes, scriptMsMax: 60_000, scriptHardMsMax: 60_000 };
  const world = new World(
    (options) => ({ ...options, settings: { ...options.settings, ...limits } }),
    clockReadUs,
    { settings: { policy } },
  );
  const { cluster, primary } = world;
  const tag =
    Array.from({ length: 100 }, (_, at) => `{k${at}}`).find(
      (it) => cluster.nodeOf(it, 'replica') === primary,
    ) ?? assert.fail();
  const filler = world.connect('slow', cluster.nodeOf(tag));
  for (let at = 0; at < keys; at += 10) {
    const names = Array.from({ length: 10 }, (_, item) => `${tag}${at + item}`);
    world.ask(filler, ...names.map((name) => ['SET', name, VALUE, 'EX', '9999']));
  }
  cluster.run(4000);
  const takeShard = (): void => {
    const shard = cluster.shardOf(tag).id;
    cluster.atLeader((it) => it.call('shard.failover', { shard }, 20_000, () => {}));
    cluster.until(() => cluster.nodeOf(tag) === primary);
    cluster.run(60);
    expect(world.node().suspensions.isUsed).toBe(true);
  };
  return { world, cluster, takeShard };
}

test.each(['lru', 'volatile-lru'] as const)(
  'a script evicts from that shard under %s',
  (policy) => {
    const { world, cluster, takeShard } = withOtherShard(policy, 32 * MIB, 1200);
    const grow = `return redis.call('SETRANGE', KEYS[2], ${19 * MIB - 1}, 'x')`;
    const client = world.begin([evalOf(`${incr(1)} ${spin(1500)} ${grow}`)]);
    takeShard();
    cluster.until(() => client.replies.length > 0);
    expect(client.replies).toEqual([`${19 * MIB}`]);
  },
);

test("another tenant cannot take a transaction's reservation", () => {
  const { world, cluster, takeShard } = withOtherShard('noeviction', 64 * MIB, 800, 1000);
  const [client, other] = [world.connect('slow'), world.connect('other')];
  const sets = (count: number, bytes: number) =>
    Array.from({ length: count }, (_, at) => ['SET', `{t}${at}`, 'y'.repeat(bytes)]);
  world.ask(client, ['MULTI'], ...sets(7500, 2000));
  world.begin([['EXEC'], ['DBSIZE']], client);
  cluster.until(() => world.node().engine.allocator.capacity.reservedBytes > 0);
  takeShard();
  other.send(...sets(300, 200_000));
  cluster.until(() => client.replies.length === 2);
  expect(client.replies[1]).toBe(`${7500 + 800}`);
});
