/** Pub/Sub across the nodes of a cluster, also with stock clients. */
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';
import { afterAll, beforeAll, describe, expect, it, test } from 'vitest';
import { nodeIdOfName } from '../../../src/model/index.ts';
import {
  mapOf,
  namespaceOf,
  tenantOf,
  tenantsPush,
} from '../../../src/node/cluster/test-support.ts';
import { startCacheNode } from '../../harness/cache-node.ts';
import { startClusterNodes, untilServing, type ClusterNodes } from '../../harness/cluster-nodes.ts';
import { redisPyIsMissing, runPython } from '../../harness/python.ts';
import { until } from '../../harness/until.ts';
import { WireClient } from '../../harness/wire-client.ts';

const SHARDS = 64;

let cluster: ClusterNodes;
let ports: number[];
let epoch = 1;

/** Node (i + `turn`) mod 3 is the primary of shard i; the others may be its replicas. */
async function lead(turn: number, areFollowed = false): Promise<void> {
  const { ids } = cluster;
  const primaries = Array.from({ length: SHARDS }, (_, shard) => ids[(shard + turn) % 3]);
  const map = mapOf(++epoch, primaries, areFollowed ? ids : []);
  cluster.leader.pushMap(map);
  await untilServing(cluster.nodes, map.epoch);
}

beforeAll(async () => {
  cluster = await startClusterNodes(3);
  await lead(0);
  ports = cluster.nodes.map(({ address }) => address.port);
});

afterAll(() => cluster[Symbol.asyncDispose]());

test('a message reaches the subscribers on every node, once and in order', async () => {
  await using clients = new AsyncDisposableStack();
  const each: WireClient[] = [];
  for (const port of ports) each.push(clients.use(await WireClient.to(port)));
  for (const client of each) await client.ask('HELLO', '3');
  for (const client of each) await client.askAll('SUBSCRIBE', 'news');
  for (const client of each) client.pushes.length = 0;
  const sent = Array.from({ length: 500 }, (_, index) => ['PUBLISH', 'news', `m${index}`]);
  const replies = await each[0].exchange(sent);
  expect(new Set(replies.map(String))).toEqual(new Set([':1\r\n']));
  const wanted = sent.map(([, , text]) => text);
  for (const client of each) {
    await expect.poll(() => client.pushes.length).toBe(sent.length);
    expect(client.pushes.map((push) => push.toString().split('\r\n').at(-2))).toEqual(wanted);
  }
});

test('messages are isolated between tenants', async () => {
  const tenants = [tenantOf('default', 0), tenantOf('other', 1)];
  const namespaces = [namespaceOf('default', 'default', 0), namespaceOf('other', 'default', 1)];
  cluster.leader.push('tenants', tenantsPush(2, tenants, namespaces));
  await until('all nodes have the tenant', () =>
    cluster.nodes.every((node) => node.cluster?.tenants.find('other', 'default')),
  );
  await using own = await WireClient.to(ports[0]);
  await using others = await WireClient.to(ports[0]);
  await using publisher = await WireClient.to(ports[1]);
  for (const client of [own, others]) await client.ask('HELLO', '3');
  for (const client of [others, publisher]) await client.ask('AUTH', 'other', 'any');
  await own.askAll('PSUBSCRIBE', '*');
  await others.askAll('SUBSCRIBE', 'secret');
  await publisher.ask('PUBLISH', 'secret', 'message');
  await expect.poll(() => others.pushes.length).toBe(2);
  await own.ask('PING');
  expect(own.pushes).toHaveLength(1);
  expect(String(await own.ask('PUBSUB', 'CHANNELS'))).toBe('*0\r\n');
  expect(String(await others.ask('PUBSUB', 'NUMPAT'))).toBe(':0\r\n');
});

test("a shard channel is on its slot's primary, and a move unsubscribes its clients", async () => {
  await using client = await WireClient.to(ports[0]);
  await client.ask('HELLO', '3');
  const names = Array.from({ length: 20 }, (_, index) => `channel ${index}`);
  const refusals = new Map<string, string>();
  for (const name of names) {
    refusals.set(name, String((await client.askAll('SSUBSCRIBE', name))[0] ?? 'here'));
  }
  const here = names.filter((name) => refusals.get(name) === 'here');
  expect(here.length).toBeGreaterThan(0);
  expect(here.length).toBeLessThan(names.length);
  for (const name of names) {
    const reply = String(await client.ask('SPUBLISH', name, 'm'));
    expect(reply).toBe(here.includes(name) ? ':1\r\n' : refusals.get(name));
  }
  client.pushes.length = 0;
  await lead(1);
  await expect.poll(() => client.pushes.length).toBe(here.length);
  for (const push of client.pushes) expect(push.toString()).toMatch(/^>3\r\n\$12\r\nsunsub/);
  await lead(0);
});

