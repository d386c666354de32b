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

test('a removed peer goes on reading the log, where its revocation may follow', () => {
  const world = new AdminWorld({ keptBy: 'etcd' });
  world.until('all are members', () => world.leader.peers().length === 3);
  const [removed] = [...world.peers.values()].filter((peer) => peer !== world.leader);
  world.call('meta.remove', { name: removed.name });
  world.run(10_000);
  world.call('tenant.create', { name: 'later' });
  const { revision } = world.leader.state;
  world.run(5000);
  expect(removed.state.revision).toBeGreaterThanOrEqual(revision);
});
