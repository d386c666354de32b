/** Real meta peers with lost disks, and with data from an earlier release. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { cachectl, exchange, startCachectl, type Started } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { freePort } from '../../harness/redis-server.ts';

const released = join(import.meta.dirname, '../../../../shared/released/e95b7d1.tgz');
const root = mkdtempSync(join(tmpdir(), 'cachectl-lost-disk-'));
afterAll(() => rmSync(root, { recursive: true }));

const PEERS_ONLY = { nodes: 0, replicas: 1 };
const PATIENT = ['--timeout', '20s'];

test('after losing two of three disks, the group waits, and a restore from the third keeps the tenants @all', async () => {
  await using cluster = await ClusterProcesses.start(PEERS_ONLY);
  const [m1, m2, m3] = cluster.metas;
  expect((await cluster.cachectl('tenant', 'create', 'shop', ...PATIENT)).exit).toBe(0);
  await cluster.kill(m1, m2, m3);
  for (const name of ['m2', 'm3']) rmSync(join(cluster.directory, name), { recursive: true });
  await cluster.start(m2, m3);
  const beside = await cluster.cachectl('tenant', 'list', '--timeout', '3s');
  expect(beside.exit).not.toBe(0);
  await cluster.start(m1);
  expect((await cluster.cachectl('tenant', 'list', '--timeout', '3s')).exit).not.toBe(0);
  await cluster.kill(m1, m2, m3);

  const file = join(root, 'left.snapshot');
  const left = join(cluster.directory, 'm1');
  const saved = await cachectl(['meta', 'snapshot', 'save', file, '--data-dir', left]);
  expect(saved.words).toContain('other peers may have acknowledged more');
  expect(saved.exit).toBe(0);
  await using restored = await ClusterProcesses.define(PEERS_ONLY);
  const into = ['--peers', restored.peers, '--data-dir', join(restored.directory, 'm2')];
  const done = await cachectl(['meta', 'snapshot', 'restore', file, '--name', 'm2', ...into]);
  expect(done.exit).toBe(0);
  await restored.start(...restored.metas);
  const tenants = await restored.cachectl('tenant', 'list', '-o', 'name', ...PATIENT);
  expect(tenants.out.split('\n')).toContain('shop');
});

const isThere = existsSync(released);
if (!isThere)
  console.log('there are no data of an earlier release here: that they open is not tested');

test.runIf(isThere)('data from an earlier release is loaded intact', async () => {
  execFileSync('tar', ['-xzf', released, '-C', root]);
  const names = ['m1', 'm2', 'm3'];
  const places = names.map((_name, i) => `127.0.0.1:${26_500 + i}`);
  const peers = names.map((name, i) => `${name}=${places[i]}`).join(',');
  const started: Started[] = names.map((name, i) => {
    const own = ['--name', name, '--listen', places[i], '--data-dir', join(root, name)];
    return startCachectl(['meta', 'start', ...own, '--peers', peers, '--log-level', 'error']);
  });
  try {
    await Promise.all(started.map(async (peer) => peer.line(/ serves /)));
    const ask = async (...args: string[]): Promise<unknown> => {
      const { out } = await cachectl([...args, '--json', ...PATIENT], {
        CACHECTL_META: places.join(),
      });
      return JSON.parse(out);
    };
    const stored = (file: string): object =>
      JSON.parse(readFileSync(join(root, file), 'utf8')) as object;
    expect(await ask('tenant', 'show', 'shop')).toMatchObject(stored('tenant-shop.json'));
    expect(await ask('config', 'list')).toMatchObject(stored('config.json'));
    const port = await freePort();
    const node = ['--name', 'n1', '--listen', `127.0.0.1:${port}`, '--meta', places.join()];
    started.push(startCachectl(['node', 'start', ...node, '--memory', '32mb']));
    await started.at(-1)?.line(/ serves /);
    const { data } = stored('shop.json') as { data: { secret: string } };
    const login = `AUTH shop ${data.secret}\r\n`;
    await expect.poll(async () => exchange(port, login, 5)).toBe('+OK\r\n');
  } finally {
    await Promise.all(started.map(async (peer) => peer[Symbol.asyncDispose]()));
  }
});
