import { expect, test } from 'vitest';
import { nodeIdOfName, roleOf, type ShardRole } from '../../../../model/index.ts';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';

const FOUR = ['n1', 'n2', 'n3', 'n4'];

const clusterOf = (nodes: readonly string[], replicas = 1) =>
  new ScriptedCluster({ nodes, metaPeers: ['m1'], meta: { shardCount: 12, replicas } });

const held = (cluster: ScriptedCluster, name: string, role: ShardRole): number =>
  cluster.leadingPeer.state.map.shards.filter((shard) => roleOf(shard, nodeIdOfName(name)) === role)
    .length;

function reboot(cluster: ScriptedCluster, name: string, downMs: number): void {
  cluster.process(name).kill();
  cluster.run(downMs);
  cluster.process(name).start();
  cluster.run(3000);
}

test.each([
  { nodes: FOUR.slice(0, 3), replicas: 2, downMs: 3000 },
  { nodes: FOUR, replicas: 1, downMs: 14_000 },
])('primaries rebalance after rolling reboots: %j', ({ nodes, replicas, downMs }) => {
  const cluster = clusterOf(nodes, replicas);
  for (const name of nodes) reboot(cluster, name, downMs);
  expect(held(cluster, nodes.at(-1) ?? '', 'primary')).toBe(0);
  cluster.until(() => nodes.every((name) => held(cluster, name, 'primary') === 12 / nodes.length));
});

test('failback can be turned off, and considers each return only once', () => {
  const cluster = clusterOf(FOUR);
  cluster.call('meta.set-failover', { failback: false });
  reboot(cluster, 'n1', 3000);
  cluster.run(20_000);
  cluster.call('meta.set-failover', { failback: true });
  cluster.run(20_000);
  expect(held(cluster, 'n1', 'primary')).toBe(0);
});

test('failback moves no primaries to a new node, or to one that keeps failing', () => {
  const cluster = clusterOf(FOUR.slice(0, 3));
  for (let round = 0; round < 3; round++) {
    reboot(cluster, 'n1', 3000);
    cluster.run(7000);
    expect(held(cluster, 'n1', 'primary')).toBe(0);
  }
  cluster.addNode('n4');
  cluster.until(() => held(cluster, 'n1', 'primary') === 4);
  expect(held(cluster, 'n4', 'primary')).toBe(0);
});

test('a node that restarts empty gets its replicas while another node is still down', () => {
  const cluster = clusterOf(FOUR.slice(0, 3), 2);
  cluster.process('n1').kill();
  reboot(cluster, 'n2', 2000);
  expect(held(cluster, 'n2', 'replica')).toBe(12);
});

test('a brief outage of a node starts no shard moves', () => {
  const cluster = clusterOf(FOUR);
  cluster.process('n1').kill();
  cluster.run(9000);
  expect([...cluster.leadingPeer.state.moves.values()]).toEqual([]);
});
