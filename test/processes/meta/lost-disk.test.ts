/** Real meta peers with lost disks. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { cachectl } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';

const root = mkdtempSync(join(tmpdir(), 'cachectl-lost-disk-'));
afterAll(() => rmSync(root, { recursive: true }));

const PEERS_ONLY = { nodes: 0, replicas: 1 };
const PATIENT = ['--timeout', '20s'];

test('after losing two of three disks, the group waits, and a restore from the third keeps the tenants @all', async () => {
  await using cluster = await ClusterProcesses.start(PEERS_ONLY);
  const [m1, m2, m3] = cluster.metas;
  expect((await cluster.cachectl('tenant', 'create', 'shop', ...PATIENT)).exit).toBe(0);
  // A commit needs only two peers, and m1 may be the third.
  await expect
    .poll(async () => (await cluster.ask('meta.peers', {})).peers)
    .toContainEqual(expect.objectContaining({ name: 'm1', behind: 0 }));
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
  expect(saved.stderr).toContain('other peers may have acknowledged more');
  expect(saved.exit).toBe(0);
  await using restored = await ClusterProcesses.define(PEERS_ONLY);
  const into = ['--peers', restored.peers, '--data-dir', join(restored.directory, 'm2')];
  const done = await cachectl(['meta', 'snapshot', 'restore', file, '--name', 'm2', ...into]);
  expect(done.exit).toBe(0);
  await restored.start(...restored.metas);
  const tenants = await restored.cachectl('tenant', 'list', '-o', 'name', ...PATIENT);
  expect(tenants.out.split('\n')).toContain('shop');
});
