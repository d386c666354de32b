/** Clients whose requests a former primary forwards. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { CLOSED } from '../../../../../test/harness/simulated/client.ts';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';

test('a forwarded request does not wait for a node that has been replaced', () => {
  const cluster = new ScriptedCluster();
  cluster.run(2000);
  const former = cluster.nodeOf('key');
  const client = cluster.connect(former);
  assert(cluster.call('shard.failover', { shard: cluster.shardOf('key').id })?.ok);
  cluster.until(() => cluster.nodeOf('key') !== former);
  cluster.run(100);
  client.send(['INCR', 'key'], ['INCR', 'key']);
  cluster.run(100);
  expect(client.replies.splice(0)).toEqual(['1', '2']);

  cluster.process(cluster.nodeOf('key')).starve();
  client.send(['INCR', 'key'], ['INCR', 'key']);
  cluster.untilFailover('key');
  cluster.run(200);
  // The outcome is unknown.
  expect(client.replies).toEqual([CLOSED]);
});
