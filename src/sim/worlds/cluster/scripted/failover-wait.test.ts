import assert from 'node:assert/strict';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { EFFORT } from '../../../../../test/harness/effort.ts';
import { nodeIdOfName, type Ack } from '../../../../model/index.ts';
import {
  ScriptedCluster,
  type ScriptedOptions,
} from '../../../../../test/harness/simulated/cluster.ts';

const KEY = 'counter';

/** A cluster with a counter, and the names of the nodes that hold it. */
function counterIn(ack: Ack, replicas: number, options: ScriptedOptions = {}) {
  const nodes = options.nodes ?? ['n1', 'n2', 'n3', 'n4', 'n5'].slice(0, Math.max(3, replicas + 1));
  const cluster = new ScriptedCluster({
    metaPeers: ['m1'],
    ...options,
    ...{ ack, nodes, meta: { replicas, ...options.meta } },
  });
  const primary = cluster.nodeOf(KEY);
  const isReplica = (name: string) => cluster.shardOf(KEY).replicas.includes(nodeIdOfName(name));
  const everyone = [...(options.metaPeers ?? ['m1']), ...nodes];
  /** Returns a function that heals the partition. */
  const isolate = (group: readonly string[]) => {
    const rest = everyone.filter((name) => !group.includes(name));
    const heals = group.map((name) => cluster.cutOff(name, rest));
    return () => heals.forEach((heal) => heal());
  };
  const writer = cluster.connect(primary);
  /** Returns the highest value that was acknowledged. */
  const increment = (times: number) => {
    writer.send(...Array.from({ length: times }, () => ['INCR', KEY]));
    cluster.run(50);
    return Math.max(0, ...writer.replies.map(Number).filter(Number.isFinite));
  };
  const isServed = () => {
    const { primary: id } = cluster.shardOf(KEY);
    return id !== null && cluster.leadingPeer.fleet.isLive(id);
  };
  const read = () => {
    cluster.until(isServed);
    cluster.run(1000);
    const reader = cluster.connect(cluster.nodeOf(KEY));
    reader.send(['GET', KEY]);
    cluster.until(() => reader.replies.length > 0);
    return Number(reader.replies[0]);
  };
  const ask = (operation: string, input: object = {}) => {
    const outcome = cluster.call(operation, input);
    assert(outcome?.ok === true, outcome?.ok === false ? outcome.error.message : 'no answer');
    return outcome.body as Record<'receipts' | 'problems' | 'warnings', unknown[]>;
  };
  const receipts = () => ask('receipt.list', { shard: cluster.shardOf(KEY).id }).receipts;
  const copies = nodes.filter(isReplica);
  return { cluster, primary, copies, isolate, increment, isServed, read, ask, receipts };
}

test('no write that replicas acknowledged is lost by a partition shorter than the wait @all', () => {
  const partition = fc.record({
    ack: fc.constantFrom('replica', 'quorum'),
    replicas: fc.integer({ min: 2, max: 4 }),
    /** The number of replicas on the primary's side of the partition. */
    along: fc.integer({ min: 1, max: 2 }),
    /** They lose their data meanwhile, so that only the primary has the writes. */
    doRestart: fc.boolean(),
    forMs: fc.integer({ min: 2000, max: 9000 }),
  });
  fc.assert(
    fc.property(partition, ({ ack, replicas, along, doRestart, forMs }) => {
      const { cluster, primary, copies, isolate, increment, read } = counterIn(ack, replicas);
      increment(5);
      const together = copies.slice(0, Math.min(along, replicas - 1));
      const heals = copies.slice(together.length).map((name) => cluster.cutOff(name, [primary]));
      const acknowledged = increment(20);
      heals.push(isolate(doRestart ? [primary] : [primary, ...together]));
      for (const name of doRestart ? together : []) {
        cluster.process(name).kill();
        cluster.process(name).start();
      }
      cluster.run(forMs);
      for (const heal of heals) heal();
      expect(read()).toBeGreaterThanOrEqual(acknowledged);
    }),
    { numRuns: 10 * EFFORT },
  );
});

