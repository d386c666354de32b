/** What clients of Java, .NET and Go send and rely on. docs/libraries.md has their own results. */
import { describe, expect, test } from 'vitest';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { startStandalone } from '../../conformance/shapes.ts';
import { freePort, redisServerIsMissing, startRedisProgram } from '../../harness/redis-server.ts';
import { until } from '../../harness/until.ts';
import { WireClient } from '../../harness/wire-client.ts';

const KEYS = Array.from({ length: 60 }, (_, index) => `key:${index}`);

test('a standalone node is no cluster for rueidis, which would refuse keys of several slots', async () => {
  await using node = await startStandalone();
  await using client = await node.connect(node.ports[0], node.operator);
  expect(String(await client.ask('CLUSTER', 'SLOTS'))).toMatch(/^\*1/);
  await client.ask('CLIENT', 'SETINFO', 'LIB-NAME', 'rueidis');
  expect(String(await client.ask('CLUSTER', 'SLOTS'))).toMatch(/^-ERR .*cluster/);
});

describe('in a cluster @all', () => {
  test('a replica has an offset for Lettuce, and all keys for StackExchange.Redis', async () => {
    await using cluster = await ClusterProcesses.start({ nodes: 3, replicas: 1, metaPeers: 1 });
    for (const { port } of cluster.nodes) {
      await using client = await WireClient.to(port);
      await client.exchange([...KEYS.map((key) => ['SET', key, 'v']), ['WAIT', '1', '10000']]);
    }
    const [{ replicaPort = 0 }] = (await cluster.ask('node.list', {})).nodes;
    await using replica = await WireClient.to(replicaPort);
    expect(String(await replica.ask('INFO'))).toMatch(/master_repl_offset:[1-9]/);
    const codes = async (name: string): Promise<Set<string>> => {
      const replies = new Set<string>();
      for (const key of KEYS) replies.add(String(await replica.ask(name, key)).split(/\s/)[0]);
      return replies;
    };
    await replica.ask('READONLY');
    expect(await codes('GET')).toEqual(new Set(['$1', '-MOVED']));
    await replica.ask('CLIENT', 'SETINFO', 'lib-name', 'SE.Redis');
    expect(await codes('GET')).toEqual(new Set(['$1']));
    expect(await codes('DEL')).toEqual(new Set(['-MOVED']));
  });

  test.skipIf(redisServerIsMissing())('the Sentinel port replies as Redis Sentinel', async () => {
    await using cluster = await ClusterProcesses.start({ nodes: 1, replicas: 0, metaPeers: 1 });
    const port = await freePort();
    const proxy = await cluster.startProxy('--sentinel-port', String(port));
    await cluster.ask('tenant.rotate-secret', { name: 'default' });
    await using data = await WireClient.to(proxy.port);
    await until('the secret is known', async () =>
      (await data.exchange([['RESET'], ['PING']]))[1].includes('NOAUTH'),
    );
    const config = `sentinel monitor mymaster 127.0.0.1 ${proxy.port} 1\n`;
    await using redis = await startRedisProgram({ config }, ['--sentinel']);
    const lines = [
      ...['PING', 'PING a', 'ROLE', 'AUTH wrong', 'AUTH user wrong', 'AUTH default any', 'HELLO 4'],
      ...['GET a', 'SELECT 0', 'ECHO a', 'CLIENT GETNAME', 'CLIENT SETNAME a', 'CLIENT GETNAME'],
      ...['mymaster', 'other'].map((name) => `SENTINEL GET-MASTER-ADDR-BY-NAME ${name}`),
      ...['MASTER', 'REPLICAS', 'SENTINELS'].map((name) => `SENTINEL ${name} other`),
      ...['SENTINEL MASTER', 'SENTINEL SENTINELS mymaster', 'INFO replication', 'UNSUBSCRIBE a'],
      ...['SUBSCRIBE a b', 'PSUBSCRIBE x*', 'PING', 'ROLE', 'UNSUBSCRIBE a', 'PUNSUBSCRIBE'],
    ];
    const repliesOf = async (at: number, version: string): Promise<string[]> => {
      await using client = await WireClient.to(at);
      const replies = await client.askSeveral(
        [`HELLO ${version}`, ...lines].map((it) => it.split(' ')),
      );
      return [...replies, ...client.pushes].map((reply) =>
        String(reply)
          .replace(/(unknown command '\w+').*/, '$1')
          .replace(/version\r\n\S+\r\n\S+|id\r\n:\d+/g, ''),
      );
    };
    for (const version of ['2', '3']) {
      expect(await repliesOf(port, version)).toEqual(await repliesOf(redis.port, version));
    }
  });
});
