import { expect, test } from 'vitest';
import { EFFORT, runs } from '../../test/harness/effort.ts';
import { TIMING } from '../model/index.ts';
import type { RaftLimits } from '../raft/index.ts';
import { idOf, StubNode } from '../../test/harness/simulated/stub-node.ts';
import { KEEPERS, MetaWorld, type Keeper } from '../../test/harness/simulated/meta.ts';

const NAMES = ['a', 'b', 'c'];
const SEEDS = Array.from({ length: runs(30) * EFFORT }, (_, seed) => seed);

/** How many of three nodes lose their lease at some point after the meta leader is killed. */
function lapses(seed: number, keptBy: Keeper, raftLimits?: Partial<RaftLimits>): number {
  const world = new MetaWorld({
    seed,
    keptBy,
    ...(raftLimits === undefined ? {} : { options: { raftLimits } }),
  });
  const nodes = NAMES.map((name) => new StubNode(world, name));
  world.until('all register', () => nodes.every(({ registered }) => registered !== undefined));
  world.placeShards([{ primary: idOf('a'), replicas: NAMES.slice(1).map(idOf) }]);
  world.until('all hold leases', () => nodes.every(({ holdsLease }) => holdsLease));
  world.run(2000 + seed * 37);
  const lapsed = new Set<string>();
  world.simulation.observer = {
    ended: () => undefined,
    afterStep: () => {
      for (const { holdsLease, process } of nodes) if (!holdsLease) lapsed.add(process.name);
    },
  };
  world.processOf(world.leader).kill();
  world.run(5000);
  expect(nodes.every(({ holdsLease }) => holdsLease)).toBe(true);
  return lapsed.size;
}

function slowSeeds(keptBy: Keeper, raftLimits?: Partial<RaftLimits>): number[] {
  return SEEDS.filter((seed) => lapses(seed, keptBy, raftLimits) > 0);
}

test.each(KEEPERS)(
  'with metadata kept by %s, a dead leader is replaced before leases expire, barring split votes',
  (keptBy) => {
    expect(slowSeeds(keptBy).length).toBeLessThanOrEqual(SEEDS.length / 20);
  },
);

test('leases would often expire with twice the election timeout @all', () => {
  const electionTimeoutMs = 2 * TIMING.electionTimeoutMs;
  expect(slowSeeds('peers', { electionTimeoutMs }).length).toBeGreaterThan(SEEDS.length / 10);
});
