/** A cluster on IPv6: members find each other, and printed addresses are valid input. */
import { once } from 'node:events';
import { networkInterfaces } from 'node:os';
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { cachectl } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';

const HOST = '::1';
const hasIpv6 = Object.values(networkInterfaces())
  .flat()
  .some((one) => one?.address === HOST);

test.skipIf(!hasIpv6)('peers, a node and the CLI connect over [::1] @all', async () => {
  const nodeFlags = ['--memory', '32mb'];
  await using cluster = await ClusterProcesses.start({
    nodes: 1,
    replicas: 0,
    host: HOST,
    nodeFlags,
  });
  const status = await cluster.cachectl('status');
  expect(status.output).toContain('3 of 3 peers');
  const [{ port }] = cluster.nodes;
  const at = ['--address', `[${HOST}]:${port}`];
  expect((await cachectl(['kv', 'set', 'here', 'six', ...at])).exit).toBe(0);
  expect((await cachectl(['kv', 'get', 'here', ...at])).out).toBe('six');
  // CLIENT LIST and CLIENT KILL use the bracketed form too.
  const client = new Redis({ host: HOST, port, retryStrategy: () => null });
  const other = new Redis({ host: HOST, port });
  const closed = once(client, 'end');
  const own = / addr=(\S+)/.exec(
    String(await client.client('LIST', 'ID', await client.client('ID'))),
  );
  expect(own?.[1]).toMatch(/^\[::1\]:\d+$/);
  expect(await other.client('KILL', 'ADDR', own?.[1] ?? '')).toBe(1);
  await closed;
  other.disconnect();
  // Every peer, including followers, is printed in the form that --meta accepts.
  const peers = await cluster.cachectl('meta', 'peers');
  const places = peers.out.match(/\[::1\]:\d+/g) ?? [];
  expect(places.toSorted()).toEqual(cluster.meta.split(',').toSorted());
});
