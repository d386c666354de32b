/**
 * Upgrades a cluster from an earlier release under load, then downgrades it.
 *
 *     npm run try -- upgrade [COMMIT]
 *
 * Follows docs/upgrades.md while a tenant at half of its quota writes, and reports lost writes.
 * Without a commit it tries each release. Releases run from their sources, with the dependencies of
 * this build, and with TLS unless they are too old.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster } from 'ioredis';
import { createCertificate } from '../src/cli/tls/certificate-directory.ts';
import { cachectlBin } from '../test/harness/cachectl.ts';
import { ClusterProcesses, type Part } from '../test/harness/cluster-processes.ts';
import { KnownWrites } from './known-writes.ts';

const RELEASES = ['e95b7d1', 'a0fac94', '6de3ecd', '00c5a4a', '8a6a72a1'];
/** They have no TLS, and their leaders would evict below a memory quota. */
const EARLIEST = new Set(['e95b7d1', 'a0fac94']);
/** Twice the size of the data. */
const QUOTA_BYTES = KnownWrites.bytes * 2;

const root = join(import.meta.dirname, '..');
const work = mkdtempSync(join(tmpdir(), 'cachectl-upgrade-'));
process.once('exit', () => rmSync(work, { recursive: true, force: true }));
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

const hosts = ['127.0.0.1'];
await createCertificate({ name: 'cluster', hosts, days: 1, isOfClient: false, directory: work });
const [cert, key, ca] = ['cluster.crt', 'cluster.key', 'ca.crt'].map((file) => join(work, file));

async function attempt(release: string): Promise<void> {
  const earlier = unpack(release);
  say(`starting 3 meta peers and 3 nodes of ${release}`);
  const hasTls = !EARLIEST.has(release);
  await using cluster = await ClusterProcesses.start({
    ...{ nodes: 3, replicas: 1, program: earlier },
    ...(hasTls && { tls: { cert, key, ca }, adminToken: 'upgrade-admin-token' }),
  });
  const limits = { name: 'shop', maxMemoryBytes: QUOTA_BYTES };
  const { secret } = await cluster.ask('tenant.create', limits);
  const client = new Cluster(
    cluster.nodes.map(({ port }) => ({ host: cluster.host, port })),
    {
      redisOptions: {
        username: 'shop',
        password: secret,
        ...(hasTls && { tls: { ca: readFileSync(ca) } }),
      },
    },
  );
  client.on('error', () => {});
  const load = new KnownWrites(client);
  try {
    await load.fill();
    const running = load.run();
    await replaceAll(cluster, await leaderLast(cluster), cachectlBin);
    await replaceAll(cluster, cluster.nodes, cachectlBin);
    await report(load, `after the upgrade from ${release}`);
    await replaceAll(cluster, cluster.nodes, earlier);
    if (EARLIEST.has(release)) {
      await cluster.ask('tenant.update', { name: 'shop', maxMemoryBytes: null });
    }
    await replaceAll(cluster, await leaderLast(cluster), earlier);
    load.isOver = true;
    await running;
    await report(load, `after the downgrade to ${release}`);
  } finally {
    load.isOver = true;
    client.disconnect();
  }
}

/** @returns the path of its command, which runs from its sources */
function unpack(release: string): string {
  const folder = join(work, release);
  mkdirSync(folder);
  const archive = execFileSync('git', ['archive', release], { cwd: root, maxBuffer: 2 ** 30 });
  execFileSync('tar', ['-x', '-C', folder], { input: archive });
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  return join(folder, 'bin', 'cachectl.js');
}

async function leaderLast(cluster: ClusterProcesses): Promise<Part[]> {
  const leader = await cluster.leader();
  return [...cluster.metas.filter((peer) => peer !== leader), leader];
}

async function replaceAll(
  cluster: ClusterProcesses,
  parts: readonly Part[],
  program: string,
): Promise<void> {
  for (const part of parts) {
    say(`replacing ${part.name}`);
    await cluster.stop(part);
    part.program = program;
    await cluster.start(part);
    await cluster.untilHealthy();
  }
}

async function report(load: KnownWrites, when: string): Promise<void> {
  const { message, isWhole } = await load.look();
  say(`${when}: ${message}`);
  if (!isWhole) process.exitCode = 1;
}

function say(message: string): void {
  process.stdout.write(`${message}\n`);
}

const releases = process.argv.slice(2);
for (const release of releases.length === 0 ? RELEASES : releases) await attempt(release);
