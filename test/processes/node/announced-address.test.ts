/** The address announced to clients and other nodes, if it differs from the listen address. */
import { describe, expect, test } from 'vitest';
import { refuseStranded } from '../../../src/cli/serve/announced-host.ts';
import { startCachectl } from '../../harness/cachectl.ts';
import { startClusterNodes } from '../../harness/cluster-nodes.ts';
import { WireClient } from '../../harness/wire-client.ts';

async function topology(args: readonly string[]): Promise<{ port: number; replies: string[] }> {
  await using node = startCachectl(['node', 'start', '--memory', '32mb', ...args]);
  const port = Number((await node.line(/ serves .*:(\d+)$/))[1]);
  await using client = await WireClient.to(port);
  const replies = await client.exchange(
    ['SLOTS', 'SHARDS', 'NODES'].map((what) => ['CLUSTER', what]),
  );
  return { port, replies: replies.map(String) };
}

describe('a standalone node', () => {
  test('reports its announced host and port', async () => {
    const announced = ['--announce-host', 'cache.example', '--announce-port', '6380'];
    const { replies } = await topology(['--listen', '127.0.0.1:0', ...announced]);
    const [slots, shards, nodes] = replies;
    expect(slots).toContain('cache.example\r\n:6380\r\n');
    expect(shards).toContain('cache.example\r\n');
    expect(shards).toContain(':6380\r\n');
    expect(nodes).toContain(' cache.example:6380@');
  });

  test('reports an unmapped address to an IPv4 client when listening on [::]', async () => {
    const { port, replies } = await topology(['--listen', '[::]:0']);
    expect(replies[0]).toContain(`$9\r\n127.0.0.1\r\n:${port}\r\n`);
    expect(replies[2]).toContain(` 127.0.0.1:${port}@`);
    expect(replies.join()).not.toContain('ffff');
  });
});

test('a cluster node registers its announced ports', async () => {
  const published = { announcePort: 6380, announceReplicationPort: 16_380 };
  await using cluster = await startClusterNodes(1, published);
  expect(cluster.known).toMatchObject([{ port: 6380, replicationPort: 16_380 }]);
});

describe('a node whose peers are on other machines', () => {
  // Nothing is sent there: the addresses are only compared.
  const elsewhere = { host: '192.0.2.1', port: 7500 };
  const here = { host: '127.0.0.2', port: 7500 };

  test.each(['127.0.0.1', '127.1.2.3', '::1', 'localhost'])(
    'is not announced as %s',
    async (host) => {
      await expect(refuseStranded(host, [here, elsewhere])).rejects.toThrow('192.0.2.1:7500');
      await expect(refuseStranded(host, [here])).resolves.toBeUndefined();
    },
  );

  test('may be announced with a routable address', async () => {
    await expect(refuseStranded('192.0.2.7', [elsewhere])).resolves.toBeUndefined();
  });
});
