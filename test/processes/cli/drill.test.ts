/** `sim capture` on real processes, and `sim drill` as a CI job runs it. */
import { once } from 'node:events';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster, Redis } from 'ioredis';
import { describe, expect, test } from 'vitest';
import { SeededRandom } from '../../../src/tools/load/random.ts';
import { Zipf } from '../../../src/tools/load/zipf.ts';
import { Source } from '../../../src/sim/scenarios/scenario-source.ts';
import { readServiceFile } from '../../../src/sim/scenarios/service/index.ts';
import { cachectl, startCachectl } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { suiteDirectory } from '../../harness/directories.ts';

const SLOW = { timeout: 600_000 };
const directory = suiteDirectory();

const sim = async (args: readonly string[], environment = {}) =>
  cachectl(['sim', ...args], environment);

/** Sends 75% reads over 1,000 keys with a Zipf skew of 1, until aborted. */
async function sendTraffic(client: Cluster | Redis, ttl: string[], signal: AbortSignal) {
  const [zipf, random] = [new Zipf(1000, 1), new SeededRandom(1)];
  const write = async (rank: number) =>
    client.call('SET', `private-key:${rank}`, 'private-value'.padEnd(500, '.'), ...ttl);
  const next = async (_: unknown, at: number) =>
    at % 4 === 0 ? write(zipf.draw(random)) : client.get(`private-key:${zipf.draw(random)}`);
  await Promise.allSettled(Array.from({ length: 1000 }, async (_, rank) => write(rank)));
  while (!signal.aborted) {
    await Promise.allSettled(Array.from({ length: 40 }, next));
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  client.disconnect();
}

test(
  "a viewer captures each tenant's workload, and no key, value or secret @all",
  SLOW,
  async () => {
    const adminToken = 'private-admin-token';
    const shape = { nodes: 2, replicas: 1, metaPeers: 1, adminToken };
    await using cluster = await ClusterProcesses.start(shape);
    const proxy = await cluster.startProxy();
    const { port } = proxy;
    const shop = await cluster.ask('tenant.create', { name: 'shop', policy: 'lfu' });
    const blog = await cluster.ask('tenant.create', { name: '2nd_blog' });
    const viewer = await cluster.ask('token.create', { name: 'ci', role: 'viewer' });
    const direct = new Cluster(
      cluster.nodes.map((node) => ({ host: cluster.host, port: node.port })),
      { redisOptions: { username: 'shop', password: shop.secret } },
    );
    const proxied = new Redis(port, cluster.host, { username: '2nd_blog', password: blog.secret });
    for (const client of [direct, proxied]) client.on('error', () => {});
    const stop = new AbortController();
    const traffic = Promise.all([
      sendTraffic(direct, ['EX', '300'], stop.signal),
      sendTraffic(proxied, [], stop.signal),
    ]);
    const capture = async () => {
      const args = ['capture', '--for', '2s', '--meta', cluster.meta, '--timeout', '60s'];
      const { exit, out, stderr } = await sim(args, { CACHECTL_ADMIN_TOKEN: viewer.secret });
      expect(exit, stderr).toBe(0);
      for (const text of ['private', shop.secret, blog.secret, viewer.secret]) {
        expect(out).not.toContain(text);
      }
      return { stderr, service: readServiceFile(new Source(out, 'captured.yaml')).service };
    };
    const near = (wanted: number, within: number): unknown =>
      expect.toSatisfy((value: number) => Math.abs(value - wanted) <= within, `about ${wanted}`);
    const common = { reads: near(0.75, 0.05), skew: near(1, 0.15), size: { from: 500, to: 500 } };
    try {
      // The first reports of the nodes include the time in which the keys were written.
      await expect
        .poll(async () => (await capture()).service, { timeout: 300_000 })
        .toMatchObject({
          cluster: { peers: 1, nodes: 2, proxies: 1, replicas: 1 },
          tenants: { shop: { policy: 'lfu' }, '2nd_blog': {} },
          traffic: {
            shop: { ...common, ttl: 300_000, keys: near(1000, 10) },
            'n2nd-blog': { ...common, tenant: '2nd_blog', via: 'proxies', ttl: 0 },
          },
        });
    } finally {
      stop.abort();
      await traffic;
    }
    await cluster.kill(proxy);
    await expect
      .poll(async () => (await cluster.ask('cluster.status', {})).proxies, { timeout: 120_000 })
      .toBeUndefined();
    await cluster.kill(cluster.nodes[1]);
    await expect
      .poll(async () => (await cluster.ask('cluster.status', {})).health, { timeout: 120_000 })
      .not.toBe('healthy');
    const { stderr, service } = await capture();
    expect(stderr).toMatch(/Warning: The cluster is (degraded|down)/);
    expect(stderr).toContain(`Warning: Proxies have stopped in the last hour: ${proxy.name}.`);
    expect(service.cluster.nodes).toBe(2);
  },
);

describe('the CI example @all', () => {
  function copy(name: string, replicas: number) {
    const project = join(directory, name);
    cpSync(join(import.meta.dirname, '../../../examples/drill-in-ci'), project, {
      recursive: true,
    });
    const read = (file: string): string => readFileSync(join(project, file), 'utf8');
    const manifest = read('cluster.yaml').replace('replicas: 1', `replicas: ${replicas}`);
    writeFileSync(join(project, 'cluster.yaml'), manifest);
    const { scripts } = JSON.parse(read('package.json')) as { scripts: { test: string } };
    const words = scripts.test.split(' ').slice('cachectl sim'.split(' ').length);
    return { read, args: words.map((word) => (word.includes('.') ? join(project, word) : word)) };
  }

  test('passes unmodified', SLOW, async () => {
    const { args, read } = copy('unchanged', 1);
    const { exit, out, stderr } = await sim([...args, '--jobs', '2']);
    expect(exit, out + stderr).toBe(0);
    expect(stderr).toContain('100% 16 of 16 failures');
    expect(out).toMatch(/^node-dies +shop +[0-2]\.\d s +[1-9]\d*00 +[01] +[1-9]\d*00\/s +ok$/m);
    expect(out).toMatch(/^FAILURE.*\nsteady-state +shop .* ok$/m);
    expect(out).toMatch(/^node-and-meta-down .* not judged: .*surviving nodes stop serving/m);
    expect(stderr).toMatch(/^Assumptions:\n- /m);
    expect(stderr).not.toContain('Warning');
    expect(read('drill.xml')).toContain('tests="16" failures="0"');
    expect(read('drill.html')).toContain('All results are within the limits');
  });

  test("fails when the manifest lowers a tenant's replicas to 0", SLOW, async () => {
    const { args, read } = copy('lowered', 0);
    const saved = join(directory, 'saved');
    const { exit, out, stderr } = await sim([
      ...args,
      '--only',
      'node-dies',
      '--seeds',
      '1',
      '--save',
      saved,
    ]);
    expect(exit, out + stderr).toBe(1);
    expect(stderr).toContain('    cachectl tenant update shop --replicas 1\n');
    expect(stderr).toContain('Warning: single point of failure: shards have no replicas');
    expect(stderr).toContain('lowers the replicas of shop from 1 to 0');
    expect(out).toMatch(/FAILED: .*\d+ acknowledged writes lost\. Passes with replicas: 1\./);
    expect(read('drill.xml')).toContain('failures="1"');
    const text = readFileSync(join(saved, 'node-dies.yaml'), 'utf8');
    expect(readServiceFile(new Source(text, 'saved')).service).toMatchObject({
      cluster: { replicas: 0 },
      timeline: [{ do: 'tenant' }, { do: 'crash' }],
    });
  });

  test('names the file and line of a manifest error, also in sim run', async () => {
    const { args } = copy('mistaken', -1);
    for (const command of ['drill', 'run']) {
      const { exit, stderr } = await sim([command, args[1]]);
      expect(stderr).toContain('cluster.yaml:6: tenants.shop.replicas');
      expect(exit).toBe(2);
    }
  });

  test('stops mid-run on Ctrl-C', SLOW, async () => {
    const { args } = copy('interrupted', 1);
    await using started = startCachectl(['sim', 'drill', args[1], '--jobs', '1']);
    if (started.process.stderr !== null) await once(started.process.stderr, 'data');
    started.process.kill('SIGINT');
    const { out, stderr } = await started.ended();
    expect(out).toBe('');
    expect(stderr).not.toContain('16 of 16');
  });
});