test('shard channel messages reach subscribers on replicas', async () => {
  await lead(0, true);
  await using subscriber = await WireClient.to(ports[1]);
  await using publisher = await WireClient.to(ports[2]);
  await subscriber.exchange([['HELLO', '3'], ['READONLY']]);
  // A channel in a shard whose primary is the third node.
  const name = '{two}';
  await expect
    .poll(async () => (await subscriber.askAll('SSUBSCRIBE', name)).map(String))
    .toEqual([]);
  subscriber.pushes.length = 0;
  expect(String(await publisher.ask('SPUBLISH', name, 'm'))).toBe(':0\r\n');
  await expect.poll(() => subscriber.pushes.map(String)).toHaveLength(1);
  await lead(0);
});

test('a node that refuses messages is rarely retried, and the others still get them', async () => {
  const { leader, known, nodes } = cluster;
  // A standalone node refuses connections from nodes, as an earlier release does.
  await using other = await startCacheNode();
  const id = nodeIdOfName('other');
  const apart = { ...known[0], id, name: 'other', bootId: 'f'.repeat(16), port: other.port };
  leader.pushMap(leader.map, [...known, apart]);
  await until(
    'the first node knows the new one',
    () => nodes[0].cluster?.routing.nodes.has(id) === true,
  );
  await using subscriber = await WireClient.to(ports[1]);
  await using publisher = await WireClient.to(ports[0]);
  await subscriber.ask('HELLO', '3');
  await subscriber.askAll('SUBSCRIBE', 'news');
  for (let sent = 0; sent < 200; sent++) await publisher.ask('PUBLISH', 'news', 'm');
  await expect.poll(() => subscriber.pushes.length).toBe(201);
  expect(other.node.stats.connections).toBeGreaterThan(0);
  expect(other.node.stats.connections).toBeLessThan(20);
  leader.pushMap(leader.map, known);
});

describe('stock clients', () => {
  /** Publishes until a message arrives: a client may report a subscription before it is active. */
  async function heard(messages: readonly string[], publish: () => Promise<unknown>) {
    await expect
      .poll(async () => {
        await publish();
        return messages.length;
      })
      .toBeGreaterThan(0);
    expect(new Set(messages)).toEqual(new Set(['news: hello']));
  }

  it.each([2, 3] as const)('ioredis publishes and subscribes, in RESP%i', async (protocol) => {
    const options = { redisOptions: { protocol } };
    const [publisher, subscriber] = [0, 1].map(
      (index) => new Cluster([{ host: '127.0.0.1', port: ports[index] }], options),
    );
    const messages: string[] = [];
    subscriber.on('message', (channel, message) => messages.push(`${channel}: ${message}`));
    await subscriber.subscribe('news');
    await heard(messages, () => publisher.publish('news', 'hello'));
    publisher.disconnect();
    subscriber.disconnect();
  });

  it.each([2, 3] as const)('node-redis publishes and subscribes, in RESP%i', async (protocol) => {
    const [publisher, subscriber] = [0, 1].map((index) =>
      createCluster({
        RESP: protocol,
        rootNodes: [{ socket: { host: '127.0.0.1', port: ports[index] } }],
      }),
    );
    await Promise.all([publisher.connect(), subscriber.connect()]);
    const messages: string[] = [];
    const listen = (message: string, channel: string) => messages.push(`${channel}: ${message}`);
    await subscriber.subscribe('news', listen);
    await heard(messages, () => publisher.publish('news', 'hello'));
    messages.length = 0;
    await subscriber.sSubscribe('news', listen);
    await heard(messages, () => publisher.sPublish('news', 'hello'));
    publisher.destroy();
    subscriber.destroy();
  });

  it.skipIf(redisPyIsMissing())('redis-py publishes and subscribes @all', async () => {
    const script = `
import json, sys
from redis.cluster import RedisCluster
one, other = [RedisCluster(host='127.0.0.1', port=int(port)) for port in sys.argv[1:3]]
heard = one.pubsub(ignore_subscribe_messages=True)
heard.subscribe('news')
for attempt in range(100):
    other.publish('news', 'hello')
    message = heard.get_message(timeout=0.1)
    if message:
        print(json.dumps([message['channel'].decode(), message['data'].decode()]))
        break
`;
    expect(await runPython(script, `${ports[0]}`, `${ports[2]}`)).toEqual(['news', 'hello']);
  });
});
