/** What an operator sees of a running cluster, on real processes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { AdminClient } from '../../../src/cli/admin/admin-client.ts';
import { connect } from '../../../src/sdk/connect.ts';
import { cachectl, startCachectl } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { WireClient } from '../../harness/wire-client.ts';

const PATIENTLY = { timeout: 60_000 };

let cluster: ClusterProcesses;

beforeAll(async () => {
  const http = ['--http', '127.0.0.1:0'];
  const shape = { nodes: 2, replicas: 1, metaPeers: 1, nodeFlags: http };
  cluster = await ClusterProcesses.start(shape);
});

afterAll(async () => cluster[Symbol.asyncDispose]());

interface Check {
  readonly check: string;
  readonly result: string;
  readonly finding: string;
  readonly remedy: string | null;
}

async function checks(): Promise<ReadonlyMap<string, Check>> {
  const found = (await cluster.data('doctor')) as readonly Check[];
  return new Map(found.map((one) => [one.check, one]));
}

interface ClusterStatus {
  readonly peers: ReadonlyArray<{ readonly version: string }>;
  readonly nodes: ReadonlyArray<{
    readonly name: string;
    readonly version: string;
    readonly httpPort: number;
    readonly replicaPort: number;
  }>;
}

interface Load {
  readonly nodes: ReadonlyArray<{ readonly name: string; readonly connections: number }>;
  readonly tenants: ReadonlyArray<{ readonly hitRate: number | null }>;
  readonly shards: readonly unknown[];
}

/** Generates reads with a 75% hit rate until `use` finishes. */
async function loadWhile(use: () => Promise<unknown>): Promise<Load> {
  const slot = '{cart:7}';
  const { owner } = (await cluster.data('why', `${slot}:1`)) as { readonly owner: string };
  await using client = await WireClient.to(cluster.node(owner).port);
  await client.ask('SET', `${slot}:1`, 'apples');
  const hit = ['GET', `${slot}:1`];
  let isDone = false;
  const used = use().finally(() => (isDone = true));
  while (!isDone) {
    await client.exchange([hit, hit, hit, ['GET', `${slot}:2`]]);
    await sleep(2);
  }
  return (await used) as Load;
}

test('every component reports its build and its ports', async () => {
  const { out } = await cachectl(['version', '--json']);
  const { cachectl: build } = (JSON.parse(out) as { data: { cachectl: string } }).data;
  expect(build).toMatch(/^\d+\.\d+\.\d+\+\w/);
  const status = (await cluster.data('status')) as ClusterStatus;
  for (const { version } of [...status.peers, ...status.nodes]) expect(version).toBe(build);
  expect((await cluster.cachectl('status')).out).toContain(`version  ${build}\n`);
  const [{ name, httpPort, replicaPort }] = status.nodes;
  await using client = await WireClient.to(cluster.node(name).port);
  expect(String(await client.ask('INFO', 'server'))).toContain(`cachectl_version:${build}\r\n`);
  const metrics = await (await fetch(`http://127.0.0.1:${httpPort}/metrics`)).text();
  expect(metrics).toContain(`version="${build}"`);
  await using reader = await WireClient.to(replicaPort);
  expect(String(await reader.ask('INFO', 'replication'))).toContain('role:slave');
});

test('an unknown operation or field is reported as the meta peers being older', async () => {
  const addresses = cluster.metas.map(({ port }) => ({ host: '127.0.0.1', port }));
  const client = new AdminClient({ addresses, token: undefined }, 60_000);
  const message = 'the meta peers are older than this CLI and do not support';
  const later = Object.assign({ node: 'n1' }, { colour: 'red' });
  await expect(client.ask('node.show', later)).rejects.toMatchObject({
    code: 'ERR_CACHECTL_OLDER',
    message: `${message} "colour"`,
  });
  const unknown = 'node.paint' as 'node.list';
  await expect(client.ask(unknown, {})).rejects.toThrow(`${message} 'node.paint'`);
  client.close();
});

describe('doctor', () => {
  test('finds nothing wrong with a healthy cluster, and checks the node clocks', async () => {
    // A busy machine may lag for a while.
    const troubles = async () =>
      [...(await checks()).values()].filter((one) => one.remedy !== null);
    await expect.poll(troubles, PATIENTLY).toEqual([]);
    const ran = await cluster.cachectl('doctor');
    expect(ran.out).toMatch(/^CHECK +RESULT +FINDING\n/);
    expect(ran.out).toMatch(/^clocks +ok +the node clocks are in sync$/m);
    expect(ran.out).toMatch(/^meta disk +\w+ +m1 syncs its log in \d+m?s/m);
    expect(ran.out).not.toContain('\u001B');
  });

  test('warns of a quota that is nearly used up, and names the tenant', async () => {
    const { secret } = await cluster.ask('tenant.create', { name: 'shop', maxConnections: 1 });
    await using client = await WireClient.to(cluster.nodes[0].port);
    expect(String(await client.ask('AUTH', 'shop', secret))).toContain('OK');
    await expect
      .poll(async () => (await checks()).get('quotas'), PATIENTLY)
      .toMatchObject({
        result: 'warning',
        finding: 'shop uses 1 of 1 connections',
        remedy: expect.stringContaining('tenant update shop'),
      });
  });
});