describe('a shard whose up-to-date copies are partitioned away', () => {
  function waiting(waitMs?: number | 'forever') {
    const world = counterIn('quorum', 2);
    const { cluster, primary, copies, isolate, increment, ask } = world;
    if (waitMs !== undefined) ask('meta.set-failover', { waitMs });
    increment(5);
    const heal = isolate([primary, copies[0]]);
    expect(increment(20)).toBe(25);
    cluster.run(3000);
    return { ...world, heal, missing: [primary, copies[0]].toSorted() };
  }

  test('fails over after 10 s, and the receipt and status report the possible loss', () => {
    const { cluster, ask, read, receipts, missing, heal } = waiting();
    expect(ask('cluster.status').problems.join()).toContain(
      `waits for up to 10s for nodes that may have the only copy of acknowledged writes: ${missing.join(', ')}`,
    );
    expect(3000 + cluster.untilFailover(KEY)).toBeGreaterThan(10_500);
    expect(read()).toBe(5);
    expect(receipts()).toMatchObject([{ isUnproven: true, writesAtRisk: null }]);
    expect(ask('cluster.status').warnings.join()).toContain('--ack replica or quorum');
    heal();
    cluster.run(2000);
    expect(receipts()).toMatchObject([{ isUnproven: true, writesAtRisk: 20 }]);
  });

  test('waits for as long as the operator chose', () => {
    const { cluster, ask, read, heal, isServed } = waiting('forever');
    cluster.run(40_000);
    expect(isServed()).toBe(false);
    expect(ask('cluster.status').problems.join()).not.toContain('rejects');
    heal();
    expect(read()).toBe(25);
  });

  test.each(['removed', 'restarted', 'the wait is lowered'])('stops waiting: %s', (how) => {
    const { cluster, primary, ask, read, receipts, missing, heal, isServed } = waiting('forever');
    cluster.run(10_000);
    expect(isServed()).toBe(false);
    if (how === 'the wait is lowered') ask('meta.set-failover', { waitMs: 10_000 });
    for (const node of how === 'the wait is lowered' ? [] : missing) {
      cluster.process(node).kill();
      if (how === 'removed') ask('node.remove', { node, force: true });
      else cluster.process(node).start();
    }
    if (how === 'restarted') heal();
    expect(cluster.until(isServed)).toBeLessThan(3000);
    expect(read()).toBe(5);
    expect(receipts()).toMatchObject([{ isUnproven: true, oldPrimary: nodeIdOfName(primary) }]);
  });
});

describe('a failover does not wait', () => {
  test.each([1, 2, 3])('for one lost node and the meta leader, with %i replicas', (replicas) => {
    const metaPeers = ['m1', 'm2', 'm3'];
    const { cluster, primary, increment, read, receipts } = counterIn('quorum', replicas, {
      metaPeers,
    });
    increment(5);
    cluster.process(primary).kill();
    const { leader } = cluster;
    const { primary: id } = cluster.shardOf(KEY);
    leader.kill();
    const isReplaced = () => cluster.hasLeader && cluster.shardOf(KEY).primary !== id;
    expect(cluster.until(isReplaced)).toBeLessThan(3000);
    expect(read()).toBe(5);
    expect(receipts()).toMatchObject([{ isProven: true }]);
  });

  test('for a second node, once the last replica has caught up', () => {
    const { cluster, primary, increment, read } = counterIn('quorum', 2);
    increment(5);
    cluster.process(primary).kill();
    cluster.untilFailover(KEY);
    cluster.run(2000);
    cluster.process(cluster.nodeOf(KEY)).kill();
    expect(cluster.untilFailover(KEY)).toBeLessThan(3000);
    expect(read()).toBe(5);
  });

  test('if no tenant requires replica acknowledgements', () => {
    const { cluster, primary, copies, isolate } = counterIn('primary', 2);
    isolate([primary, copies[0]]);
    expect(cluster.untilFailover(KEY)).toBeLessThan(3000);
  });
});

describe('the receipt for a burst after the last heartbeat', () => {
  test.each([
    { featureVersion: 3, counted: 300 },
    { featureVersion: 2, counted: null },
  ])('reports unknown, then $counted at version $featureVersion', ({ counted, ...meta }) => {
    const world = counterIn('primary', 1, { meta });
    const { cluster, primary, isolate, increment, read, ask, receipts } = world;
    increment(5);
    cluster.run(3000);
    const heal = isolate([primary]);
    expect(increment(300)).toBe(305);
    cluster.untilFailover(KEY);
    expect(read()).toBe(5);
    expect(receipts()).toMatchObject([{ writesAtRisk: null, bytesAtRisk: null }]);
    expect(ask('cluster.status').warnings.join()).toContain('an unknown number of acknowledged');
    heal();
    cluster.run(2000);
    expect(receipts()).toMatchObject([{ writesAtRisk: counted }]);
    expect(cluster.leadingPeer.state.receipts.totals.writesAtRisk).toBe(counted ?? 0);
  });

  test('reports 0 once the old primary confirms that no write was lost', () => {
    const { cluster, primary, isolate, increment, ask, receipts } = counterIn('primary', 1);
    increment(5);
    const heal = isolate([primary]);
    cluster.untilFailover(KEY);
    heal();
    cluster.run(2000);
    expect(receipts()).toMatchObject([{ writesAtRisk: 0, bytesAtRisk: 0 }]);
    expect(ask('cluster.status').warnings.join()).not.toContain('failovers');
  });
});

test('the settings are refused until the upgrade is finalized', () => {
  const { cluster } = counterIn('primary', 1, { meta: { featureVersion: 2 } });
  expect(cluster.call('meta.set-failover', { waitMs: 'forever' })).toMatchObject({
    error: { message: expect.stringContaining('at feature version 2') },
  });
});
