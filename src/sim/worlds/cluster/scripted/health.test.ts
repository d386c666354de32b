import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import { nodeIdOfName, replicaSet } from '../../../../model/index.ts';
import { statusSchema, type ClusterStatus } from '../../../../meta/admin/views.ts';
import { readMetaMetrics } from '../../../../meta/metrics.ts';
import { META_PEERS } from '../../../../../test/harness/simulated/world.ts';
import { NODES, ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';
import type { SimClient } from '../../../../../test/harness/simulated/client.ts';

const KEY = 'k';

function statusOf(cluster: ScriptedCluster): ClusterStatus {
  const outcome = cluster.call('cluster.status', {});
  assert(outcome?.ok === true);
  return statusSchema.parse(outcome.body);
}

function metricOf(cluster: ScriptedCluster, wanted: string) {
  const metrics = [...readMetaMetrics(cluster.leadingPeer)];
  return metrics.find((metric) => metric?.name === wanted)?.samples.map(({ labels }) => labels);
}

/** Sends the request five times a second. */
function repeat(cluster: ScriptedCluster, client: SimClient, request: string[], ms: number): void {
  for (let doneMs = 0; doneMs < ms; doneMs += 200) {
    client.send(request);
    cluster.run(200);
  }
}

function untilHealthy(cluster: ScriptedCluster): void {
  cluster.until(() => statusOf(cluster).health === 'healthy', 5000);
}

describe('a cut between a primary and its replica', () => {
  test.each([
    ['both ways', true, true],
    ['toward the replica', true, false],
    ['toward the primary', false, true],
  ])('%s is reported within 3 s, and the replica is replaced once', (_, isDownCut, isUpCut) => {
    const cluster = new ScriptedCluster({ ack: 'quorum' });
    const [primary, replica] = [cluster.nodeOf(KEY), cluster.nodeOf(KEY, 'replica')];
    const { network } = cluster.simulation;
    const [one, other] = [cluster.process(primary), cluster.process(replica)];
    const cut = [
      ...(isDownCut ? [network.link(one, other)] : []),
      ...(isUpCut ? [network.link(other, one)] : []),
    ];
    expect(statusOf(cluster)).toMatchObject({ health: 'healthy', links: [], unwritable: [] });
    for (const link of cut) network.cut(link);
    cluster.run(2900);
    const link = { kind: 'replication', from: replica, to: primary };
    const status = statusOf(cluster);
    expect(status.health).toBe('degraded');
    expect(status.links).toContainEqual(expect.objectContaining({ ...link, tenants: ['default'] }));
    expect(status.problems.join('\n')).toMatch(
      new RegExp(`link from ${replica} to ${primary} .* writes fail for tenant default`),
    );
    expect(metricOf(cluster, 'cachectl_link_down_tenant')).toContainEqual({
      ...link,
      tenant: 'default',
    });

    const held = (name: string) =>
      cluster.nodes.get(name)?.cluster?.replication.held(cluster.shardOf(KEY).id);
    const third = NODES.find((name) => name !== primary && name !== replica) ?? assert.fail();
    cluster.until(() => held(replica) === undefined, 20_000);
    expect(held(third)?.isWhole).toBe(true);
    expect(replicaSet(cluster.shardOf(KEY))).toEqual([primary, third].map(nodeIdOfName));
    const client = cluster.connect(primary);
    client.send(['SET', KEY, 'v']);
    cluster.run(5000);
    expect(client.replies).toEqual(['OK']);
    expect(statusOf(cluster)).toMatchObject({
      health: 'healthy',
      warnings: expect.arrayContaining([
        expect.stringContaining(`${replica} cannot reach ${primary}`),
      ]),
    });

    const { epoch } = cluster.leadingPeer.state.map;
    cluster.run(12_000);
    for (const each of cut) network.heal(each);
    cluster.run(5000);
    expect(statusOf(cluster)).toMatchObject({ health: 'healthy', epoch, cuts: [] });
  });

  test('keeps the replica if no other node reaches the primary either', () => {
    const cluster = new ScriptedCluster({ ack: 'replica' });
    const before = replicaSet(cluster.shardOf(KEY));
    const heal = cluster.cutOff(cluster.nodeOf(KEY), NODES);
    cluster.run(35_000);
    const { size } = cluster.leadingPeer.state.moves;
    cluster.run(20_000);
    expect(cluster.leadingPeer.state.moves.size).toBe(size);
    expect(cluster.shardOf(KEY).learners).toEqual([]);
    expect(replicaSet(cluster.shardOf(KEY))).toEqual(before);
    expect(statusOf(cluster).unwritable).toMatchObject([{ tenant: 'default' }]);
    heal();
    untilHealthy(cluster);
  });

  test('is not hidden by a new meta leader', () => {
    const cluster = new ScriptedCluster();
    cluster.cutOff(cluster.nodeOf(KEY), [cluster.nodeOf(KEY, 'replica')]);
    cluster.run(2500);
    cluster.call('meta.transfer-leader', {});
    for (let tick = 0; tick < 100; tick++) {
      cluster.until(() => cluster.hasLeader);
      expect(JSON.stringify(cluster.call('cluster.status', {}))).not.toContain(
        '"health":"healthy"',
      );
    }
  });
});

test('a replica that returns makes no shard healthy before its primary has confirmed it', () => {
  const cluster = new ScriptedCluster({ ack: 'quorum', nodes: ['n1', 'n2'], shards: 1 });
  const [primary, replica] = [cluster.nodeOf(KEY), cluster.nodeOf(KEY, 'replica')];
  cluster.process(replica).pause();
  cluster.connect(primary, ['SET', KEY, 'v']);
  cluster.run(3000);
  cluster.process(replica).resume();
  const healPrimary = cluster.cutOff(primary, META_PEERS);
  for (let tick = 0; tick < 30; tick++, cluster.run(20))
    expect(statusOf(cluster).health).toBe('degraded');
  healPrimary();
  untilHealthy(cluster);
});

test('status reports a node that a proxy cannot reach, and the failed requests', () => {
  const cluster = new ScriptedCluster();
  const primary = cluster.nodeOf(KEY);
  const client = cluster.connect('x1');
  const heal = cluster.cutOff('x1', [primary]);
  cluster.run(2900);
  expect(statusOf(cluster)).toMatchObject({
    health: 'degraded',
    links: [{ kind: 'proxy', from: 'x1', to: primary, tenants: ['default'] }],
  });
  repeat(cluster, client, ['GET', KEY], 1000);
  cluster.until(() => client.replies.length > 0);
  cluster.run(500);
  expect(statusOf(cluster).refusals).toMatchObject([
    { reason: 'unreachable', member: 'x1', tenant: 'default' },
  ]);
  heal();
  untilHealthy(cluster);
});

test('a fully partitioned proxy is reported as a problem, but a stopped one is not', () => {
  const cluster = new ScriptedCluster();
  const heal = cluster.cutOff('x1', [...META_PEERS, ...NODES]);
  cluster.run(10_000);
  expect(statusOf(cluster).problems).toEqual([expect.stringMatching(/stopped reporting.*: x1/)]);
  heal();
  untilHealthy(cluster);
  const proxy = cluster.process('x1');
  cluster.simulation.step(proxy, 'test', () => cluster.nodes.get('x1')?.stop(() => proxy.kill()));
  cluster.until(() => statusOf(cluster).proxies === undefined);
  expect(statusOf(cluster).health).toBe('healthy');
});

test('status reports a link that loses published messages', () => {
  const cluster = new ScriptedCluster();
  const client = cluster.connect('n1');
  repeat(cluster, client, ['PUBLISH', 'news', 'm'], 3000);
  expect(statusOf(cluster).health).toBe('healthy');
  const heal = cluster.cutOff('n1', ['x1']);
  repeat(cluster, client, ['PUBLISH', 'news', 'm'], 2800);
  expect(statusOf(cluster).links).toContainEqual(
    expect.objectContaining({ kind: 'pubsub', from: 'n1', to: 'x1', tenants: ['default'] }),
  );
  heal();
  cluster.run(7000);
  expect(statusOf(cluster).health).toBe('healthy');
});

test('status reports a tenant that lacks replicas, and its rejected writes', () => {
  const cluster = new ScriptedCluster({ ack: 'quorum', nodes: ['n1', 'n2'] });
  const primary = cluster.nodeOf(KEY);
  const client = cluster.connect(primary);
  cluster.process(cluster.nodeOf(KEY, 'replica')).kill();
  cluster.run(13_000);
  repeat(cluster, client, ['SET', KEY, 'v'], 2000);
  const { problems } = statusOf(cluster);
  expect(problems).toContainEqual(expect.stringContaining('writes fail there for tenant default'));
  expect(problems).toContainEqual(
    expect.stringContaining(`refused with NOREPLICAS on ${primary} for tenant default`),
  );
});

test('neither a quota nor the errors of a script make the cluster unhealthy', () => {
  const cluster = new ScriptedCluster();
  const client = cluster.connect(cluster.nodeOf(KEY));
  const errors = [
    'NOREPLICAS x',
    'CLUSTERDOWN x',
    "OOM command not allowed when used memory > 'maxmemory'.",
  ];
  for (const text of errors) {
    repeat(cluster, client, ['EVAL', 'return redis.error_reply(ARGV[1])', '1', KEY, text], 1600);
    expect(statusOf(cluster).refusals).toEqual([]);
  }
  const limits = { name: 'default', policy: 'noeviction', maxMemoryBytes: 2 ** 20 };
  expect(cluster.call('tenant.update', limits)).toEqual({ ok: true, body: expect.anything() });
  repeat(cluster, client, ['APPEND', KEY, 'x'.repeat(200_000)], 4000);
  expect(client.replies.at(-1)).toMatch(/^OOM/);
  expect(statusOf(cluster)).toMatchObject({
    health: 'healthy',
    warnings: expect.arrayContaining([
      expect.stringContaining('refused requests of tenant default'),
    ]),
  });
});

test('planned switches raise no alarm', () => {
  const cluster = new ScriptedCluster({ ack: 'quorum' });
  const { id, primary } = cluster.shardOf(KEY);
  expect(cluster.call('shard.failover', { shard: id })?.ok).toBe(true);
  for (let tick = 0; tick < 300; tick++) expect(statusOf(cluster).problems).toEqual([]);
  expect(cluster.shardOf(KEY).primary).not.toBe(primary);
});
