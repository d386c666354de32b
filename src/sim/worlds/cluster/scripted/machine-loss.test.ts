/** Failover times in the layout of `init`, where each machine runs a meta peer and a node. */
import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import { EFFORT } from '../../../../../test/harness/effort.ts';
import { heldMs, LEASE_TIMES } from '../../../../model/index.ts';
import type { SimProcess } from '../../../kernel/process.ts';
import { SHARED_MACHINE } from '../../../kernel/scheduler.ts';
import { META_PEERS } from '../../../../../test/harness/simulated/world.ts';
import {
  NODES,
  ScriptedCluster,
  type ScriptedOptions,
} from '../../../../../test/harness/simulated/cluster.ts';

const BUSY_MACHINE = { everyMs: 400, msMax: 150 };
const SEEDS = Array.from({ length: 5 * EFFORT }, (_, index) => index + 1);
const KEYS = ['a', 'b', 'c'];
const PACE_MS = 50;
const HELD_MS = heldMs(LEASE_TIMES);

const nodeBeside = (peer: string): string => peer.replace('m', 'n');
const followerOf = ({ leader }: ScriptedCluster): string =>
  META_PEERS.find((name) => name !== leader.name) ?? assert.fail();

function machineOf(cluster: ScriptedCluster, peer: string): SimProcess[] {
  return [cluster.process(peer), cluster.process(nodeBeside(peer))];
}

function started(options: ScriptedOptions): ScriptedCluster {
  const cluster = new ScriptedCluster({ isSecure: true, ...options });
  // The fault comes at any point between two heartbeats.
  cluster.run(2000 + (((options.seed ?? 0) * 97) % LEASE_TIMES.heartbeatMs));
  return cluster;
}

/** Fails the machine of a meta peer while clients write to the other nodes. */
function fail(cluster: ScriptedCluster, peer: string, how: (process: SimProcess) => void) {
  const lostKey = KEYS.find((key) => cluster.nodeOf(key) === nodeBeside(peer)) ?? assert.fail();
  const { primary } = cluster.shardOf(lostKey);
  const writers = KEYS.filter((key) => cluster.nodeOf(key) !== nodeBeside(peer)).map((key) => ({
    key,
    client: cluster.connect(cluster.nodeOf(key)),
    sent: 0,
    sentAtMs: 0,
  }));
  machineOf(cluster, peer).forEach(how);
  let blockedMs = 0;
  const failoverMs = cluster.until(() => {
    for (const writer of writers) {
      const sinceMs = cluster.nowMs - writer.sentAtMs;
      if (writer.client.replies.length < writer.sent) blockedMs = Math.max(blockedMs, sinceMs);
      else if (sinceMs >= PACE_MS) {
        writer.sent++;
        writer.sentAtMs = cluster.nowMs;
        writer.client.send(['SET', writer.key, 'value']);
      }
    }
    return cluster.hasLeader && cluster.shardOf(lostKey).primary !== primary;
  });
  const errors = writers.flatMap(({ client }) => client.replies.filter((it) => it !== 'OK'));
  return { failoverMs, blockedMs, errors };
}

const powerOff = (process: SimProcess): void => process.losePower('drop');

describe.each([
  { machine: 'shared', schedulingDelays: SHARED_MACHINE, slackMs: 400 },
  { machine: 'busy', schedulingDelays: BUSY_MACHINE, slackMs: 800 },
])('on $machine machines, a power loss', ({ schedulingDelays, slackMs }) => {
  test.each(SEEDS)("of the leader's machine takes about one lease (%i)", (seed) => {
    const cluster = started({ seed, schedulingDelays });
    const { failoverMs, blockedMs, errors } = fail(cluster, cluster.leader.name, powerOff);
    expect(failoverMs).toBeLessThan(HELD_MS + slackMs);
    expect(blockedMs).toBeLessThan(slackMs);
    expect(errors).toEqual([]);
  });

  test('of another machine takes about one lease', () => {
    const cluster = started({ schedulingDelays });
    expect(fail(cluster, followerOf(cluster), powerOff).failoverMs).toBeLessThan(HELD_MS + slackMs);
  });
});

test.each(SEEDS)(
  "a node on the old leader's side of a partition stops before it is replaced (%i)",
  (seed) => {
    const cluster = started({ seed });
    const peer = cluster.leader.name;
    const node = nodeBeside(peer);
    const key = KEYS.find((it) => cluster.nodeOf(it) === node) ?? assert.fail();
    const client = cluster.connect(node);
    // The leader keeps its majority with one follower, while the other is already timing out.
    const [first, second] = META_PEERS.filter((name) => name !== peer);
    cluster.cutOff(node, [first, second, ...NODES]);
    cluster.cutOff(peer, [first, nodeBeside(first), nodeBeside(second)]);
    cluster.run(700);
    cluster.cutOff(peer, [second]);
    cluster.untilFailover(key);
    client.send(['SET', key, 'value']);
    cluster.run(100);
    expect(client.replies).not.toContain('OK');
  },
);

test('before feature version 3, a new leader waits a whole lease from its election', () => {
  const cluster = started({ meta: { featureVersion: 2 } });
  const { failoverMs } = fail(cluster, cluster.leader.name, powerOff);
  expect(failoverMs).toBeGreaterThan(HELD_MS + 240);
  expect(failoverMs).toBeLessThan(HELD_MS + 700);
});

test.each([
  { pauseMs: 700, next: 'leader' },
  { pauseMs: 700, next: 'follower' },
  { pauseMs: 3000, next: 'leader' },
])('a past pause does not slow the failover of a hung machine: %j', ({ pauseMs, next }) => {
  const cluster = started({});
  const paused = machineOf(cluster, followerOf(cluster));
  for (const process of paused) process.pause();
  cluster.run(pauseMs);
  for (const process of paused) process.resume();
  cluster.run(1500);
  const peer = next === 'leader' ? cluster.leader.name : followerOf(cluster);
  const { failoverMs } = fail(cluster, peer, (process) => process.pause());
  expect(failoverMs).toBeLessThan(HELD_MS + 700);
});
