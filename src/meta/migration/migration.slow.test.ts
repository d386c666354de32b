import { describe, expect, test } from 'vitest';
import { EFFORT, runs } from '../../../test/harness/effort.ts';
import { put } from '../store/test-support.ts';
import type { MetaPeer } from '../index.ts';
import type { SimProcess } from '../../sim/index.ts';
import { idOf, StubNode } from '../../../test/harness/simulated/stub-node.ts';
import { type Keeper, MetaWorld } from '../../../test/harness/simulated/meta.ts';

const TO = 'etcd://e1:2379,e2:2379,e3:2379/cachectl/new';
const OTHER = 'etcd://e1:2379,e2:2379,e3:2379/cachectl/other';

interface Served {
  readonly world: MetaWorld;
  readonly nodes: readonly StubNode[];
}

function served(seed = 1, keptBy: Keeper = 'peers'): Served {
  const world = new MetaWorld({ seed, keptBy, hasEtcd: true });
  const nodes = ['a', 'b', 'c'].map((name) => new StubNode(world, name));
  world.until('all register', () => nodes.every(({ registered }) => registered !== undefined));
  world.placeShards([{ primary: idOf('a'), replicas: [idOf('b')] }]);
  world.until('all are members', () => world.leader.peers().length === 3);
  world.until('all hold leases', () => nodes.every(({ holdsLease }) => holdsLease));
  return { world, nodes };
}

const commit = (key: string) => ({ compares: [], changes: [put(key, key)] });

/** Whether all peers have migrated, and one of them leads. */
function hasMoved(world: MetaWorld, to: string): boolean {
  const peers = [...world.peers.values()];
  const areThere = peers.every((peer) => placeOf(peer) === to);
  const leader = peers.find(({ isLeading }) => isLeading);
  return peers.length === 3 && areThere && leader?.peers().length === 3;
}

const placeOf = (peer: MetaPeer): string => peer.keptIn ?? 'embedded';

function migrate(world: MetaWorld, to: string): void {
  const outcomes: unknown[] = [];
  world.leader.migrate(to, (error) => outcomes.push(error?.message));
  world.until(`all are at ${to}`, () => hasMoved(world, to));
  expect(outcomes).toEqual([undefined]);
}

/** The destinations of successive migrations. */
const WAYS = [
  ['a store', [TO]],
  ['another store', [TO, OTHER]],
  ['the peers’ own directories', [TO, 'embedded']],
  ['a store and back, twice', [TO, 'embedded', OTHER, 'embedded']],
] as const;

test.each(WAYS)('metadata migrates to %s while nodes keep their leases', (_where, places) => {
  for (let seed = 1; seed <= runs(5) * EFFORT; seed++) {
    const { world, nodes } = served(seed);
    world.commit(commit('test/before'));
    const { settings } = world.leader.state;
    const lapsed = new Set<string>();
    world.simulation.observer = {
      ended: () => undefined,
      afterStep: () => {
        for (const { holdsLease, process } of nodes) if (!holdsLease) lapsed.add(process.name);
      },
    };
    for (const to of places) {
      migrate(world, to);
      world.run(1000);
    }
    expect(world.commit(commit('test/after')).kind).toBe('committed');
    const { store, state } = world.leader;
    expect(
      store
        .view()
        .list('test/')
        .map(({ key }) => key),
    ).toEqual(['test/after', 'test/before']);
    expect(state.settings).toEqual(settings);
    world.run(2000);
    expect([...lapsed]).toEqual([]);
  }
});

/** Each migration, with the store in which `MetaWorld` starts. */
const STEPS = [
  ['to a store', 'peers', TO],
  ['to another store', 'etcd', TO],
  ['to the peers’ own directories', 'etcd', 'embedded'],
] as const;

/** Faults injected into a peer during the migration, and how each starts and ends. */
const FAULTS = [
  ['killed', 'kill', 'start'],
  ['paused', 'pause', 'resume'],
] as const;

describe.each(STEPS)('during a migration %s', (_where, keptBy, to) => {
  test.each(FAULTS)('a leader or another peer may be %s', (_what, begin, end) => {
    for (let seed = 1; seed <= runs(12) * EFFORT; seed++) {
      const { world, nodes } = served(seed, keptBy);
      world.commit(commit('test/before'));
      const { leader } = world;
      const hit = seed % 2 === 0 ? world.processOf(leader) : otherThan(world, leader);
      leader.migrate(to, () => undefined);
      world.run(seed * 4);
      hit[begin]();
      if (begin === 'kill') world.peers.delete(hit.name);
      world.run(1500);
      hit[end]();
      // A leader that was paused may not know yet that it has been deposed.
      world.until('a commit ends', () => world.commit(commit('test/after')).kind === 'committed');
      world.until('all peers are at one place', () => {
        const places = [...world.peers.values()].map((peer) => placeOf(peer));
        return places.length === 3 && new Set(places).size === 1;
      });
      expect([...world.failures]).toEqual([]);
      expect(world.leader.store.view().list('test/').length).toBe(2);
      world.until('nodes serve', () => nodes.every(({ holdsLease }) => holdsLease));
    }
  });
});

function otherThan(world: MetaWorld, leader: MetaPeer): SimProcess {
  const other = world.processes.find(({ name }) => name !== leader.name);
  if (other === undefined) throw new Error('there is one peer');
  return other;
}

test('a migration fails safely on a bad address, a silent peer or a full store', () => {
  const { world } = served();
  const errors: Array<string | undefined> = [];
  const ask = (to: string): void => {
    const { length } = errors;
    world.leader.migrate(to, (error) => errors.push(error?.message));
    world.until('it is settled', () => errors.length > length);
  };
  ask('etcd:nowhere');
  expect(errors.at(-1)).toContain(
    "to is 'etcd:nowhere', which is neither 'embedded' nor the address of a store",
  );
  const other = world.processes.find((process) => process !== world.processOf(world.leader));
  other?.pause();
  ask(TO);
  expect(errors.at(-1)).toMatch(/was not migrated: m\d:7500 cannot migrate/);
  other?.resume();
  world.etcd.refusal = 'full';
  ask(TO);
  expect(errors.at(-1)).toContain('database space exceeded');
  world.etcd.refusal = undefined;
  expect(world.commit(commit('test/after')).kind).toBe('committed');
});
