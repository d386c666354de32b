/** Replication when a new map or a full backlog overtakes the frames in flight. */
import { expect, test } from 'vitest';
import { idOf, ReplicationWorld } from '../../../../test/harness/simulated/replication.ts';
import { asEpoch, asShardId, changeShards } from '../../../model/index.ts';

const SHARD = asShardId(0);
const [A, B, D] = ['a', 'b', 'd'].map(idOf);

/** Shard 0 has 300 keys at its primary `a` and its replica `b`. */
function filledWorld(backlogBytesMax?: number) {
  const world = new ReplicationWorld(1, {}, backlogBytesMax);
  const keys = world.keysOf(SHARD, 300);
  const fill = (value: string): void => keys.forEach((key) => world.write(key, value, 0));
  fill('old');
  world.run(500);
  const heldAt = (name: string) => world.running(name).replication.held(SHARD) ?? expect.fail();
  return { world, fill, heldAt };
}

test('a burst that overflows the backlog reaches the replica without a full sync', () => {
  const { world, fill, heldAt } = filledWorld(8192);
  const { history } = heldAt('b');
  fill('x'.repeat(100));
  world.run(500);
  expect(world.difference()).toBeUndefined();
  expect(heldAt('b').history).toBe(history);
});

test('acknowledgements count again after a replica was refused and has resumed', () => {
  const { world, fill } = filledWorld();
  // Only the primary learns that the replica has left and come back.
  for (const replicas of [[D], [B]]) {
    world.map = changeShards(world.map, [{ id: SHARD, replicas }]);
    world.node(A)?.learn();
  }
  world.run(1000);
  fill('new');
  world.run(100);
  expect(world.difference()).toBeUndefined();
});

test('a refusal for an earlier epoch does not interrupt the stream of the current one', () => {
  const { world, fill } = filledWorld();
  const epoch = asEpoch(world.map.epoch + 1);
  world.map = { epoch, shards: world.map.shards.map((shard) => ({ ...shard, epoch })) };
  for (const node of world.nodes) node.learn();
  fill('new');
  world.run(50);
  expect(world.difference()).toBeUndefined();
});

test("a former primary's full sync that arrives late overwrites nothing", () => {
  const { world, fill, heldAt } = filledWorld();
  const { network, queue } = world.simulation;
  // Another shard keeps the link to the former primary open.
  world.change(world.map.shards[1], { primary: A, replicas: [D] });
  world.run(500);
  world.change(world.map.shards[SHARD], { learners: [D] });
  while (heldAt('d').copiedBytes === 0 && queue.runNext());
  const link = network.link(world.process('a'), world.process('d'));
  network.cut(link);
  world.run(200);
  expect(heldAt('d').isWhole).toBe(false);
  world.change(world.map.shards[SHARD], { primary: B, replicas: [] });
  fill('new');
  world.run(500);
  network.heal(link);
  world.run(1000);
  expect(world.difference()).toBeUndefined();
});

test('a primary that discards half a copy starts a history that no replica can resume', () => {
  const { world, heldAt } = filledWorld();
  world.change(world.map.shards[SHARD], { learners: [D] });
  while (heldAt('d').copiedBytes === 0 && world.simulation.queue.runNext());
  expect(heldAt('d').isWhole).toBe(false);
  world.change(world.map.shards[SHARD], { primary: D, replicas: [B], learners: [] });
  world.run(2000);
  expect(world.difference()).toBeUndefined();
});
