/** What an idle cluster costs, and that it still notices what happens. */
import assert from 'node:assert/strict';
import { expect, test, vi } from 'vitest';
import { heldMs, LEASE_TIMES, nodeIdOfName } from '../../../../model/index.ts';
import { FleetWatch } from '../../../../meta/fleet/index.ts';
import { META_PEERS } from '../../../../../test/harness/simulated/world.ts';
import { NODES, ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';

const SECONDS = 10;

function idleCluster(meta = {}): ScriptedCluster {
  const cluster = new ScriptedCluster({ meta: { shardCount: 64, ...meta } });
  cluster.run(5000);
  return cluster;
}

/** Runs the cluster, and returns its activity per second. */
function activityOf(cluster: ScriptedCluster) {
  const { simulation, leader } = cluster;
  const sentBytes = (): number =>
    simulation.network.link(cluster.process(NODES[0]), leader).bytes / SECONDS;
  const bytesBefore = sentBytes();
  using steps = vi.spyOn(simulation, 'step');
  using snapshots = vi.spyOn(FleetWatch.prototype, 'tick');
  cluster.run(SECONDS * 1000);
  const timers = steps.mock.calls.filter(([, what]) => what === 'timer');
  const follower = META_PEERS.find((name) => name !== leader.name) ?? assert.fail();
  const timersOf = (name: string): number =>
    timers.filter(([process]) => process.name === name).length / SECONDS;
  const stepsOf = (name: string): number =>
    steps.mock.calls.filter(([process]) => process.name === name).length / SECONDS;
  return {
    nodeBytes: sentBytes() - bytesBefore,
    nodeTimers: timersOf(NODES[0]),
    proxyTimers: timersOf('x1'),
    leaderTimers: timersOf(leader.name),
    followerTimers: timersOf(follower),
    followerSteps: stepsOf(follower),
    snapshots: snapshots.mock.calls.length / SECONDS,
  };
}

const reportOf = (cluster: ScriptedCluster, node: string) =>
  cluster.leadingPeer.fleet.members.get(nodeIdOfName(node))?.heartbeat;

test('an idle cluster sets few timers, sends few bytes and takes few snapshots', () => {
  const activity = activityOf(idleCluster());
  // Four full heartbeats have 35 KB.
  expect(activity.nodeBytes).toBeLessThan(1200);
  // The Raft heartbeats, and a few that fire once a second.
  expect(activity.leaderTimers).toBeLessThan(28);
  expect(activity.followerTimers).toBeLessThan(13);
  // A Raft round for each heartbeat of the four members, some of which replace Raft's own.
  expect(activity.followerSteps).toBeLessThan(78);
  expect(activity.proxyTimers).toBeLessThan(15);
  expect(activity.snapshots).toBeLessThan(3);
  // Replication adds a poll and a rare tick for each link.
  expect(activity.nodeTimers).toBeLessThan(30);
  expect(activityOf(idleCluster({ replicas: 0 })).nodeTimers).toBeLessThan(15);
});

test('below feature version 4, every heartbeat is a full one without a number', () => {
  const cluster = idleCluster({ featureVersion: 3 });
  expect(activityOf(cluster).nodeBytes).toBeGreaterThan(30_000);
  expect(reportOf(cluster, NODES[0])).not.toHaveProperty('number');
});

test('the leader and its successor see a write to an idle cluster', () => {
  const cluster = idleCluster();
  const holders = [cluster.nodeOf('key'), cluster.nodeOf('key', 'replica')];
  const { id } = cluster.shardOf('key');
  const items = () =>
    holders.map((node) => reportOf(cluster, node)?.shards.find((it) => it.shard === id)?.items);
  expect(items()).toEqual([0, 0]);
  cluster.connect(holders[0], ['SET', 'key', 'value']);
  cluster.run(2 * LEASE_TIMES.heartbeatMs);
  expect(items()).toEqual([1, 1]);
  cluster.leader.kill();
  cluster.until(() => cluster.hasLeader && items().every((count) => count === 1), 1500);
  cluster.run(5000);
  expect(activityOf(cluster).nodeBytes).toBeLessThan(2000);
});

test.each([0, 70, 140, 210])('a silent node is replaced within its lease, after %i ms', (ms) => {
  const cluster = idleCluster();
  cluster.run(ms);
  const name = cluster.nodeOf('key');
  const { heardAgoMs = NaN } = cluster.leadingPeer.fleet.members.get(nodeIdOfName(name)) ?? {};
  cluster.process(name).starve();
  const silentMs = heardAgoMs + cluster.untilFailover('key');
  expect(silentMs).toBeGreaterThanOrEqual(heldMs(LEASE_TIMES));
  expect(silentMs).toBeLessThan(heldMs(LEASE_TIMES) + 30);
});
