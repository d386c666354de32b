/** Real processes keep serving without their control plane, and recover without an operator. */
import { expect, test } from 'vitest';
import { ClusterProcesses } from '../harness/cluster-processes.ts';
import { storeIsMissing } from '../harness/metadata-stores.ts';
import { survive } from '../harness/outages.ts';
import { WireClient } from '../harness/wire-client.ts';

const UNHARMED = { errors: {}, faults: [], failovers: 0, wasChangeRefused: true };

test('no call fails while all meta peers are down, with TLS, an ACL user and no replicas', async () => {
  const { calls, ...survival } = await survive('peers down', { replicas: 0, isProduction: true });
  expect(survival).toEqual(UNHARMED);
  expect(calls).toBeGreaterThan(0);
});

test.skipIf(storeIsMissing('etcd'))('no call fails while etcd is down @all', async () => {
  const { calls, ...survival } = await survive('etcd down', { replicas: 1 });
  expect(survival).toEqual(UNHARMED);
  expect(calls).toBeGreaterThan(0);
});

test('three of four nodes die: one is restarted, and its shards keep their data @all', async () => {
  await using cluster = await ClusterProcesses.start({ nodes: 4, replicas: 3, metaPeers: 1 });
  const [survivor, ...others] = cluster.nodes;
  const proxy = await cluster.startProxy();
  const keys = Array.from({ length: 100 }, (_, index) => `key:${index}`);
  await using client = await WireClient.to(proxy.port);
  await client.exchange(keys.map((key) => ['SET', key, 'kept']));
  expect(String(await client.ask('WAIT', '3', '0'))).toBe(':3\r\n');
  await cluster.kill(...others);
  const shardsDown = async () => (await cluster.ask('cluster.status', {})).shards.down;
  await expect.poll(shardsDown).toBeGreaterThan(0);

  // One witness cannot rule out that the other three serve in a partition.
  await cluster.start(others[0]);
  await expect.poll(shardsDown).toBe(0);
  await using direct = await WireClient.to(survivor.port);
  await expect.poll(async () => String(await direct.ask('DBSIZE'))).not.toBe(':0\r\n');
  const values = await client.exchange(keys.map((key) => ['GET', key]));
  expect(new Set(values.map(String))).toEqual(new Set(['$4\r\nkept\r\n']));
});
