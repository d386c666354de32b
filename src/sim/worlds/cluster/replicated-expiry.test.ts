/** Replicas keep an expired collection or long string until a primary removes it, so one always must. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { idOf, ReplicationWorld } from '../../../../test/harness/simulated/replication.ts';

/** A world whose keys have expired, before any node has swept them. */
function expired() {
  const world = new ReplicationWorld(1, {});
  for (let number = 0; number < 80; number++) {
    world.edit(number, 1, 'value', 1000);
    world.write(`string:${number}`, 'v'.repeat(number % 2 === 0 ? 2000 : 5), 1000);
  }
  const pass = (seconds: number, sweeps: boolean): void => {
    for (let second = 0; second < seconds; second++) {
      world.run(1000);
      for (const node of world.nodes) {
        const { engine, process } = world.running(node.name);
        engine.nowMs = Math.floor(process.clock.wallUs() / 1000);
        if (sweeps) engine.maintain(1e8);
      }
    }
  };
  pass(2, false);
  const left = (): number => world.nodes.reduce((sum, { domain }) => sum + (domain?.items ?? 0), 0);
  expect(left()).toBe(320);
  return { world, sweep: () => pass(12, true), left };
}

test('expired keys leave the replicas when a new copy takes the shard over', () => {
  const { world, sweep, left } = expired();
  const shards = world.map.shards.filter(({ primary, replicas }) =>
    [primary, ...replicas].every((node) => node !== idOf('d')),
  );
  expect(shards).not.toEqual([]);
  for (const shard of shards) world.change(shard, { learners: [idOf('d')] });
  world.run(3000);
  for (const shard of shards)
    world.change(shard, { primary: idOf('d'), learners: [], handedOver: shard.epoch });
  sweep();
  expect(left()).toBe(0);
});

test('expired keys leave the replicas after a switchover is canceled', () => {
  const { world, sweep, left } = expired();
  const primaries = world.map.shards.map(({ id, primary }) => ({
    id,
    replication: world.node(primary)?.replication ?? assert.fail(),
  }));
  for (const { id, replication } of primaries) replication.held(id)?.setFrozen(true);
  sweep();
  for (const { id, replication } of primaries) replication.thaw(id);
  sweep();
  expect(left()).toBe(0);
});
