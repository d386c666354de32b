/** The metadata of each release: data directories, snapshots, and dumps of external stores. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Runtime } from '../../../src/base/runtime/index.ts';
import { readSnapshot } from '../../../src/cli/admin/snapshot-files.ts';
import { metaOptionsOf } from '../../../src/cli/serve/running-meta.ts';
import { openMetaPeer, type MetaPeer } from '../../../src/meta/index.ts';
import type { Entry } from '../../../src/meta/store/index.ts';
import { SimDisk } from '../../../src/sim/index.ts';
import { askPeers } from '../../harness/admin.ts';
import { cachectl, exchange, startCachectl } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { MetadataStoreServers, storeIsMissing } from '../../harness/metadata-stores.ts';
import { freePort } from '../../harness/redis-server.ts';
import { META_PEERS, SimWorld } from '../../harness/simulated/world.ts';
import { until } from '../../harness/until.ts';
import { expectSuccess, RELEASES, Sample, samplesAreMissing } from './samples.ts';

const isMissing = samplesAreMissing();
const SHAPE = { metaPeers: 1, nodes: 0, replicas: 1, adminToken: 'admin' };

/** The command that printed each file. A sample has some of them. */
const ANSWERS = {
  'tenant-shop.json': 'tenant show shop',
  'tenant-queue.json': 'tenant show queue',
  'config.json': 'config list',
  'slo.json': 'slo',
  'namespaces.json': 'namespace list shop',
  'users.json': 'user list shop',
  'guardrails.json': 'tenant guardrail list shop',
  'tokens.json': 'token list',
};
/** Fields that depend on what has happened since. */
const MEASURED = new Set(['usage', 'losses', 'budgetLeft', 'burnRates', 'isAlerting']);
const LOGINS = { 'shop.json': 'shop', 'queue.json': 'queue', 'user.json': 'shop:reports' };
const FIRST_PORT = {
  e95b7d1: 26_500,
  a0fac94: 27_500,
  '6de3ecd': 29_500,
  '00c5a4a': 28_500,
  '8a6a72a1': 28_600,
};
const NODES: Record<string, string[] | undefined> = {
  '00c5a4a': ['n1', 'n2'],
  '8a6a72a1': ['n1', 'n2', 'n3'],
};
/** The records that users have written. */
const STORED = /^(tenants|namespaces|users|admin-tokens|guardrails|objectives|functions|config)\b/;

/** Compares the cluster with the recorded answers, and tries each secret. */
async function expectWhole(cluster: ClusterProcesses, sample: Sample): Promise<void> {
  const joinToken = sample.has('join.json') ? sample.secret('join.json') : SHAPE.adminToken;
  const port = await freePort();
  const flags = ['--name', 'new', '--listen', `127.0.0.1:${port}`, '--meta', cluster.meta];
  await using node = startCachectl(['node', 'start', ...flags], { CACHECTL_META_TOKEN: joinToken });
  await node.line(/ serves /);
  for (const [file, login] of Object.entries(LOGINS).filter(([name]) => sample.has(name))) {
    const auth = async (secret: string) => exchange(port, `AUTH ${login} ${secret}\r\n`, /\n/);
    await expect.poll(async () => auth(sample.secret(file))).toBe('+OK\r\n');
    expect(await auth('wrong')).toContain('WRONGPASS');
  }
  for (const [file, command] of Object.entries(ANSWERS).filter(([name]) => sample.has(name))) {
    // Since 00c5a4a, the commands for connecting exclude those that affect other clients.
    const text = sample.text(file).replace('+@connection +info', '+@connection -@dangerous +info');
    const recorded = JSON.parse(text, (key, value: unknown) =>
      MEASURED.has(key) ? undefined : value,
    );
    // One file of the first release has only a usage error.
    if (recorded.error !== null) continue;
    const { out } = await cluster.cachectl(...command.split(' '), '--json');
    expect(JSON.parse(out), command).toMatchObject(recorded);
  }
  const addresses = cluster.metas.map((peer) => ({ host: cluster.host, port: peer.port }));
  if (sample.has('token.json')) {
    const viewer = { addresses, token: sample.secret('token.json') };
    await askPeers(viewer, 'tenant.list', {});
    const refusal = { code: 'ERR_CACHECTL_FORBIDDEN' };
    await expect(askPeers(viewer, 'tenant.create', { name: 'x' })).rejects.toMatchObject(refusal);
  }
}

/** A machine with a copy of the directory. Its connections go to the peer that has their port. */
function machineOf(runtime: Runtime, directory: string): Runtime {
  const files = globSync('**/*.wal', { cwd: directory }).map(
    (file) => [file, readFileSync(join(directory, file))] as const,
  );
  const disk = new SimDisk({
    image: { directories: ['meta', 'meta/log', 'meta/snapshots'], files: new Map(files) },
    schedule: (_delayUs, run) => void runtime.timers.after(1, run),
  });
  const connect: Runtime['network']['connect'] = ({ port }, ...rest) =>
    runtime.network.connect({ host: `m${(port % 100) + 1}`, port }, ...rest);
  return { ...runtime, disk, network: { ...runtime.network, connect } };
}

