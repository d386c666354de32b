/**
 * No two nodes act as primary of one shard at the same instant of simulated time, under any
 * fault of clocks, network, nodes or meta peers. The same simulations detect bugs injected
 * into the lease rules.
 */
import { describe, expect, test } from 'vitest';
import { EFFORT, sampled } from '../../test/harness/effort.ts';
import { Draws, Stream, type SimProcess } from '../sim/index.ts';
import type { ControllerRules } from './index.ts';
import { at, idOf, StubNode } from '../../test/harness/simulated/stub-node.ts';
import { KEEPERS, MetaWorld, type Keeper } from '../../test/harness/simulated/meta.ts';

const NAMES = ['a', 'b', 'c'];
/** Clock rates differ by up to the 10% that the lease margins allow for. */
const DRIFT_PPM_MAX = 45_000;

interface Found {
  /** The violation, if any. */
  readonly violation: string | undefined;
  readonly isPromoted: boolean;
}

/** Runs one simulation in which the primary of a shard suffers a random fault. */
function play(seed: number, rules: Partial<ControllerRules> = {}, keptBy: Keeper = 'peers'): Found {
  const draws = new Draws(new Stream(seed, 'lease safety', () => undefined), 1, 1);
  const drift = (): number => draws.between(-DRIFT_PPM_MAX, DRIFT_PPM_MAX);
  const world = new MetaWorld({
    seed,
    keptBy,
    // Elections are shorter than a lease, so a lost leader is replaced before leases expire.
    options: { rules, raftLimits: { electionTimeoutMs: 200, heartbeatIntervalMs: 40 } },
    network: { loss: [1, 200], reset: [1, 2000] },
    driftPpm: [drift(), drift(), drift()],
  });
  const nodes = NAMES.map((name) => new StubNode(world, name, { driftPpm: drift() }));
  world.until('all register', () => nodes.every(({ registered }) => registered !== undefined));
  const [a, b, c] = NAMES.map(idOf);
  world.placeShards([{ primary: a, replicas: [b, c] }]);
  for (const node of nodes) node.positions = [at(0, 1)];
  world.until('the primary acts', () => isActing(nodes[0]));
  world.run(1000 + draws.below(500));

  let message: string | undefined;
  world.simulation.observer = {
    ended: () => undefined,
    afterStep: () => {
      const acting = nodes.filter(isActing).map(({ process }) => process.name);
      if (acting.length > 1) message ??= `${acting.join(' and ')} act as primaries of one shard`;
    },
  };
  disturb(world, nodes, draws);
  world.run(8000);
  const primary = world.leader.state.map.shards[0].primary;
  return { violation: message, isPromoted: primary !== a };
}

function isActing(node: StubNode): boolean {
  return node.holdsLease && node.map?.map.shards.at(0)?.primary === node.id;
}

function disturb(world: MetaWorld, nodes: readonly StubNode[], draws: Draws): void {
  const { network } = world.simulation;
  const victim = nodes[0].process;
  const leader = world.processOf(world.leader);
  const others = world.processes.filter((process) => process !== leader);
  const cut = (from: SimProcess, to: SimProcess): void => {
    network.cut(network.link(from, to));
    network.cut(network.link(to, from));
  };
  switch (draws.below(5)) {
    case 0:
      for (const peer of world.processes) cut(victim, peer);
      break;
    case 1:
      victim.pause();
      world.run(500 + draws.below(3000));
      victim.resume();
      break;
    case 2:
      // The primary and the old leader are partitioned from the other meta peers.
      for (const peer of others) {
        cut(victim, peer);
        cut(leader, peer);
      }
      break;
    case 3:
      for (const peer of others) cut(victim, peer);
      leader.kill();
      break;
    default:
      for (const peer of others) cut(victim, peer);
      leader.pause();
      world.run(800 + draws.below(2000));
      leader.resume();
  }
}

const SEEDS = Array.from({ length: 60 }, (_, seed) => seed);

describe('a shard', () => {
  test.each(sampled(KEEPERS, 2))(
    'has at most one acting primary, with metadata kept by %s',
    (keptBy) => {
      const found = SEEDS.slice(0, 10 * EFFORT).map((seed) => ({
        seed,
        ...play(seed, {}, keptBy),
      }));
      expect(found.filter(({ violation }) => violation !== undefined)).toEqual([]);
      expect(found.filter(({ isPromoted }) => isPromoted).length).toBeGreaterThan(found.length / 2);
    },
  );

  const mistakes: Record<string, Partial<ControllerRules>> = {
    'leases without a margin': {
      grantedMs: ({ leaseMs }) => leaseMs,
      heldMs: ({ leaseMs }) => leaseMs,
      graceMs: ({ leaseMs }) => leaseMs,
    },
    'a new leader that declares death at once': { graceMs: () => 0 },
  };
  test.each(Object.entries(mistakes))('has two primaries given %s', (_, rules) => {
    expect(SEEDS.some((seed) => play(seed, rules).violation !== undefined)).toBe(true);
  });
});
