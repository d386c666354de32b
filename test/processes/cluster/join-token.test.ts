/** Nodes and proxies with join tokens, next to nodes that have the admin token. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { expect, test } from 'vitest';
import { until } from '../../harness/until.ts';
import { startCachectl } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { BUS_PORT_OFFSET, freePort } from '../../harness/redis-server.ts';
import { WireClient } from '../../harness/wire-client.ts';

const ADMIN_TOKEN = 'the-admin-token';

test('a node with a join token replicates, never sees the admin token, and can be revoked', async () => {
  const shape = { nodes: 2, replicas: 1, metaPeers: 1, metaFlags: ['--shards', '6'] };
  await using cluster = await ClusterProcesses.start({ ...shape, adminToken: ADMIN_TOKEN });
  const start = async (role: 'node' | 'proxy', port: number, ...flags: string[]) => {
    const { out } = await cluster.cachectl('token', 'create', role, '--role', 'join');
    const args = [role, 'start', '--name', role, '--listen', `127.0.0.1:${port}`, ...flags];
    return startCachectl([...args, '--meta', cluster.meta], { CACHECTL_META_TOKEN: out.trim() });
  };
  const [port, proxyPort, relayPort] = [await freePort(), await freePort(), await freePort()];
  // Records what the other nodes send to the replication port of the new one.
  let received = '';
  const relay = createServer((socket) => {
    const onward = connect(port + BUS_PORT_OFFSET, '127.0.0.1');
    for (const end of [socket, onward]) end.on('error', () => {});
    onward.on('close', () => socket.destroy());
    socket.on('data', (chunk) => (received += String(chunk)));
    socket.pipe(onward).pipe(socket);
  }).unref();
  await once(relay.listen(relayPort, '127.0.0.1'), 'listening');
  await using node = await start('node', port, '--announce-replication-port', `${relayPort}`);
  await using _proxy = await start('proxy', proxyPort);
  const primariesOfNode = async () =>
    (await cluster.ask('node.show', { node: 'node' })).node.primaries;
  await until('the node has joined', async () => (await primariesOfNode()) === 0);

  await using client = await until('the proxy listens', async () => WireClient.to(proxyPort));
  const keys = Array.from({ length: 50 }, (_, index) => `key:${index}`);
  for (const key of keys) {
    await until('the key is written', async () =>
      (await client.ask('SET', key, 'a')).includes('+OK'),
    );
  }
  expect((await cluster.cachectl('rebalance', '--yes', '--wait')).exit).toBe(0);
  await cluster.untilHealthy();
  expect(await primariesOfNode()).toBeGreaterThan(0);
  expect(received).toContain('HELLO');
  expect(received).not.toContain(ADMIN_TOKEN);

  node.process.kill('SIGTERM');
  expect((await node.ended()).exit).toBe(0);
  const { events } = await cluster.ask('event.list', { operation: 'shard' });
  expect(events.map(({ who }) => who)).toContainEqual(expect.stringMatching(/^node \(tok_/));
  await until('all keys are left', async () => String(await client.ask('DBSIZE')) === ':50\r\n');

  await cluster.ask('token.delete', { name: 'proxy' });
  await until('the proxy is no longer a member', async () => {
    const { proxies = [] } = await cluster.ask('cluster.status', {});
    return !proxies.some(({ isAlive }) => isAlive);
  });
  relay.close();
});
