/** A backup and a restore use only the quota that the tenant's application leaves. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { cachectl, startNode } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { suiteDirectory } from '../../harness/directories.ts';
import { sampled } from '../../harness/effort.ts';
import { startCacheNode } from '../../harness/cache-node.ts';
import { until } from '../../harness/until.ts';
import { clientOf, collectionOf, itemsOf, send, type Words } from './data.ts';
import { at } from './run.ts';

const directory = suiteDirectory();
const VALUE = 'v'.repeat(1000);
const KEYS = Array.from({ length: 1000 }, (_, index) => `key:${index}`);
/** The application's 100 calls per second are about a tenth of each. */
const QUOTAS = [{ maxQps: 1000 }, { maxBandwidthBytes: 1_000_000 }, { maxCpu: 0.1 }];

test.each(sampled(QUOTAS, 2))('no call of the application is refused with %j', async (quota) => {
  await using cluster = await ClusterProcesses.start({ nodes: 2, replicas: 0, metaPeers: 1 });
  const proxy = await cluster.startProxy();
  const { secret } = await cluster.ask('tenant.create', { name: 'shop' });
  const login = { CACHECTL_TENANT: 'shop', CACHECTL_SECRET: secret };
  await until('the tenant is known', async () => {
    const { exit } = await cachectl(['kv', 'set', 'a', 'b'], { ...login, ...at(proxy) });
    return exit === 0;
  });
  using application = clientOf(proxy.port, { username: 'shop', password: secret });
  await send(application, [
    ...KEYS.map((key): Words => ['SET', key, VALUE]),
    ...collectionOf('stream', 'events', itemsOf(200)),
  ]);
  await cluster.ask('tenant.update', { name: 'shop', ...quota });
  const refusals: unknown[] = [];
  const stop = new AbortController();
  const running = (async () => {
    while (!stop.signal.aborted) {
      const calls = KEYS.slice(0, 5).map((key) => application.get(key));
      await Promise.all(calls).catch((error: unknown) => refusals.push(error));
      await sleep(50);
    }
  })();
  const file = join(directory, `${Object.keys(quota)[0]}.tar`);
  for (const route of [at(proxy), { CACHECTL_META: cluster.meta }]) {
    for (const command of ['export', 'import']) {
      const args = [command, file, '--all-namespaces', '--yes'];
      const { exit, output } = await cachectl(args, { ...login, ...route });
      expect([exit, output]).toEqual([0, expect.stringContaining('Copied 1,002 keys')]);
    }
  }
  stop.abort();
  await running;
  expect(refusals).toEqual([]);
});

test('a transfer that cannot yield says so, unless it has a rate', async () => {
  const conf = join(directory, 'redis.conf');
  writeFileSync(conf, 'user default on nopass ~* &* +@all -client|setinfo\n');
  await using node = await startNode('--redis-conf', conf);
  const file = join(directory, 'unmarked.rdb');
  for (const [command, ...flags] of [['export'], ['import'], ['import', '--rate', '100']]) {
    const { exit, output } = await cachectl([command, file, '--yes', ...flags], at(node));
    expect([exit, output.includes('refuses CLIENT SETINFO')]).toEqual([0, flags.length === 0]);
  }
});

test('--rate sets the least time that a transfer takes', async () => {
  await using node = await startCacheNode();
  using client = clientOf(node.port);
  await send(
    client,
    KEYS.slice(0, 200).map((key) => ['SET', key, 1]),
  );
  const file = join(directory, 'paced.rdb');
  expect(await cachectl(['export', file], at(node))).toMatchObject({ exit: 0 });
  const { output } = await cachectl(['import', file, '--yes', '--rate', '100'], at(node));
  expect(Number(/Copied 200 keys in ([\d.]+) s/.exec(output)?.[1])).toBeGreaterThanOrEqual(1.9);
});
