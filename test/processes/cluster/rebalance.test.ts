/** What `cachectl rebalance --yes` does where the cluster changes behind its back. */
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, expect, test } from 'vitest';
import { askPeers } from '../../harness/admin.ts';
import { startCachectl } from '../../harness/cachectl.ts';
import { freePort } from '../../harness/redis-server.ts';

const root = mkdtempSync(join(tmpdir(), 'cachectl-rebalance-'));
afterAll(() => rmSync(root, { recursive: true }));

/** A way to the meta peer on which something happens just before the first plan is applied. */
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

test('a plan that is out of date when it is to begin is made anew, where any was agreed to', async () => {
  const meta = await freePort();
  const at = `127.0.0.1:${meta}`;
  const peer = ['--listen', at, '--peers', `m1=${at}`, '--data-dir', join(root, 'm1')];
  const shape = ['--shards', '6', '--replicas', '0', '--initial-nodes', '1'];
  await using _peer = startCachectl(['meta', 'start', ...peer, ...shape]);
  const joined = async (name: string) => {
    const own = ['--name', name, '--listen', `127.0.0.1:${await freePort()}`, '--memory', '32mb'];
    const node = startCachectl(['node', 'start', ...own, '--meta', at]);
    await node.line(/ serves /);
    return node;
  };
  const peers = { addresses: [{ host: '127.0.0.1', port: meta }] };
  await using _first = await joined('n1');
  while ((await askPeers(peers, 'shard.list', {})).shards.length === 0) await sleep(50);
  await using _second = await joined('n2');
  await using _third = await joined('n3');
  while ((await askPeers(peers, 'rebalance.plan', {})).moves.length < 4) await sleep(50);

  const way = await wayTo(meta, async () => {
    await askPeers(peers, 'node.drain', { node: 'n3' });
  });
  await using command = startCachectl(['rebalance', '--yes', '--meta', `127.0.0.1:${way}`]);
  const { exit, words } = await command.ended();
  expect(exit, words).toBe(0);
  expect(words).toContain('computing a new plan');
  const { moves } = await askPeers(peers, 'move.list', { all: true });
  expect(moves.map(({ toName }) => toName)).toEqual(['n2', 'n2', 'n2']);
});