describe.skipIf(isMissing)('the metadata of an earlier release', () => {
  test.each(RELEASES)('is restored from the snapshot of %s @all', async (release) => {
    const sample = new Sample(release);
    await using cluster = await ClusterProcesses.define(SHAPE);
    const into = [
      '--name',
      'm1',
      '--peers',
      cluster.peers,
      '--data-dir',
      `${cluster.directory}/m1`,
    ];
    const restore = ['meta', 'snapshot', 'restore', sample.path('cluster.snapshot'), ...into];
    expectSuccess(await cachectl(restore));
    await cluster.start(...cluster.metas);
    // Since feature version 2, a restore admits new nodes once the old ones are back or removed.
    for (const node of NODES[release] ?? []) {
      const remove = async () => cluster.ask('node.remove', { node, force: true });
      await until(`${node} is removed`, remove);
    }
    await expectWhole(cluster, sample);
    if (!sample.has('manifest.yaml')) return;
    const drift = ['-f', sample.path('manifest.yaml'), '--dry-run', '--exit-code', '--prune'];
    expectSuccess(await cluster.cachectl('apply', ...drift));
  });

  test.for([
    ['etcd', '6de3ecd'],
    ['consul', '00c5a4a'],
  ] as const)('is read from %s, as %s left it @all', async ([kind, release], { skip }) => {
    skip(storeIsMissing(kind));
    const sample = new Sample(release);
    const etcdSnapshot = kind === 'etcd' ? readFileSync(sample.path('etcd.db')) : undefined;
    await using servers = await MetadataStoreServers.start(kind, { etcdSnapshot });
    if (kind === 'consul') {
      const args = ['kv', 'import', `-http-addr=127.0.0.1:${servers.ports[0]}`, '-'];
      const options = { input: sample.text('consul.json'), stdio: 'pipe' } as const;
      await until('the dump is imported', () => execFileSync('consul', args, options));
    }
    const storeOf = () => servers.url.replace(/test$/, 'prod');
    await using cluster = await ClusterProcesses.define({ ...SHAPE, storeOf });
    await cluster.start(...cluster.metas);
    await cluster.ask('tenant.show', { name: `in-${kind}` });
    await expectWhole(cluster, sample);
  });

  test('has the history of 8a6a72a1 @all', async () => {
    const sample = new Sample('8a6a72a1');
    const meta = `127.0.0.1:${await freePort()}`;
    // Usage is kept for three months.
    const clock = `const { now } = Date; Date.now = () => now() - ${Date.now() - Date.UTC(2024, 0, 2, 12)};`;
    const environment = {
      NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(clock)}`,
    };
    const flags = ['--name', 'm1', '--listen', meta, '--data-dir', sample.path('m1')];
    await using peer = startCachectl(['meta', 'start', ...flags], environment);
    await peer.line(/ serves /);
    const run = async (command: string) =>
      cachectl(command.split(' '), {
        ...environment,
        CACHECTL_META: meta,
        CACHECTL_TIMEOUT: '60s',
      });
    for (const [file, command] of Object.entries({
      'status.json': 'status',
      'shards.json': 'shard list',
      'receipts.json': 'receipt list',
      'usage.json': 'tenant usage --daily --since 7d',
    })) {
      const { out } = await run(`${command} --json`);
      expect(JSON.parse(out).data, command).toMatchObject(JSON.parse(sample.text(file)).data);
    }
    expect((await run('event export')).out).toContain(sample.text('audit.jsonl'));
    expect((await run(`apply -f ${sample.path('rotated.yaml')}`)).exit).toBe(7);
  });

  // The peers have fixed ports, so they run in the simulator.
  test.each(RELEASES)('is in the data directories of %s, as in its snapshot', (release) => {
    const sample = new Sample(release);
    const world = new SimWorld();
    const peers: MetaPeer[] = [];
    const names = META_PEERS.filter((name) => sample.has(name));
    const addresses = names.map(
      (name, index) => [name, { host: '127.0.0.1', port: FIRST_PORT[release] + index }] as const,
    );
    for (const [name, listen] of addresses) {
      const options = { name, listen, bootstrap: new Map(addresses), directory: 'meta' };
      const defaults = metaOptionsOf({}, '0');
      world.add(name, (runtime) => {
        const machine = machineOf(runtime, sample.path(name));
        openMetaPeer(machine, { ...defaults, ...options }, (opening) => {
          if (opening.error !== undefined) throw opening.error;
          peers.push(opening.peer);
          opening.peer.listen(assert.ifError);
        });
      });
    }
    world.until('a peer leads', () => peers.some((peer) => peer.isLeading));
    world.run(1000);
    const stored = (entries: readonly Entry[]) => entries.filter(({ key }) => STORED.test(key));
    const expected = stored(readSnapshot(sample.path('cluster.snapshot')).entries);
    expect(expected.map(({ key }) => key)).toContain('tenants/shop');
    const found = peers.map(({ store }) => stored(store.view().list('')));
    expect(found).toEqual(names.map(() => expected));
  });
});
