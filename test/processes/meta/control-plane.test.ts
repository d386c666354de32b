/** The control plane as an operator uses it: real processes and the CLI. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { cachectl } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { sampled } from '../../harness/effort.ts';
import { until } from '../../harness/until.ts';
import { WireClient } from '../../harness/wire-client.ts';

/** Logs in at a node, and says whether that was accepted. */
async function logIn(port: number, tenant: string, secret: string): Promise<boolean> {
  await using client = await WireClient.to(port);
  const reply = await client.ask('AUTH', tenant, secret);
  return reply.toString() === '+OK\r\n';
}

describe('a cluster of three peers and three nodes', () => {
  let cluster: ClusterProcesses;

  beforeAll(async () => {
    cluster = await ClusterProcesses.start({
      nodes: 3,
      replicas: 1,
      nodeFlags: ['--memory', '32mb'],
    });
  });

  afterAll(async () => cluster[Symbol.asyncDispose]());

  test('is shown by status, with its nodes and its leader', async () => {
    const { out } = await cluster.cachectl('status');
    expect(out).toMatch(/^cluster cachectl-[0-9a-f]{8}: /);
    expect(out).toMatch(/meta +3 of 3 peers, m[123] leads/);
    expect(out).toMatch(/nodes +3 of 3 up/);
    for (const name of ['n1', 'n2', 'n3']) expect(out).toMatch(new RegExp(`^${name} +up`, 'm'));
  });

  test('propagates tenant creation, secret rotation and deletion to the nodes', async () => {
    const flags = ['--max-memory', '64mb', '--max-qps', '5000', '--policy', 'lfu'];
    const created = await cluster.data('tenant', 'create', 'shop', ...flags, '--replicas', '2');
    const startedAtMs = performance.now();
    const { secret } = created as { secret: string };
    for (const { name, port } of cluster.nodes) {
      await until(`${name} has the tenant`, async () => logIn(port, 'shop', secret));
    }
    const tookMs = Math.round(performance.now() - startedAtMs);
    process.stdout.write(`a new tenant was on all nodes ${tookMs} ms after its creation\n`);
    const rotated = await cluster.data('tenant', 'rotate-secret', 'shop', '--yes');
    const { port } = cluster.node('n2');
    const { secret: next } = rotated as { secret: string };
    await until('the new secret works', async () => logIn(port, 'shop', next));
    expect(await logIn(port, 'shop', secret)).toBe(false);
    expect((await cluster.cachectl('tenant', 'delete', 'shop', '--yes')).exit).toBe(0);
    await until('the tenant is gone', async () => !(await logIn(port, 'shop', next)));
  });

  test('keeps acknowledged writes when any one peer is killed, or all three @all', async () => {
    const names: string[] = [];
    for (const peer of cluster.metas) {
      const name = `by-${peer.name}`;
      await cluster.kill(peer);
      const { exit, stderr } = await cluster.cachectl('tenant', 'create', name, '--timeout', '20s');
      expect({ exit, stderr }).toMatchObject({ exit: 0 });
      expect(stderr).not.toContain('Error');
      names.push(name);
      await cluster.start(peer);
    }
    await cluster.kill(...cluster.metas);
    await cluster.start(...cluster.metas);
    const { exit, out } = await cluster.cachectl(
      'tenant',
      'list',
      '-o',
      'name',
      '--timeout',
      '20s',
    );
    expect(exit).toBe(0);
    expect(out.trim().split('\n').toSorted()).toEqual(['by-m1', 'by-m2', 'by-m3', 'default']);
    const events = (await cluster.data('event', 'list')) as Array<{ subject: string }>;
    for (const name of names) {
      expect(events.filter(({ subject }) => subject === `tenant ${name}`)).toHaveLength(1);
    }
  });

  test('accepts writes after its leader is killed, and transfers leadership on request @all', async () => {
    const leader = await cluster.leader();
    await cluster.kill(leader);
    const created = await cluster.cachectl('tenant', 'create', 'next', '--timeout', '20s');
    expect(created).toMatchObject({ exit: 0 });
    await cluster.start(leader);
    const other = ['m1', 'm2', 'm3'].find((name) => name !== leader.name) ?? '';
    await until('the transfer is accepted', async () => {
      const asked = await cluster.cachectl('meta', 'transfer-leader', other);
      // It may already be the leader.
      return asked.exit === 0 || asked.exit === 6;
    });
    await until(`${other} leads`, async () => (await cluster.leader()).name === other);
  });

  test('exits with 4 without a quorum, and says which peers answered @all', async () => {
    await cluster.kill(...cluster.metas.slice(1));
    try {
      const refused = [['status'], ['tenant', 'create', 'lost']].map(async (args) =>
        cluster.cachectl(...args, '--timeout', '8s', '--json'),
      );
      for (const { exit, out } of await Promise.all(refused)) {
        expect(exit).toBe(4);
        const { error } = JSON.parse(out) as { error: { code: string; message: string } };
        expect(error.code).toBe('ERR_CACHECTL_NO_QUORUM');
        expect(error.message).toMatch(/m1|:\d+ answered/);
      }
    } finally {
      // Later tests need the cluster, even if this one fails.
      await cluster.start(...cluster.metas.slice(1));
    }
    await cluster.leader();
  });

  test('is fully restored from a snapshot into a new cluster @all', async () => {
    const file = join(cluster.directory, 'all.snapshot');
    expect((await cluster.cachectl('meta', 'snapshot', 'save', file)).exit).toBe(0);
    const before = await cluster.cachectl('tenant', 'list', '-o', 'name');
    await using restored = await ClusterProcesses.define({ nodes: 0, replicas: 1 });
    for (const name of ['m1', 'm2', 'm3']) {
      const args = [file, '--name', name, '--peers', restored.peers];
      const directory = join(restored.directory, name);
      const done = await cachectl([
        'meta',
        'snapshot',
        'restore',
        ...args,
        '--data-dir',
        directory,
      ]);
      expect(done.exit).toBe(0);
    }
    await restored.start(...restored.metas);
    const after = await restored.cachectl('tenant', 'list', '-o', 'name', '--timeout', '20s');
    expect(after.out).toBe(before.out);
    expect((await restored.cachectl('tenant', 'create', 'fresh', '--timeout', '20s')).exit).toBe(0);
    const again = ['--peers', restored.peers, '--data-dir', join(restored.directory, 'm1')];
    expect((await cachectl(['meta', 'snapshot', 'restore', file, ...again])).exit).toBe(1);
    writeFileSync(file, readFileSync(file, 'utf8').replace('fresh', 'rotten').slice(0, -10));
    const inspected = await cachectl(['meta', 'snapshot', 'inspect', file]);
    expect(inspected.exit).toBe(1);
    expect(inspected.stderr).toContain('checksum');
  });

  const refusals: ReadonlyArray<[args: string[], exit: number, message: string]> = [
    [['tenant', 'show', 'shopp'], 3, "no tenant 'shopp'"],
    [['tenant', 'create', 'default'], 6, "tenant 'default' exists already"],
    [['tenant', 'create', 'x', '--max-memory', '64mbb'], 2, "--max-memory is '64mbb'"],
    [['tenant', 'create', 'x', '--policy', 'mru'], 2, 'Expected --policy=mru to be one of'],
    [['tenant', 'create', 'Ünï/..'], 2, 'a name must have up to 63 characters'],
    [['tenant', 'create'], 2, 'NAME is missing'],
    [['tenant', 'update', 'default'], 2, 'nothing to change'],
    [
      ['tenant', 'update', 'default', '--max-qps', '5', '--if-revision', '99999'],
      6,
      'modified concurrently',
    ],
    [['tenant', 'delete', 'default'], 7, 'There is no terminal to confirm on'],
    [['node', 'show', 'n9'], 3, "no node 'n9'"],
    [['node', 'remove', 'n1', '--yes'], 6, "node 'n1'"],
    [['shard', 'show', 'x'], 2, "SHARD is 'x'"],
    [['move', 'abort', '70000'], 3, 'no move 70000'],
    [['rebalance', '--plan', '999'], 6, 'the plan is out of date'],
    [['config', 'set', 'limits', 'max-value-size'], 2, "'max-value-size' is not a setting"],
    [['config', 'set', 'limits', 'max-vlaue-size=2mb'], 2, "Did you mean 'max-value-size'?"],
    [['config', 'set', 'limits', 'memory=2mb'], 2, "'memory' is not a setting that can be changed"],
    [
      ['config', 'set', 'limits', 'max-value-size=64mbb'],
      2,
      "max-value-size is '64mbb', which is not a size",
    ],
    [
      ['config', 'set', 'limits', 'max-clients=0'],
      2,
      "max-clients is '0', which is not a whole number from 1",
    ],
    [['config', 'apply', 'limits', '-f', '/nowhere'], 2, '/nowhere'],
    [['status', '--meta', 'nowhere'], 2, "--meta is 'nowhere'"],
    [['status', '--meta', '127.0.0.1:1', '--timeout', '500ms'], 4, '127.0.0.1:1'],
    [['meta', 'snapshot', 'inspect', '/nowhere'], 1, 'cannot read the snapshot'],
  ];

  test.each(sampled(refusals, 4))('refuses %j with exit code %i', async (args, exit, message) => {
    const ran = await cluster.cachectl(...args);
    expect(ran.stderr).toContain(message);
    expect(ran.out).toBe('');
    expect(ran.exit).toBe(exit);
  });
});

