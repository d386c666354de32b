import { expect, test } from 'vitest';
import { AdminWorld, MetaWorld } from '../../../test/harness/simulated/meta.ts';

test('three peers form a group on a store, and elect a new leader if one is killed', () => {
  const world = new MetaWorld({ keptBy: 'etcd' });
  world.until('all are members', () => world.leader.peers().length === 3);
  const first = world.leader;
  world.processOf(first).kill();
  world.until('another leads', () => world.leader !== first, 1000);
  expect(world.leader.name).not.toBe(first.name);
});

test.each([false, true])('a removed peer stays out, and reads on (cut off: %s)', (isCutOff) => {
  const world = new AdminWorld({ keptBy: 'etcd' });
  world.until('all are members', () => world.leader.peers().length === 3);
  world.run(5000);
  const { leader } = world;
  const removed = [...world.peers.values()].find((it) => it !== leader) ?? expect.unreachable();
  const { network } = world.simulation;
  const link = network.link(world.processOf(leader), world.processOf(removed));
  if (isCutOff) network.cut(link);
  world.call('meta.remove', { name: removed.name });
  world.run(3000);
  network.heal(link);
  world.run(10_000);
  expect(leader.peers().length).toBe(2);
  // The revocation of its certificate may follow.
  world.call('tenant.create', { name: 'later' });
  const { revision } = leader.state;
  world.run(5000);
  expect(removed.state.revision).toBeGreaterThanOrEqual(revision);
});