describe('why', () => {
  test('shows the location, TTL, type and access frequency of a key', async () => {
    await cluster.cachectl('kv', 'set', 'cart:7', 'apples', '--ttl', '1h');
    await cluster.cachectl('kv', 'get', 'cart:7');
    const shown = await cluster.data('why', 'cart:7');
    expect(shown).toMatchObject({
      key: 'cart:7',
      slot: 9546,
      isMissing: false,
      owner: expect.stringMatching(/^n[12]$/),
      shard: { slotFirst: expect.any(Number), copies: [{ role: 'primary' }, { role: 'replica' }] },
      facts: { type: 'string', frequency: expect.any(Number) },
      reasons: [],
    });
    const ran = await cluster.cachectl('why', 'cart:7');
    expect(ran.out).toMatch(/^expires +in (?:1h|\d+min)$/m);
    expect(ran.out).toMatch(/^replicas +n[12] caught up, lag /m);
    expect(ran.exit).toBe(0);
  });

  test('reports a missing key, and that keys have expired on its node', async () => {
    await cluster.cachectl('kv', 'set', 'brief', 'x', '--ttl', '1ms');
    const ran = await cluster.cachectl('why', 'brief');
    expect(ran.out).toMatch(/^key +brief: missing$/m);
    expect(ran.out).toMatch(/^- it expired, like 1 key of the tenant on n[12] /m);
    expect(ran.exit).toBe(3);
  });
});

test('why shows the slot of a key even if authentication fails', async () => {
  await using asked = startCachectl(['why', 'cart:7', '--meta', cluster.meta], {
    CACHECTL_TENANT: 'shop',
    CACHECTL_SECRET: 'wrong',
  });
  const { exit, out, stderr } = await asked.ended();
  expect(out).toMatch(/^key +cart:7: unknown\nslot +9546, in shard /);
  expect(stderr).toMatch(/^Warning: cannot query the key on n[12]: WRONGPASS/);
  expect(exit).toBe(1);
});

describe('event list --follow', () => {
  test('streams each event once, and exits cleanly on Ctrl-C', async () => {
    const words = ['event', 'list', '--follow', '--operation', 'tenant', '--meta', cluster.meta];
    await cluster.ask('tenant.create', { name: 'before' });
    await using table = startCachectl([...words, '--limit', '1']);
    await table.line(/tenant\.create +tenant before/);
    await using lines = startCachectl([...words, '--limit', '1', '-o', 'json']);
    await lines.line(/^\{.*"subject":"tenant before".*\}$/);
    await cluster.ask('tenant.create', { name: 'meanwhile' });
    await cluster.ask('tenant.create', { name: 'last' });
    await table.line(/tenant\.create +tenant last/);
    await lines.line(/"subject":"tenant last"/);
    for (const started of [table, lines]) {
      started.process.stdout?.resume();
      started.process.kill('SIGINT');
      const { exit, out, stderr: said } = await started.ended();
      expect({ exit, said }).toEqual({ exit: 0, said: '' });
      expect(out.match(/tenant (?:before|meanwhile|last)\b/g)).toEqual([
        ...['tenant before', 'tenant meanwhile', 'tenant last'],
      ]);
    }
  });
});

test('event list --follow resumes after a control plane outage @all', async () => {
  const words = ['event', 'list', '--follow', '--timeout', '500ms', '--meta', cluster.meta];
  await using followed = startCachectl(words);
  await followed.line(/^WHEN/);
  let said = '';
  followed.process.stderr?.on('data', (chunk) => (said += String(chunk)));
  const [peer] = cluster.metas;
  cluster.freeze(peer);
  try {
    await expect.poll(() => said, PATIENTLY).toMatch(/^Warning: .*; retrying\n$/);
  } finally {
    cluster.resume(peer);
  }
  await cluster.ask('tenant.create', { name: 'afterwards' });
  await followed.line(/tenant\.create +tenant afterwards/);
});

test('event list --follow exits when its output pipe is closed', async () => {
  const words = ['event', 'list', '--follow', '--meta', cluster.meta];
  await using followed = startCachectl(words);
  await followed.line(/^WHEN/);
  followed.process.stdout?.destroy();
  // The first may still be written into the pipe.
  for (const name of ['unread', 'unread-too']) await cluster.ask('tenant.create', { name });
  expect((await followed.ended()).exit).toBe(0);
});

