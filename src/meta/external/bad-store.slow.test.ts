/** Full, slow, foreign and rolled-back stores: the problem is reported, and no data is lost. */
import { expect, test } from 'vitest';
import { idOf, StubNode } from '../../../test/harness/simulated/stub-node.ts';
import { MetaWorld } from '../../../test/harness/simulated/meta.ts';
import type { SimProcess } from '../../sim/index.ts';
import { put } from '../store/test-support.ts';

const DAY_US = 24 * 3600 * 1_000_000;

interface Served {
  readonly world: MetaWorld;
  readonly node: StubNode;
}

function served(): Served {
  const world = new MetaWorld({ keptBy: 'etcd' });
  const node = new StubNode(world, 'a');
  world.until('the node registers', () => node.registered !== undefined);
  world.placeShards([{ primary: idOf('a'), replicas: [] }]);
  world.until('it has a lease', () => node.holdsLease);
  world.until('all are members', () => world.leader.peers().length === 3);
  return { world, node };
}

const commit = { compares: [], changes: [put('test/1', 'value')] };

test('a full store does not stop nodes from serving, and the remedy is reported', () => {
  const { world, node } = served();
  world.etcd.refusal = 'full';
  expect(world.commit(commit).kind).not.toBe('committed');
  const { leader } = world;
  expect(leader.problem).toMatch(/rejects writes.*database space exceeded.*etcdctl alarm disarm/);
  for (let second = 0; second < 5; second++) {
    world.run(1000);
    expect(node.holdsLease).toBe(true);
  }
  world.etcd.refusal = undefined;
  expect(world.commit(commit).kind).toBe('committed');
  expect(world.leader).toBe(leader);
  expect(leader.problem).toBeUndefined();
});

test('a full store prevents elections until space is freed', () => {
  const { world } = served();
  world.etcd.refusal = 'full';
  const first = world.leader;
  world.processOf(first).kill();
  world.run(3000);
  const others = [...world.peers.values()].filter((peer) => peer !== first);
  expect(others.some(({ isLeading }) => isLeading)).toBe(false);
  expect(others.some(({ problem }) => problem?.includes('no leader can be elected') === true)).toBe(
    true,
  );
  world.etcd.refusal = undefined;
  expect(world.leader).not.toBe(first);
});

test.each([1, 2, 3])('a leader stays in place under constant writes (seed %i)', (seed) => {
  const world = new MetaWorld({ keptBy: 'etcd', seed });
  world.until('all are members', () => world.leader.peers().length === 3);
  world.etcdPace.delayMsMax = 30;
  const { term } = world.leader.raftStatus();
  for (let changes = 0; changes < 300; changes++) world.commit(commit);
  expect(world.leader.raftStatus().term).toBe(term);
});

test('a large commit to a slow store is written once, and does not stall later ones', () => {
  const { world } = served();
  world.etcdPace.delayMsMax = 60;
  const nowMs = (): number => world.simulation.queue.nowUs / 1000;
  const timeOf = (changes: typeof commit.changes): number => {
    const startMs = nowMs();
    expect(world.commit({ compares: [], changes }).kind).toBe('committed');
    return nowMs() - startMs;
  };
  // Longer than the proposal retry interval.
  expect(timeOf([put('test/long', 'x'.repeat(1_500_000))])).toBeGreaterThan(1000);
  expect(timeOf(commit.changes)).toBeLessThan(300);
});

test.each([
  ['before', false],
  ['after', true],
])('a full store that stalls %s a refused write has a leader afterwards', (_when, isRefused) => {
  const { world, node } = served();
  const { leader } = world;
  const members = ['e1', 'e2', 'e3'].map((name) => world.simulation.processNamed(name));
  world.run(1000);
  world.etcd.refusal = 'full';
  if (isRefused) world.commit(commit);
  for (const member of members) member?.pause();
  // Its outcome is unknown for as long as the store stalls.
  if (isRefused) leader.store.commit(commit, 100, () => {});
  world.run(5000);
  for (const member of members) member?.resume();
  world.run(5000);
  expect(leader.isLeading).toBe(true);
  expect(leader.problem).toContain('etcdctl alarm disarm');
  world.etcd.refusal = undefined;
  expect(world.commit(commit).kind).toBe('committed');
  world.until('the node has a lease', () => node.holdsLease);
});

test('a read-only store is rejected at startup', () => {
  const world = new MetaWorld({ keptBy: 'etcd' });
  world.etcd.refusal = 'forbidden';
  world.run(1000);
  expect(world.failures.get('m1')?.message).toBe(
    'the store at etcd://e1:2379,e2:2379,e3:2379/cachectl/test cannot be used: etcdserver: permission denied',
  );
});

