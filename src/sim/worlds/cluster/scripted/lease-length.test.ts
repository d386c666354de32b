/** An operator changes the length of the lease while the cluster runs. */
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { EFFORT } from '../../../../../test/harness/effort.ts';
import { heldMs, LEASE_TIMES } from '../../../../model/index.ts';
import { SHARD_ROLE } from '../../../../node/index.ts';
import { META_PEERS } from '../../../../../test/harness/simulated/world.ts';
import { NODES, ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';

const KEY = 'key';

function setLease(cluster: ScriptedCluster, leaseMs: number): void {
  expect(cluster.call('meta.set-lease', { leaseMs })).toMatchObject({ body: { leaseMs } });
}

function withLease(leaseMs: number, cluster = new ScriptedCluster()): ScriptedCluster {
  setLease(cluster, leaseMs);
  cluster.run(1000);
  return cluster;
}

/** Runs for this long, and returns whether two nodes ever served one shard. */
function hasTwoPrimaries(cluster: ScriptedCluster, forMs: number): boolean {
  for (let ms = 0; ms < forMs; ms += 20) {
    cluster.run(20);
    const served = NODES.flatMap((name) => {
      const node = cluster.nodes.get(name)?.cluster;
      if (cluster.process(name).status === 'down' || node?.isOpenNow() !== true) return [];
      const { map, shardRoles } = node.routing;
      return map.shards.flatMap(({ id }) => (shardRoles[id] === SHARD_ROLE.primary ? [id] : []));
    });
    if (new Set(served).size < served.length) return true;
  }
  return false;
}

test('setting the lease is rejected below feature version 2, and for out-of-range values', () => {
  const old = new ScriptedCluster({ meta: { featureVersion: 1 } });
  expect(old.call('meta.set-lease', { leaseMs: 3000 })).toMatchObject({
    error: {
      message: expect.stringContaining('cannot be set at feature version 1'),
      hint: expect.stringContaining('cachectl upgrade finalize'),
    },
  });
  for (const leaseMs of [999, 5001]) {
    expect(old.call('meta.set-lease', { leaseMs })).toMatchObject({
      error: { code: 'ERR_CACHECTL_VALUE' },
    });
  }
  expect(old.call('cluster.status', {})).toMatchObject({ body: { leaseMs: 1000 } });
});

test('status, the audit log and CONFIG GET show the new lease', () => {
  const cluster = withLease(3000);
  expect(cluster.call('cluster.status', {})).toMatchObject({ body: { leaseMs: 3000 } });
  expect(cluster.call('event.list', { operation: 'meta' })).toMatchObject({
    body: { events: [{ words: 'lease changed from 1s to 3s' }] },
  });
  const client = cluster.connect('n1');
  client.send(['HELLO', '2'], ['CONFIG', 'GET', 'cluster-node-timeout']);
  cluster.run(10);
  expect(client.replies.at(1)).toBe('cluster-node-timeout,3000');
});

describe.each([
  { leaseMs: 1000, survives: false },
  { leaseMs: 3000, survives: true },
])('with a lease of $leaseMs ms', ({ leaseMs, survives }) => {
  test.each(['the leader', 'witnesses'])(`from %s, serves 2 s isolated: ${survives}`, (from) => {
    const cluster = withLease(leaseMs);
    const name = cluster.nodeOf(KEY);
    const { epoch } = cluster.shardOf(KEY);
    const client = cluster.connect(name);
    if (from === 'witnesses') {
      for (const peer of META_PEERS) cluster.process(peer).pause();
      cluster.run(4000);
    }
    cluster.cutOff(name, [...NODES, ...META_PEERS]);
    cluster.run(2000);
    client.send(['SET', KEY, 'value']);
    cluster.run(10);
    expect(client.replies[0] === 'OK').toBe(survives);
    expect(cluster.shardOf(KEY).epoch === epoch).toBe(survives || from === 'witnesses');
  });

  test('a killed primary is replaced after about a lease', () => {
    const cluster = withLease(leaseMs);
    cluster.process(cluster.nodeOf(KEY)).kill();
    const ms = cluster.untilFailover(KEY);
    expect(ms).toBeGreaterThan(leaseMs - LEASE_TIMES.heartbeatMs);
    expect(ms).toBeLessThan(1.1 * leaseMs + 100);
  });
});

describe('after the lease is shortened', () => {
  test('failovers are as fast as before after two of the longer leases', () => {
    const cluster = withLease(1000, withLease(5000));
    cluster.run(11_000);
    cluster.process(cluster.nodeOf(KEY)).kill();
    expect(cluster.untilFailover(KEY)).toBeLessThan(heldMs(LEASE_TIMES) + 100);
  });

  test.each([
    { rules: {}, isSafe: true },
    { rules: { graceMs: () => heldMs(LEASE_TIMES) }, isSafe: false },
  ])('a new leader must wait for the longer lease (waits: $isSafe)', ({ rules, isSafe }) => {
    const cluster = withLease(5000, new ScriptedCluster({ meta: { rules } }));
    const { primary } = cluster.shardOf(KEY);
    cluster.cutOff(cluster.nodeOf(KEY), [...NODES, ...META_PEERS]);
    setLease(cluster, 1000);
    cluster.leader.kill();
    expect(hasTwoPrimaries(cluster, 8000)).toBe(!isSafe);
    expect(cluster.shardOf(KEY).primary).not.toBe(primary);
  });

  test('the longer lease is honored for as long as a node can renew it from the witnesses', () => {
    const cluster = withLease(5000);
    const name = cluster.nodeOf(KEY);
    // Its heartbeats arrive, so it is not fenced, but it receives nothing from the meta peers.
    for (const peer of META_PEERS) {
      const { network } = cluster.simulation;
      network.cut(network.link(cluster.process(peer), cluster.process(name)));
    }
    setLease(cluster, 1000);
    const { state } = cluster.leadingPeer;
    const node = cluster.nodes.get(name)?.cluster;
    cluster.until(() => node?.isOpenNow() === false || state.settings?.previousLeaseMs !== 5000);
    expect(node?.isOpenNow()).toBe(false);
  });
});

test('no shard has two primaries under lease changes, leader restarts and partitions @all', () => {
  const step = fc.record({
    leaseMs: fc.option(fc.constantFrom(1000, 2000, 5000)),
    restartsLeader: fc.boolean(),
    cut: fc.option(fc.tuple(fc.constantFrom(...NODES), fc.boolean())),
    forMs: fc.constantFrom(20, 300, 1500, 4000),
  });
  const property = fc.property(fc.nat(), fc.array(step, { minLength: 6 }), (seed, steps) => {
    const cluster = new ScriptedCluster({ seed });
    let heal = (): void => {};
    for (const { leaseMs, restartsLeader, cut, forMs } of steps) {
      if (cut !== null) {
        heal();
        heal = cluster.cutOff(cut[0], cut[1] ? META_PEERS : [...NODES, ...META_PEERS]);
      }
      if (leaseMs !== null && cluster.hasLeader) cluster.call('meta.set-lease', { leaseMs });
      if (restartsLeader && cluster.hasLeader) {
        const { leader } = cluster;
        leader.kill();
        leader.start();
      }
      expect(hasTwoPrimaries(cluster, forMs)).toBe(false);
    }
    expect(hasTwoPrimaries(cluster, 6000)).toBe(false);
  });
  fc.assert(property, { numRuns: 5 * EFFORT });
}, 300_000);
