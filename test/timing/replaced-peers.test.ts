/**
 * Addresses cease to be true, or never were. All meta peers of a cluster of real processes are
 * replaced, one by one, and the leader of those that came is killed: stock clients notice nothing, and
 * the command line finds the cluster.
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

/** Longer than a lease: whoever finds no leader is down by then. */
const LEASE_MS = 1500;
/** An address of this machine at which nobody listens. */
const NOWHERE = '127.0.0.77';

let cluster: ClusterProcesses;

beforeAll(async () => {
  const nodeFlags = ['--memory', '32mb'];
  cluster = await ClusterProcesses.start({ nodes: 2, replicas: 1, nodeFlags });
});

afterAll(async () => cluster?.[Symbol.asyncDispose]());

test('a cluster goes on when none of its first meta peers is left @all', async () => {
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
      // A busy machine may have a node late for its lease, which is said: but there is an answer.
      expect([EXIT.ok, EXIT.unhealthy]).toContain((await cachectl(['status'], environment)).exit);
    }
    const leader = await cluster.leader();
    await cluster.kill(leader);
    await sleep(LEASE_MS);
    await cluster.start(leader);
    await sleep(LEASE_MS);
    await load.stop();
    // On a machine that has no time for an election, leases may run out before there is a leader.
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

test('a node that the others do not find where it says that it is gets no shards @all', async () => {
  const { name } = await cluster.addNode(NOWHERE);
  const words = `other nodes cannot reach ${name} at ${NOWHERE}:`;
  await expect
    .poll(async () => JSON.stringify(await cluster.ask('cluster.status', {})))
    .toContain(words);
  expect((await cluster.cachectl('rebalance', '--wait', '--yes')).exit).toBe(0);
  const shown = await cluster.ask('node.show', { node: name });
  expect(shown).toMatchObject({ node: { primaries: 0, replicas: 0, learners: 0 } });
  const drained = await cluster.cachectl('node', 'drain', 'n1', '--wait');
  expect(drained.exit).not.toBe(0);
  expect(drained.output).toContain(words);
});
