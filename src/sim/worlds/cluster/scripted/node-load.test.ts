import { expect, test } from 'vitest';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';

test('a node shows the load that a proxy sends it, and the total counts it once', () => {
  const cluster = new ScriptedCluster();
  const client = cluster.connect('x1');
  for (let request = 0; request < 600; request++) {
    client.send(['INCR', 'key']);
    cluster.run(10);
  }
  const hundred = expect.closeTo(100, -1.7);
  const busy = expect.objectContaining({ name: cluster.nodeOf('key'), opsPerSecond: hundred });
  expect(cluster.call('cluster.status', {})).toMatchObject({
    body: {
      opsPerSecond: hundred,
      nodes: expect.arrayContaining([busy]),
      proxies: [{ opsPerSecond: hundred }],
    },
  });
});
