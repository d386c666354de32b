/** A node's replica port, which clients see as a separate node. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { mapOf } from '../../../src/node/cluster/test-support.ts';
import { startClusterNodes, type ClusterNodes } from '../../harness/cluster-nodes.ts';
import { until } from '../../harness/until.ts';
import { elementsOf, WireClient } from '../../harness/wire-client.ts';

let cluster: ClusterNodes;

/** The first node is primary of all shards; the second has replicas, and the third has none. */
beforeAll(async () => {
  cluster = await startClusterNodes(3, { replicaPort: 0, zone: 'default' });
  const [first, second] = cluster.ids;
  cluster.leader.pushMap(mapOf(2, [first, first], [second]));
  await until('all nodes have the map', () => {
    return cluster.nodes.every(({ cluster: part }) => part?.routing.map.epoch === 2);
  });
});

afterAll(() => cluster[Symbol.asyncDispose]());

const textOf = (reply: Buffer): string => String(reply).split('\r\n')[1];
const portsOf = (index: number): number[] => {
  const { port, httpPort = 0 } = cluster.known[index];
  return [port, httpPort];
};

test('each port identifies itself in NODES and MYID, and its master in MYSHARDID', async () => {
  for (const index of cluster.ids.keys()) {
    for (const port of portsOf(index)) {
      await using client = await WireClient.to(port);
      const id = textOf(await client.ask('CLUSTER', 'MYID'));
      const lines = String(await client.ask('CLUSTER', 'NODES')).split('\n');
      const [own, ...others] = lines.filter((line) => line.includes('myself'));
      expect([own.startsWith(`${id} 127.0.0.1:${port}@`), others]).toEqual([true, []]);
      const master = own.split(' ')[3];
      expect(textOf(await client.ask('CLUSTER', 'MYSHARDID'))).toBe(master === '-' ? id : master);
    }
  }
});

test('no zone is reported if none is configured', async () => {
  await using client = await WireClient.to(portsOf(0)[0]);
  for (const what of ['SHARDS', 'SLOTS']) {
    expect(String(await client.ask('CLUSTER', what))).not.toContain('availability-zone');
  }
});

test('a replica accepts SSUBSCRIBE and delivers messages', async () => {
  const [, replica] = portsOf(1);
  await using subscriber = await WireClient.to(replica);
  await using publisher = await WireClient.to(portsOf(0)[0]);
  await subscriber.ask('HELLO', '3');
  await subscriber.askAll('SSUBSCRIBE', 'news');
  expect(subscriber.pushes.map((push) => textOf(elementsOf(push)[0]))).toEqual(['ssubscribe']);
  await publisher.ask('SPUBLISH', 'news', 'm');
  await expect.poll(() => subscriber.pushes).toHaveLength(2);
  await using elsewhere = await WireClient.to(portsOf(2)[1]);
  expect(String(await elsewhere.ask('SSUBSCRIBE', 'news'))).toMatch(/^-MOVED /);
});
