/** Real nodes in a cluster whose size makes the leader pace its loops, and nodes shorten heartbeats early. */
import { expect, test } from 'vitest';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';
import { META_PEERS } from '../../../../../test/harness/simulated/world.ts';

const NODES = Array.from({ length: 48 }, (_, at) => `n${at + 1}`);

test('48 nodes survive stalled and lost meta peers, and then fail over @all', () => {
  const cluster = new ScriptedCluster({ nodes: NODES });
  const downs = (): string[] =>
    JSON.stringify(cluster.call('event.list', { operation: 'node.down' })).match(/node \w+/g) ?? [];
  const expectHealthy = (): void => {
    cluster.run(5000);
    expect(cluster.call('cluster.status', {})).toMatchObject({ body: { health: 'healthy' } });
  };
  expect(cluster.leadingPeer.state.nodes.size).toBeGreaterThan(NODES.length);
  cluster.connect(cluster.nodeOf('key'), ['SET', 'key', 'kept']);
  cluster.run(300);
  // Heartbeats time out, and arrive afterwards.
  for (const name of META_PEERS) cluster.process(name).starve();
  cluster.run(1500);
  for (const name of META_PEERS) cluster.process(name).resume();
  expectHealthy();
  const { leader } = cluster;
  leader.kill();
  cluster.run(2000);
  leader.start();
  expectHealthy();
  expect(downs()).toEqual([]);

  const primary = cluster.nodeOf('key');
  cluster.process(primary).kill();
  expect(cluster.untilFailover('key')).toBeLessThan(2000);
  expect(downs()).toContain(`node ${primary}`);
  cluster.run(100);
  const reader = cluster.connect(cluster.nodeOf('key'), ['GET', 'key']);
  cluster.run(100);
  expect(reader.replies).toEqual(['kept']);
});
