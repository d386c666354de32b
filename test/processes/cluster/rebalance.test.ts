/** `cachectl rebalance --yes` when the cluster changes concurrently. */
import { connect, createServer, type AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { cachectl } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { until } from '../../harness/until.ts';

/** A relay to the meta peer that runs `happens` just before the first plan is applied. */
async function wayTo(port: number, happens: () => Promise<void>): Promise<number> {
  let isFirst = true;
  const server = createServer((client) => {
    const peer = connect(port, '127.0.0.1');
    const end = () => {
      client.destroy();
      peer.destroy();
    };
    for (const socket of [client, peer]) socket.on('error', end).on('close', end);
    peer.pipe(client);
    client.on('data', (bytes) => {
      if (!isFirst || !bytes.includes('rebalance.apply')) {
        peer.write(bytes);
        return;
      }
      isFirst = false;
      happens().then(() => peer.write(bytes), end);
    });
  }).unref();
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  return (server.address() as AddressInfo).port;
}

test('with --yes, a plan that is stale when applied is recomputed @all', async () => {
  const shape = { nodes: 1, replicas: 0, metaPeers: 1, metaFlags: ['--shards', '6'] };
  await using cluster = await ClusterProcesses.start(shape);
  await cluster.addNode();
  await cluster.addNode();
  await until('the plan uses both new nodes', async () => cluster.ask('rebalance.plan', {}), {
    isDone: ({ moves }) => moves.length >= 4,
  });

  const way = await wayTo(cluster.metas[0].port, async () => {
    await cluster.ask('node.drain', { node: 'n3' });
  });
  const { exit, stderr } = await cachectl(['rebalance', '--yes', '--meta', `127.0.0.1:${way}`]);
  expect(exit, stderr).toBe(0);
  expect(stderr).toContain('computing a new plan');
  const { moves } = await cluster.ask('move.list', { all: true });
  expect(moves.map(({ toName }) => toName)).toEqual(['n2', 'n2', 'n2']);
});
