import { expect, test } from 'vitest';
import { MetaWorld } from '../../../test/harness/simulated/meta.ts';

test('three peers form a group on a store, and elect a new leader if one is killed', () => {
  const world = new MetaWorld({ keptBy: 'etcd' });
  world.until('all are members', () => world.leader.peers().length === 3);
  const first = world.leader;
  world.processOf(first).kill();
  world.until('another leads', () => world.leader !== first, 1000);
  expect(world.leader.name).not.toBe(first.name);
});
