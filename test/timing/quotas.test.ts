/** A tenant at half its quota keeps all keys while nodes are restarted, added and killed. */
import { Cluster } from 'ioredis';
import { expect, test } from 'vitest';
import { ClusterProcesses } from '../harness/cluster-processes.ts';

const KEYS = 3000;
const VALUE = 'x'.repeat(600);
const keys = Array.from({ length: KEYS }, (_, key) => `key:${key}`);

test('no key is evicted while its tenant is within quota, and each is counted once @all', async () => {
  await using cluster = await ClusterProcesses.start({ nodes: 2, replicas: 1, metaPeers: 1 });
  const maxMemoryBytes = 4 * 1024 ** 2;
  await cluster.ask('tenant.update', { name: 'default', maxMemoryBytes });
  const seeds = cluster.nodes.map(({ port }) => ({ host: '127.0.0.1', port }));
  // The default of 16 attempts lasts about 1.2 s, which is also how long a failover takes.
  const client = new Cluster(seeds, { maxRedirections: 64 });
  // The client retries when a node is down, and failures show up in the replies.
  client.on('error', () => {});
  try {
    await Promise.all(keys.map(async (key) => client.set(key, VALUE)));
    const [first, second] = cluster.nodes;
    const expectAll = async (): Promise<void> => {
      const found = await Promise.all(keys.map(async (key) => client.get(key)));
      expect(found.filter((value) => value === VALUE)).toHaveLength(KEYS);
      const shown = async () => cluster.ask('tenant.show', { name: 'default' });
      await expect
        .poll(shown, { timeout: 30_000 })
        .toMatchObject({ usage: { keys: KEYS, evicted: 0 }, losses: [] });
    };
    await cluster.untilHealthy();
    await cluster.stop(first);
    // The stopped node's replicas are missing.
    await expectAll();
    await cluster.start(first);
    await cluster.untilHealthy();
    await expectAll();

    await cluster.addNode();
    expect((await cluster.cachectl('rebalance', '--yes', '--wait')).exit).toBe(0);
    await expectAll();

    await cluster.kill(second);
    await expectAll();
  } finally {
    client.disconnect();
  }
});
