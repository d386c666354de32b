import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import type { Runtime } from '../../../base/runtime/index.ts';
import { CacheClient } from '../../../sdk/index.ts';
import { nodeAddress } from '../cluster/parts.ts';
import { ScriptedCluster } from '../cluster/scripted/test-support.ts';

/** All in one shard, so that no redirect for another key refreshes the client's map. */
const TAG = '{tag}';
const KEYS = Array.from({ length: 30 }, (_, at) => `${TAG}${at}`);

async function settled<T>(cluster: ScriptedCluster, promise: Promise<T>): Promise<T> {
  let isSettled = false;
  const end = (): void => void (isSettled = true);
  promise.then(end, end);
  for (let ms = 0; !isSettled; ms++) {
    assert(ms < 10_000, 'the call did not settle');
    cluster.run(1);
    await new Promise(setImmediate);
  }
  return promise;
}

function connect(cluster: ScriptedCluster): Promise<CacheClient> {
  let runtime: Runtime | undefined;
  const process = cluster.simulation.addProcess({
    name: 'service',
    zone: 'service',
    clock: { offsetUs: 0, driftPpm: 0, wallUs: 0 },
    timerLatenessUsMax: 0,
    decideDisk: () => ({ delayUs: 1 }),
    program: (own) => void (runtime = own),
  });
  process.start();
  cluster.until(() => runtime !== undefined);
  const { host, port } = nodeAddress('n1');
  const options = { seeds: [`${host}:${port}`] };
  return settled(cluster, CacheClient.connect(runtime ?? assert.fail(), options));
}

test('clear() covers a shard that has moved to a node which the client does not know', async () => {
  const cluster = new ScriptedCluster({ nodes: ['n1', 'n2'] });
  const cache = await connect(cluster);
  const users = cache.namespace('users');
  await settled(cluster, users.setMany(KEYS.map((key) => [key, 'value'])));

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

  expect(await settled(cluster, users.clear())).toBe(KEYS.length);
  expect(await settled(cluster, users.deleteMany(KEYS))).toBe(0);
});
