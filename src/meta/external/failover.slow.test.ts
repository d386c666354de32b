import { expect, test } from 'vitest';
import { at, idOf, StubNode } from '../../../test/harness/simulated/stub-node.ts';
import { type Keeper, MetaWorld } from '../../../test/harness/simulated/meta.ts';

const SEEDS = 30;
/** Each commit is a round trip to the store, and a failover needs several in sequence. */
const LONGER_MS_MAX = 30;

/** From the death of a primary until another node may act as one, in milliseconds. */
function failoverMs(keptBy: Keeper, seed: number, withLeader: boolean): number {
  const world = new MetaWorld({ seed, keptBy });
  const [a, b] = ['a', 'b'].map((name) => new StubNode(world, name));
  world.until('all register', () => [a, b].every(({ registered }) => registered !== undefined));
  for (const node of [a, b]) node.positions = [at(0, 10)];
  world.placeShards([{ primary: a.id, replicas: [b.id] }]);
  world.until('all hold leases', () => a.holdsLease && b.holdsLease);
  world.run(3000 + ((seed * 7) % 250));
  const { queue } = world.simulation;
  const killedAtUs = queue.nowUs;
  if (withLeader) world.processOf(world.leader).kill();
  a.process.kill();
  world.stepUntil(1, () => b.map?.map.shards[0]?.primary === idOf('b') && b.holdsLease);
  return (queue.nowUs - killedAtUs) / 1000;
}

test.each([
  ['a node', false],
  ['a node and the meta leader', true],
])(
  'after losing %s, failover with etcd is barely slower than with embedded Raft @all',
  (_who, withLeader) => {
    const mean = (keptBy: Keeper): number => {
      const times = Array.from({ length: SEEDS }, (_, seed) =>
        failoverMs(keptBy, seed, withLeader),
      );
      return times.reduce((sum, ms) => sum + ms) / SEEDS;
    };
    expect(mean('etcd') - mean('peers')).toBeLessThan(LONGER_MS_MAX);
  },
);
