/** Numbered databases: standalone, and in a cluster with replicas and tenants. */
import { afterAll, beforeAll, describe, expect, it, test } from 'vitest';
import {
  mapOf,
  namespaceOf,
  tenantOf,
  tenantsPush,
} from '../../../src/node/cluster/test-support.ts';
import { startCacheNode } from '../../harness/cache-node.ts';
import { startClusterNodes, untilServing, type ClusterNodes } from '../../harness/cluster-nodes.ts';
import { WireClient } from '../../harness/wire-client.ts';

test('a tracking client gets invalidations from every database', async () => {
  await using running = await startCacheNode();
  await using reader = await WireClient.to(running.port);
  await using writer = await WireClient.to(running.port);
  await writer.exchange([
    ['SET', 'a', '0'],
    ['SELECT', '1'],
    ['SET', 'b', '1'],
  ]);
  await reader.exchange([
    ['HELLO', '3'],
    ['CLIENT', 'TRACKING', 'ON'],
  ]);
  await reader.exchange([
    ['GET', 'a'],
    ['SELECT', '1'],
    ['GET', 'b'],
    ['SELECT', '2'],
  ]);
  await writer.ask('SET', 'b', '2');
  await reader.ask('PING');
  expect(reader.pushes.splice(0).map(String)).toEqual([expect.stringMatching(/\r\nb\r\n$/)]);
  await writer.exchange([['SELECT', '0'], ['FLUSHDB']]);
  await reader.ask('PING');
  expect(reader.pushes).toHaveLength(1);
});

test('CLIENT INFO and INFO report databases', async () => {
  await using running = await startCacheNode();
  await using client = await WireClient.to(running.port);
  await client.exchange([
    ['SELECT', '3'],
    ['SET', 'a', 'v'],
    ['SELECT', '12'],
    ['SET', 'a', 'v'],
  ]);
  expect(String(await client.ask('CLIENT', 'INFO'))).toContain(' db=12 ');
  const keyspace = String(await client.ask('INFO', 'keyspace'));
  expect(keyspace.match(/db\d+:keys=\d+/g)).toEqual(['db3:keys=1', 'db12:keys=1']);
});

describe('in a cluster', () => {
  let cluster: ClusterNodes;
  let epoch = 1;

  async function lead(first: number): Promise<void> {
    const { ids } = cluster;
    const map = mapOf(++epoch, [ids[first]], ids);
    cluster.leader.pushMap(map);
    await untilServing(cluster.nodes, map.epoch);
  }

  beforeAll(async () => {
    cluster = await startClusterNodes(2);
    const tenants = [tenantOf('default', 0), tenantOf('other', 1)];
    const namespaces = [namespaceOf('default', 'default', 0), namespaceOf('other', 'default', 1)];
    cluster.leader.push('tenants', tenantsPush(2, tenants, namespaces));
    await lead(0);
  });

  afterAll(() => cluster[Symbol.asyncDispose]());

  const to = (node: number): Promise<WireClient> => WireClient.to(cluster.nodes[node].address.port);

  it('each tenant has its own databases, and a flush affects no others', async () => {
    await using own = await to(0);
    await using other = await to(0);
    await other.ask('AUTH', 'other', 'any');
    for (const client of [own, other]) {
      for (const database of ['0', '1', '2']) {
        await client.exchange([
          ['SELECT', database],
          ['SET', 'k', database],
        ]);
      }
    }
    const sizes = async (client: WireClient): Promise<string> => {
      const asked = ['0', '1', '2'].flatMap((database) => [['SELECT', database], ['DBSIZE']]);
      return (await client.exchange(asked)).filter((_, at) => at % 2 === 1).join('');
    };
    expect(String(await own.ask('SELECT', '16'))).toBe('-ERR DB index is out of range\r\n');
    await own.exchange([['SELECT', '1'], ['FLUSHDB']]);
    expect(await sizes(own)).toBe(':1\r\n:0\r\n:1\r\n');
    await own.ask('FLUSHALL');
    expect(await sizes(own)).toBe(':0\r\n:0\r\n:0\r\n');
    expect(await sizes(other)).toBe(':1\r\n:1\r\n:1\r\n');
  });

  it('a promoted replica has the writes to all databases', async () => {
    await using before = await to(0);
    await before.exchange([
      ['SET', 'k', 'zero'],
      ['SELECT', '5'],
      ['SET', 'k', 'five'],
    ]);
    await before.exchange([['MULTI'], ['SET', 'l', 'in'], ['SELECT', '6'], ['SET', 'l', 'out']]);
    expect(String(await before.ask('EXEC'))).toBe('*3\r\n+OK\r\n+OK\r\n+OK\r\n');
    expect(String(await before.ask('WAIT', '1', '5000'))).toBe(':1\r\n');
    await lead(1);
    await using after = await to(1);
    const asked = [
      ['GET', 'k'],
      ['SELECT', '5'],
      ['MGET', '{k}', 'k'],
      ['GET', 'l'],
      ['SELECT', '6'],
      ['GET', 'l'],
    ];
    expect((await after.exchange(asked)).map(String)).toEqual([
      '$4\r\nzero\r\n',
      '+OK\r\n',
      '*2\r\n$-1\r\n$4\r\nfive\r\n',
      '$2\r\nin\r\n',
      '+OK\r\n',
      '$3\r\nout\r\n',
    ]);
  });

  it('a promoted replica has each database, even with a single write', async () => {
    const databases = Array.from({ length: 16 }, (_, number) => `${number}`);
    await lead(0);
    await using before = await to(0);
    for (const database of databases) {
      await before.exchange([
        ['SELECT', database],
        ['SET', 'only', database],
      ]);
      expect(String(await before.ask('WAIT', '1', '5000'))).toBe(':1\r\n');
    }
    await lead(1);
    await using after = await to(1);
    const asked = databases.flatMap((database) => [
      ['SELECT', database],
      ['GET', 'only'],
    ]);
    const values = (await after.exchange(asked)).filter((_, at) => at % 2 === 1);
    expect(values.map((value) => String(value).split('\r\n')[1])).toEqual(databases);
  });
});
