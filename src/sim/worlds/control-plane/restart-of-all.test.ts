/** All nodes lose their data at once, as in a site power failure, and restart one after another. */
import { expect, test } from 'vitest';
import { adminCalls } from '../../../meta/admin/index.ts';
import { MetaWorld } from '../../../../test/harness/simulated/meta.ts';
import { LEASE_RULES } from '../../../node/index.ts';
import { SimNode } from './node.ts';

const METAS = ['m1', 'm2', 'm3'].map((host) => ({ host, port: 7500 }));
const NAMES = ['n1', 'n2', 'n3', 'n4'];

test.each([1, 2, 3])('primaries stay evenly distributed (seed %i)', (seed) => {
  const options = { makeCalls: adminCalls, initialNodes: 4, shardCount: 64, replicas: 1 };
  const world = new MetaWorld({ seed, options });
  const nodes = new Map<string, SimNode>();
  const processes = NAMES.map((name) =>
    world.add(name, (runtime) => {
      const process = world.simulation.processNamed(name);
      if (process === undefined) throw new Error(`no process ${name}`);
      const node = new SimNode(process, runtime, METAS, { rules: LEASE_RULES, onFrozen: () => {} });
      nodes.set(name, node);
    }),
  );
  const haveAll = (): boolean =>
    NAMES.every((name) => nodes.get(name)?.hasLease) &&
    world.leader.state.map.shards.every(({ primary }) => primary !== null);
  for (let round = 0; round < 4; round++) {
    world.until('all is served', haveAll);
    world.run(3000);
    const { shards } = world.leader.state.map;
    const counts = Map.groupBy(shards, ({ primary }) => primary);
    expect(Array.from(counts.values(), (own) => own.length)).toEqual([16, 16, 16, 16]);
    for (const process of processes) process.kill();
    for (const [index, process] of processes.entries()) {
      world.run((97 * seed + 61 * index + 203 * round) % 900);
      process.start();
    }
    // Each node waits only for the nodes that held the other copies of its shards.
    world.run(1500);
  }
});
