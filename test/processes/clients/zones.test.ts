/** A zone-aware client reads from the node in its zone, in a cluster that spans two zones. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect } from '../../../src/sdk/connect.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { glideOrNothing as glide } from '../../harness/glide.ts';
import { WireClient } from '../../harness/wire-client.ts';

const KEYS = Array.from({ length: 400 }, (_, index) => `key:${index}`);
const host = '127.0.0.1';

let cluster: ClusterProcesses;
beforeAll(async () => {
  cluster = await ClusterProcesses.start({
    nodes: 2,
    replicas: 1,
    metaPeers: 1,
    zoneOf: (node) => `z${node}`,
  });
  await using cache = await connect({ seeds: [`${host}:${cluster.nodes[0].port}`], timeout: '9s' });
  await cache.setMany(KEYS.map((key) => [key, key]));
});
afterAll(() => cluster?.[Symbol.asyncDispose]());

/** How many reads each node has answered. */
async function reads(): Promise<number[]> {
  const counts = cluster.nodes.map(async ({ port }) => {
    await using client = await WireClient.to(port);
    const stats = String(await client.ask('INFO', 'commandstats'));
    return Number(/cmdstat_get:calls=(\d+)/.exec(stats)?.[1] ?? 0);
  });
  return Promise.all(counts);
}

test.skipIf(glide === undefined)('valkey-glide reads only from its own zone', async () => {
  if (glide === undefined) return;
  const client = await glide.GlideClusterClient.createClient({
    addresses: [{ host, port: cluster.nodes[0].port }],
    readFrom: 'AZAffinityReplicasAndPrimary',
    clientAz: 'z1',
    requestTimeout: 9_000,
    advancedConfiguration: { connectionTimeout: 9_000 },
  });
  const before = await reads();
  const values = await Promise.all(KEYS.map((key) => client.get(key)));
  expect(values).toEqual(KEYS);
  const after = await reads();
  expect(after.map((count, node) => count - before[node])).toEqual([0, KEYS.length]);
  client.close();
});
