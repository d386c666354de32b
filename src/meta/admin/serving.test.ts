import { expect, test } from 'vitest';
import { servingProblems } from './serving.ts';
import { StubNode } from '../../../test/harness/simulated/stub-node.ts';
import { AdminWorld } from '../../../test/harness/simulated/meta.ts';

function servingCluster() {
  const world = new AdminWorld({ options: { replicas: 0, featureVersion: 1 } });
  const nodes = ['a', 'b', 'c'].map((name) => new StubNode(world, name));
  world.until('all register', () => nodes.every(({ registered }) => registered !== undefined));
  world.placeShards(nodes.map(({ id }) => ({ primary: id, replicas: [] })));
  const status = () => world.call('cluster.status', {});
  world.until('it is healthy', () => status().health === 'healthy');
  return { world, nodes, status };
}

test('the shards of a node that sends heartbeats but has no lease are down', () => {
  const { world, nodes, status } = servingCluster();
  nodes[1].reportsNoLease = true;
  world.run(500);
  expect(status()).toMatchObject({
    health: 'down',
    shards: { down: 1 },
    problems: expect.arrayContaining([expect.stringContaining('requests get CLUSTERDOWN: b.')]),
  });
  nodes[1].reportsNoLease = false;
  world.run(500);
  expect(status().health).toBe('healthy');
});

test('a new leader does not report healthy before it has heard from the nodes', () => {
  const { world, nodes, status } = servingCluster();
  const old = world.leader;
  for (const { process } of nodes) process.kill();
  world.call('meta.transfer-leader', {});
  world.until('another peer leads', () => world.leader !== old);
  world.run(300);
  expect(status()).toMatchObject({
    health: 'degraded',
    shards: { healthy: 0 },
    problems: [expect.stringContaining('unknown whether they serve: a, b, c.')],
  });
});

test("a node counts as silent after the cluster's lease, or after two seconds", () => {
  const status = servingCluster().status();
  const nodes = status.nodes.map((node) => ({ ...node, heardAgoMs: 2000 }));
  expect([...servingProblems({ nodes, leaseMs: 1000 })]).toHaveLength(1);
  expect([...servingProblems({ nodes, leaseMs: 3000 })]).toEqual([]);
  const later = nodes.map((node) => ({ ...node, heardAgoMs: 2100 }));
  expect([...servingProblems({ nodes: later, leaseMs: 5000 })]).toHaveLength(1);
});

test('a cluster without replicas is degraded while a tenant needs replica acks', () => {
  const { world, status } = servingCluster();
  world.call('tenant.create', { name: 'shop', ack: 'replica' });
  expect(status()).toMatchObject({
    health: 'degraded',
    problems: [expect.stringContaining('all writes fail for tenants with --ack replica: shop.')],
  });
  world.call('tenant.update', { name: 'shop', ack: 'quorum' });
  expect(status().health).toBe('healthy');
});