describe('top', () => {
  test('prints one table when not on a terminal, with the hit rate of one interval @all', async () => {
    const { nodes, tenants, shards } = await loadWhile(async () => {
      const ran = await cluster.cachectl('top', '--interval', '1s', '--limit', '2');
      expect(ran.out).toMatch(
        /^KIND +NAME +OPS\/S +HITS +EVICTED\/S +MEMORY +CONNECTIONS +CPU +TRAFFIC\/S\n/,
      );
      expect(ran.out).toMatch(/^tenant +default +[1-9]\d* +75\.\d%/m);
      expect(ran.out.match(/^(?:node|tenant|shard) /gm)).toHaveLength(6);
      expect(ran.out).not.toContain('\u001B');
      const wide = await cluster.cachectl('top', '--interval', '1s', '-o', 'wide');
      expect(wide.out).toMatch(/ TRAFFIC\/S +GET P50\/P99 +SET P50\/P99\n/);
      return cluster.data('top', '--interval', '1s', '--limit', '1');
    });
    expect(tenants).toEqual([expect.objectContaining({ tenant: 'default' })]);
    expect(tenants[0].hitRate).toBeCloseTo(0.75, 2);
    expect(nodes[0].connections).toBeGreaterThan(0);
    expect(shards[0]).toMatchObject({ primary: nodes[0].name, items: expect.any(Number) });
  });
});

describe('hotkeys', () => {
  test('shows a hot key, escaped, and only under its own tenant @all', async () => {
    const key = '{cart:7}\u001B[2J';
    const { owner } = (await cluster.data('why', key)) as { readonly owner: string };
    await using client = await WireClient.to(cluster.node(owner).port);
    const reads = Array.from({ length: 100 }, () => ['GET', key]);
    const shown = async (...flags: readonly string[]): Promise<string> => {
      await client.exchange(reads);
      return (await cluster.cachectl('hotkeys', ...flags)).out;
    };
    const row = new RegExp(String.raw`^ +\d+ .+ ${owner} +default +\{cart:7\}\\x1b\[2J\n$`, 'm');
    await expect.poll(async () => shown(), PATIENTLY).toMatch(row);
    await expect.poll(async () => shown('--minute'), PATIENTLY).toMatch(row);
    expect(await shown()).toMatch(/^OPS\/S +TRAFFIC\/S +SPREAD +NODE +TENANT +KEY\n/);
    await cluster.ask('tenant.create', { name: 'quiet' });
    expect(await cluster.data('hotkeys', '--tenant', 'quiet')).toEqual([]);
    expect((await cluster.cachectl('hotkeys', '--tenant', 'queit')).exit).toBe(3);
  });

  test('a hot key raises an event, and replicas serve it to clients that opt in @all', async () => {
    for (const { port } of cluster.nodes) {
      await using admin = await WireClient.to(port);
      await admin.ask('CONFIG', 'SET', 'hot-key-rate', '50');
    }
    const seeds = cluster.nodes.map(({ port }) => `127.0.0.1:${port}`);
    await using cache = await connect({ seeds, hotLag: '2s', timeout: '10s' });
    await using careful = await connect({ seeds, timeout: '10s' });
    await cache.set('idol', 'old');
    const spread = async () => {
      await Promise.all(Array.from({ length: 100 }, () => careful.get('idol')));
      await cache.get('idol');
      const { events } = await cluster.ask('event.list', { operation: 'hotkey' });
      return events.length > 0 && cache.stats().hotReads > 0;
    };
    await expect.poll(spread, PATIENTLY).toBe(true);
    const { events } = await cluster.ask('event.list', { operation: 'hotkey.spread' });
    const idol = expect.objectContaining({ subject: 'key idol', who: 'controller' });
    expect(events).toContainEqual(idol);
    expect(careful.stats().hotReads).toBe(0);
    // The client reads its own writes at once, and other clients' writes within `hotLag`.
    await cache.set('idol', 'own');
    for (let read = 0; read < 50; read++) expect(String(await cache.get('idol'))).toBe('own');
    await careful.set('idol', 'new');
    await sleep(2000);
    for (let read = 0; read < 50; read++) expect(String(await cache.get('idol'))).toBe('new');
  });
});

// Must run last: it leaves the cluster degraded.
describe('after a node dies @all', () => {
  test('doctor fails, and says what to do', async () => {
    await cluster.kill(cluster.node('n2'));
    await expect
      .poll(async () => (await checks()).get('nodes'), PATIENTLY)
      .toMatchObject({
        result: 'failure',
        finding: 'down: n2',
      });
    const ran = await cluster.cachectl('doctor');
    expect(ran.exit).toBe(5);
    expect(ran.out).toMatch(/^copies +failure +.*2 nodes are needed, but only 1 can take shards/m);
  });

  test('why names the new owner of its keys', async () => {
    await expect
      .poll(async () => cluster.data('why', 'cart:7'), PATIENTLY)
      .toMatchObject({
        owner: 'n1',
        isMissing: false,
      });
  });
});
