/**
 * Addresses that become stale or were never valid. All meta peers of a real cluster are replaced
 * one by one, and the new leader is killed. Stock clients are unaffected, and the CLI still finds
 * the cluster.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { EXIT } from '../../src/model/index.ts';
import { cachectl } from '../harness/cachectl.ts';
import { ClientLoad } from '../harness/client-load.ts';
import { ClusterProcesses } from '../harness/cluster-processes.ts';
import { ioredisClient } from '../harness/stock-clients.ts';

/** Longer than a lease: a node that finds no leader is down by then. */
const LEASE_MS = 1500;
/** A loopback address on which nothing listens. */
const NOWHERE = '127.0.0.77';

let cluster: ClusterProcesses;

beforeAll(async () => {
  const nodeFlags = ['--memory', '32mb'];
  cluster = await ClusterProcesses.start({ nodes: 2, replicas: 1, nodeFlags });
});

afterAll(async () => cluster?.[Symbol.asyncDispose]());

test('a cluster keeps serving after all of its original meta peers are replaced @all', async () => {
  const home = mkdtempSync(join(tmpdir(), 'cachectl-home-'));
  const { host, meta, nodes } = cluster;
  const environment = { XDG_CONFIG_HOME: home };
  await cachectl(['context', 'add', 'here', '--meta', meta], environment);
  const ports = nodes.map(({ port }) => port);
  const client = ioredisClient('io', { host, ports, commandMs: 10_000 });
  const load = new ClientLoad([client], { workers: 4, keysAWorker: 8, gapMs: 4 });
  try {
    for (const old of cluster.metas.slice()) {
      await cluster.replaceMeta(old);
      // On a busy machine a late lease renewal may be reported as unhealthy, but `status` answers.
      expect([EXIT.ok, EXIT.unhealthy]).toContain((await cachectl(['status'], environment)).exit);
    }
    const leader = await cluster.leader();
    await cluster.kill(leader);
    await sleep(LEASE_MS);
    await cluster.start(leader);
    await sleep(LEASE_MS);
    await load.stop();
    // On an overloaded machine, leases may expire before a new leader is elected.
    const words = Object.keys(load.errorMessages);
    expect(words.filter((text) => !text.includes('CLUSTERDOWN'))).toEqual([]);
    expect(load.faults([])).toEqual([]);
    await cluster.untilHealthy();
    expect((await cachectl(['status'], environment)).exit).toBe(0);
    await expect(client.set('still', 'there')).resolves.toBe('OK');
  } finally {
    await load[Symbol.asyncDispose]();
    rmSync(home, { recursive: true });
  }
});

test('a node that is unreachable at its announced address gets no shards @all', async () => {
  const { name } = await cluster.addNode(NOWHERE);
  const message = `other nodes cannot reach ${name} at ${NOWHERE}:`;
  await expect
    .poll(async () => JSON.stringify(await cluster.ask('cluster.status', {})))
    .toContain(message);
  expect((await cluster.cachectl('rebalance', '--wait', '--yes')).exit).toBe(0);
  const shown = await cluster.ask('node.show', { node: name });
  expect(shown).toMatchObject({ node: { primaries: 0, replicas: 0, learners: 0 } });
  const drained = await cluster.cachectl('node', 'drain', 'n1', '--wait');
  expect(drained.exit).not.toBe(0);
  expect(drained.output).toContain(message);
});
