/**
 * The meta peer addresses that nodes were started with become stale: all peers are replaced, or
 * another cluster answers at those addresses.
 */
import { expect, test } from 'vitest';
import { adminCalls } from '../../../meta/admin/index.ts';
import { MetaWorld } from '../../../../test/harness/simulated/meta.ts';
import { LEASE_RULES } from '../../../node/index.ts';
import type { RpcOutcome } from '../../../rpc/index.ts';
import { SimNode } from './node.ts';

const PORT = 7500;
const FIRST = ['m1', 'm2', 'm3'].map((host) => ({ host, port: PORT }));

/** Nodes that were started with the addresses of the first three peers. */
function nodesIn(world: MetaWorld, names: readonly string[]): SimNode[] {
  const nodes: SimNode[] = [];
  for (const name of names) {
    world.add(name, (runtime) => {
      const process = world.simulation.processNamed(name);
      if (process === undefined) throw new Error(`no process ${name}`);
      nodes.push(new SimNode(process, runtime, FIRST, { rules: LEASE_RULES, onFrozen: () => {} }));
    });
  }
  return nodes;
}

/** Calls a method on a peer, as its HTTP handler does. */
function ask(world: MetaWorld, name: string, method: string, body: unknown): RpcOutcome {
  let outcome: RpcOutcome | undefined;
  world.peers.get(name)?.call(method, body, 3000, (result) => (outcome = result));
  world.until(`${method} is answered`, () => outcome !== undefined);
  if (outcome === undefined) throw new Error('no outcome');
  return outcome;
}

/** Replaces a peer by the procedure in docs/operations.md. */
function replace(
  world: MetaWorld,
  helper: string,
  [old, name]: readonly [string, string],
  pass: (milliseconds: number) => void,
): void {
  world.addPeer(name);
  pass(500);
  expect(ask(world, helper, 'meta.add', { name, address: `${name}:${PORT}` }).ok).toBe(true);
  pass(1500);
  expect(ask(world, helper, 'meta.remove', { name: old }).ok).toBe(true);
  pass(1000);
  world.simulation.processNamed(old)?.kill();
  pass(1000);
}

const SETTINGS = { makeCalls: adminCalls, initialNodes: 3 };

/** Starts three nodes and waits for their leases. `areLeased` checks that they still hold them. */
function leased(world: MetaWorld): { nodes: readonly SimNode[]; areLeased: () => boolean } {
  const nodes = nodesIn(world, ['n1', 'n2', 'n3']);
  const areLeased = (): boolean => nodes.length === 3 && nodes.every(({ hasLease }) => hasLease);
  world.until('all nodes have leases', areLeased);
  return { nodes, areLeased };
}

test.each([1, 2, 3])('leases survive replacing all peers and the leader (seed %i)', (seed) => {
  const world = new MetaWorld({ seed, options: SETTINGS });
  const { areLeased } = leased(world);
  let interruptions = 0;
  const pass = (milliseconds: number): void => {
    for (let ms = 0; ms < milliseconds; ms += 10) {
      world.run(10);
      if (!areLeased()) interruptions++;
    }
  };
  replace(world, 'm2', ['m1', 'm4'], pass);
  replace(world, 'm4', ['m2', 'm5'], pass);
  replace(world, 'm4', ['m3', 'm6'], pass);
  world.processOf(world.leader).kill();
  pass(3000);
  expect(world.leader.name).toMatch(/^m[456]$/);
  expect(interruptions).toBe(0);
});

/** Adds a peer, and returns while it is still a learner. */
function addLearner(world: MetaWorld, name: string): void {
  world.addPeer(name);
  world.run(500);
  const { leader } = world;
  leader.call('meta.add', { name, address: `${name}:${PORT}` }, 3000, () => {});
  const isThere = () => leader.peers().some((peer) => peer.name === name);
  for (let ms = 0; ms < 1000 && !isThere(); ms += 0.1) world.run(0.1);
  expect(leader.peers().find((peer) => peer.name === name)?.role).toBe('learner');
}

test('an added peer becomes a voter, even if the leader dies while it is a learner', () => {
  const world = new MetaWorld({ options: { makeCalls: adminCalls } });
  addLearner(world, 'm4');
  world.processOf(world.leader).kill();
  world.run(4000);
  expect(world.leader.peers().find(({ name }) => name === 'm4')?.isVoter).toBe(true);
});

test('a remaining peer reaches the new peers, even after it failed to reach the old ones', () => {
  const world = new MetaWorld({ options: { makeCalls: adminCalls } });
  const pass = (milliseconds: number): void => world.run(milliseconds);
  const others = world.processes.filter(({ name }) => name !== 'm3');
  pass(2000);
  for (const process of others) process.kill();
  pass(2000);
  expect(ask(world, 'm3', 'cluster.status', {}).ok).toBe(false);
  for (const process of others) process.start();
  pass(2000);
  replace(world, 'm2', ['m1', 'm4'], pass);
  replace(world, 'm4', ['m2', 'm5'], pass);
  if (world.leader.name === 'm3') ask(world, 'm4', 'meta.transfer-leader', { to: 'm4' });
  pass(1000);
  expect(world.leader.name).not.toBe('m3');
  expect(ask(world, 'm3', 'cluster.status', {}).ok).toBe(true);
});

test.each([1, 2, 3])('nodes ignore another cluster at the same addresses (seed %i)', (seed) => {
  const world = new MetaWorld({ seed, options: SETTINGS });
  const { nodes, areLeased } = leased(world);
  world.until('shards are placed', () => nodes.some(({ primaryOf }) => primaryOf.length > 0));
  world.run(1000);
  const held = (): unknown => nodes.map(({ mapEpoch, primaryOf }) => [mapEpoch, primaryOf]);
  const before = held();
  const restart = (directory: string): void => {
    world.directory = directory;
    for (const process of world.processes) process.kill();
    for (const process of world.processes) process.start();
  };
  restart('empty');
  world.run(5000);
  expect(world.leader.state.settings).toBeDefined();
  expect(world.leader.state.nodes.size).toBe(0);
  expect(nodes.some(({ hasLease }) => hasLease)).toBe(false);
  expect(held()).toEqual(before);
  restart('meta');
  world.until('all nodes have leases again', areLeased, 3000);
});

test('back-to-back membership changes are all applied', () => {
  const world = new MetaWorld({ options: { makeCalls: adminCalls } });
  for (const name of ['m4', 'm5']) world.addPeer(name);
  world.run(500);
  const { leader } = world;
  const helper = leader.name;
  const old = ['m1', 'm2', 'm3'].find((name) => name !== helper);
  for (const name of ['m4', 'm5']) {
    expect(ask(world, helper, 'meta.add', { name, address: `${name}:${PORT}` }).ok).toBe(true);
  }
  expect(ask(world, helper, 'meta.remove', { name: old }).ok).toBe(true);
  world.run(3000);
  const peers = world.leader.peers().filter(({ isVoter }) => isVoter);
  expect(peers.map(({ name }) => name)).toEqual(
    ['m1', 'm2', 'm3', 'm4', 'm5'].filter((name) => name !== old),
  );
});