test('a cluster with an admin token rejects a wrong or missing token', async () => {
  await using cluster = await ClusterProcesses.start({
    nodes: 0,
    replicas: 1,
    metaPeers: 1,
    adminToken: 'right',
  });
  expect((await cluster.cachectl('tenant', 'list')).exit).toBe(0);
  for (const token of ['wrong', '']) {
    const environment = { CACHECTL_META: cluster.meta, CACHECTL_ADMIN_TOKEN: token };
    const { exit, stderr } = await cachectl(['tenant', 'list'], environment);
    expect(exit).toBe(1);
    expect(stderr).toContain('CACHECTL_ADMIN_TOKEN');
  }
});

describe('contexts @all', () => {
  const home = mkdtempSync(join(tmpdir(), 'cachectl-home-'));
  const environment = { XDG_CONFIG_HOME: home };
  afterAll(() => rmSync(home, { recursive: true }));

  test('name clusters, and commands use the current one', async () => {
    expect((await cachectl(['context', 'list', '-o', 'name'], environment)).out).toBe('');
    await cachectl(['context', 'add', 'one', '--meta', '127.0.0.1:1'], environment);
    const added = await cachectl(['context', 'add', 'two', '--meta', '127.0.0.1:2'], environment);
    expect(added.out).toMatch(/\* +one +127.0.0.1:1 +no\n/);
    const asked = ['status', '--timeout', '500ms'];
    expect((await cachectl(asked, environment)).stderr).toContain('127.0.0.1:1');
    await cachectl(['context', 'use', 'two'], environment);
    expect((await cachectl(asked, environment)).stderr).toContain('127.0.0.1:2');
    expect(
      (await cachectl(['context', 'add', 'two', '--meta', '127.0.0.1:3'], environment)).exit,
    ).toBe(6);
    expect(
      (await cachectl(['context', 'add', 'Ü', '--meta', '127.0.0.1:3'], environment)).exit,
    ).toBe(2);
    expect((await cachectl(['context', 'use', 'three'], environment)).exit).toBe(3);
    await cachectl(['context', 'remove', 'two'], environment);
    expect((await cachectl(['context', 'list', '-o', 'name'], environment)).out).toBe('one\n');
    writeFileSync(join(home, 'cachectl', 'contexts.json'), '{');
    expect((await cachectl(['status'], environment)).exit).toBe(2);
  });
});