test('a store version with a data loss bug is rejected at startup', () => {
  const world = new MetaWorld({ keptBy: 'etcd' });
  world.etcd.version = '3.5.1';
  world.run(1000);
  expect(world.failures.get('m1')?.message).toContain(
    'cannot be used: etcd 3.5.1 can lose acknowledged writes: update its members',
  );
});

test('the prefix of another cluster is rejected, and left unchanged', () => {
  const { world } = served();
  const { revision } = world.leader.store.view();
  world.options = { cluster: 'blog' };
  world.addPeer('m4');
  world.run(1000);
  expect(world.failures.get('m4')?.message).toContain(
    "it holds the metadata of cluster 'test', not 'blog': correct --cluster, or give this cluster a prefix of its own",
  );
  expect(world.leader.store.view().revision).toBe(revision);
});

/** Starts peers of a second cluster, misconfigured with the first one's name and prefix. */
function startOthers(world: MetaWorld, names: readonly string[]): readonly SimProcess[] {
  return names.map((name, index) => {
    const host = `x${index}`;
    world.options = { name, listen: { host, port: 7500 } };
    const process = world.addPeer(host);
    world.until('it is open', () => world.peers.has(host));
    return process;
  });
}

test.each([
  ['the same names', ['m1', 'm2', 'm3'], /another peer named m\d is active at m\d:7500/],
  ['other names', ['fra', 'ams'], /holds the metadata of m1, m2, m3, and fra is not a member/],
])('peers of a second cluster with %s do not join the first', (_what, names, message) => {
  const { world } = served();
  const { leader } = world;
  const members = leader.peers().map(({ name, address }) => `${name} at ${address}`);
  world.wallUs += DAY_US;
  const others = startOthers(world, names);
  world.run(10_000);
  expect(leader.isLeading).toBe(true);
  expect(leader.peers().map(({ name, address }) => `${name} at ${address}`)).toEqual(members);
  for (const { name } of others) {
    const peer = world.peers.get(name);
    expect(peer?.problem).toBeDefined();
    expect(peer?.leaderAddress).toBeUndefined();
  }
  expect(world.peers.get('x0')?.problem).toMatch(message);
  // Nor do they take over when the first cluster has no leader.
  for (const process of world.processes) process.kill();
  world.run(10_000);
  expect(others.filter(({ name }) => world.peers.get(name)?.isLeading)).toEqual([]);
});

test('a peer with a new name joins once it has been added', () => {
  const { world } = served();
  world.wallUs += DAY_US;
  startOthers(world, ['fra']);
  world.run(1000);
  let error: unknown = 'not settled';
  world.leader.group.add('fra', { host: 'x0', port: 7500 }, (outcome) => (error = outcome));
  world.until('it is a member', () => world.leader.peers().some(({ name }) => name === 'fra'));
  expect(error).toBeUndefined();
  world.until('it knows', () => world.peers.get('x0')?.problem === undefined);
});

test('peers can be added and change address without membership commands', () => {
  const { world, node } = served();
  world.wallUs += DAY_US;
  world.addPeer('m4');
  world.until('there are four', () => world.leader.peers().length === 4);
  for (const process of world.processes) {
    process.kill();
    world.peers.delete(process.name);
  }
  // All restart at once, each at a new address.
  world.port = 7600;
  for (const process of world.processes) process.start();
  world.until('all are there', () => {
    const places = world.leader.peers().map(({ address }) => address);
    return places.filter((address) => address.endsWith(':7600')).length === 3;
  });
  expect(node.process.status).toBe('running');
});

test('no peer leads on a store restored to an older state than the peers have read', () => {
  const { world, node } = served();
  const restoreOld = world.etcd.save();
  expect(world.commit(commit).kind).toBe('committed');
  world.run(1000);
  const restoreNew = world.etcd.save();
  restoreOld();
  world.run(3000);
  const peers = [...world.peers.values()];
  expect(peers.some(({ isLeading }) => isLeading)).toBe(false);
  expect(peers.some(({ problem }) => problem?.includes('has lost data') === true)).toBe(true);
  restoreNew();
  expect(world.leader.store.view().get('test/1')?.value).toBe('"value"');
  world.until('the node has a lease again', () => node.holdsLease);
});

test('no new cluster is bootstrapped on a wiped store while a peer knows the old one', () => {
  const { world } = served();
  world.etcd.clear();
  world.run(5000);
  expect([...world.peers.values()].some(({ isLeading }) => isLeading)).toBe(false);
});

test('a slow store is reported, and nodes keep their leases', () => {
  const { world, node } = served();
  world.etcdPace.delayMsMax = 250;
  world.until('the leader says so', () => world.leader.problem?.includes('ms for a read') === true);
  for (let second = 0; second < 10; second++) {
    world.run(1000);
    expect(node.holdsLease).toBe(true);
  }
});
