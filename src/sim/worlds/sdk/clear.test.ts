import { expect, test } from 'vitest';
import { CacheClient } from '../../../sdk/index.ts';
import { ScriptedCluster } from '../../../../test/harness/simulated/cluster.ts';

/** All in one shard, so that no redirect for another key refreshes the client's map. */
const TAG = '{tag}';
const KEYS = Array.from({ length: 30 }, (_, at) => `${TAG}${at}`);

test('clear() covers a shard that has moved to a node which the client does not know', async () => {
  const cluster = new ScriptedCluster({ nodes: ['n1', 'n2'] });
  const runtime = cluster.spawn('service', (own) => own);
  const cache = await cluster.settled(CacheClient.connect(runtime, { seeds: ['n1:7400'] }));
  const users = cache.namespace('users');
  await cluster.settled(users.setMany(KEYS.map((key) => [key, 'value'])));

  cluster.addNode('n3');
  cluster.run(1000);
  cluster.call('node.drain', { node: 'n1' });
  cluster.run(15_000);
  if (cluster.nodeOf(TAG) !== 'n3') {
    cluster.call('shard.failover', { shard: cluster.shardOf(TAG).id });
  }
  cluster.until(() => cluster.nodeOf(TAG) === 'n3', 10_000);
  cluster.run(1000);
  expect(cache.status()).toHaveLength(2);

  expect(await cluster.settled(users.clear())).toBe(KEYS.length);
  expect(await cluster.settled(users.deleteMany(KEYS))).toBe(0);
});
