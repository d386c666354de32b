/** Limits on the buffers of connections that several clients or tenants share. */
import { expect, test } from 'vitest';
import { CLOSED } from '../../../../../test/harness/simulated/client.ts';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';
import {
  FIRST,
  SECOND,
  withMemory,
  World,
} from '../../../../../test/harness/simulated/suspended-work.ts';

const MIB = 1024 ** 2;
const names = (count: number, bytes: number): string[] =>
  Array.from({ length: count }, (_, at) => `{t}${at}`.padEnd(bytes, 'x'));

test("a tenant that fills the connection to a slow node drops no other's message", () => {
  const world = new World();
  const { cluster, primary } = world;
  const slow = cluster.nodeOf(FIRST, 'replica');
  const [flooder, publisher] = [world.connect('slow'), world.connect('other')];
  const subscriber = world.connect('other', slow);
  world.ask(subscriber, ['SUBSCRIBE', 'news']);
  const heal = cluster.cutOff(primary, [slow]);
  world.ask(flooder, ...Array.from({ length: 50_010 }, () => ['PUBLISH', 'flood', '']));
  world.ask(publisher, ['PUBLISH', 'news', 'text']);
  const lost = [1, 2].map((tenant) => world.node().cluster?.publications.lostOf(tenant));
  expect(lost[0]).toBeGreaterThanOrEqual(10);
  expect(lost[1]).toBe(0);
  heal();
  cluster.until(() => subscriber.replies.length > 0);
  expect(subscriber.replies).toEqual(['message,news,text']);
});

test("above max-input, a node closes a proxy's shared connection like a client's", () => {
  const world = new World((options) => ({
    ...options,
    settings: { ...options.settings, inputBytesMax: 1024 ** 2 },
  }));
  const { cluster } = world;
  const [first, writer, reader] = [0, 1, 2].map(() => world.connect('slow', 'x1'));
  world.ask(reader, ['SET', SECOND, 'old']);
  const heal = cluster.cutOff('x1', [world.primary]);
  first.send(['SET', FIRST, 'x'.repeat(2_000_000)]);
  cluster.run(100);
  writer.send(['SET', SECOND, 'new']);
  reader.send(['GET', SECOND]);
  cluster.run(20);
  heal();
  cluster.until(() => [first, writer, reader].every(({ replies }) => replies.length > 0));
  expect(first.replies).toEqual([expect.stringContaining('max-input')]);
  expect([writer.replies, reader.replies]).toEqual([[CLOSED], ['old']]);
});

test("a tenant whose requests queue at a proxy disconnects no other's client", () => {
  const world = new World(withMemory);
  const { cluster } = world;
  world.node('x1').settings.inputBytesMax = 4 * MIB;
  const flooders = Array.from({ length: 12 }, () => world.connect('slow', 'x1'));
  const others = [0, 1].map(() => world.connect('other', 'x1'));
  for (const client of [flooders[0], others[0]]) world.ask(client, ['GET', FIRST]);
  const heal = cluster.cutOff('x1', [world.primary]);
  for (const client of [...flooders, ...others.slice(0, 1)]) {
    client.send(['SET', FIRST, 'x'.repeat(MIB)]);
    cluster.run(20);
  }
  others[1].send(['SET', FIRST, 'x'.repeat(20_000)]);
  cluster.run(10);
  expect(others.flatMap(({ replies }) => replies)).toEqual([]);
  expect(flooders.flatMap(({ replies }) => replies)).toEqual(Array(4).fill(CLOSED));
  heal();
  cluster.until(() => others.every(({ replies }) => replies.length > 0));
  expect(others.flatMap(({ replies }) => replies)).toEqual(['OK', 'OK']);
});

test('blocked commands count as input at a proxy, and an evicted one takes no element', () => {
  const world = new World();
  const proxy = world.node('x1');
  proxy.settings.inputBytesMax = MIB;
  const clients = Array.from({ length: 12 }, () => world.connect('slow', 'x1'));
  for (const client of clients) {
    client.send(['BLPOP', FIRST, ...names(2, 50_000), '0']);
    world.cluster.run(20);
  }
  const left = clients.filter(({ replies }) => replies.length === 0);
  expect(left.length).toBeLessThanOrEqual(3);
  const producer = world.connect('slow');
  world.ask(producer, ['RPUSH', FIRST, ...clients.map(() => 'job')]);
  world.cluster.run(50);
  expect(left.map(({ replies }) => replies)).toEqual(left.map(() => [`${FIRST},job`]));
  expect(world.ask(producer, ['LLEN', FIRST])).toBe(`${clients.length - left.length}`);
  expect(proxy.clientMemory.inputBytes).toBeLessThan(MIB / 8);
});

test('the parts of replies count as unread at a proxy, until they are merged or dropped', () => {
  const cluster = new ScriptedCluster({ metaPeers: ['m1'] });
  const far =
    names(50, 1)
      .map((name) => name.slice(3))
      .find((key) => cluster.nodeOf(key) !== cluster.nodeOf('a')) ?? '';
  const { settings, clientMemory } = cluster.nodes.get('x1') ?? expect.unreachable();
  settings.unreadBytesMax = MIB;
  const [greedy, modest] = [cluster.connect('x1'), cluster.connect('x1')];
  modest.ask(['SET', 'a', 'x'.repeat(100_000)], ['SET', far, 'y']);
  modest.replies.length = 0;
  const heal = cluster.cutOff('x1', [cluster.nodeOf(far)]);
  modest.send(['MGET', 'a', far]);
  greedy.send(...Array.from({ length: 20 }, () => ['MGET', 'a', far]));
  cluster.run(200);
  expect(greedy.replies).toEqual([CLOSED]);
  expect(clientMemory.unreadBytes).toBe(100_015);
  heal();
  cluster.until(() => modest.replies.length > 0);
  cluster.run(50);
  expect([modest.replies[0].length, clientMemory.unreadBytes]).toEqual([100_002, 0]);
});

test('a pipeline of large reads at a proxy is held to the bandwidth quota', () => {
  const world = new World();
  const { cluster } = world;
  world.ask(world.connect('slow'), ['SET', FIRST, 'x'.repeat(200_000)]);
  expect(cluster.call('tenant.update', { name: 'slow', maxBandwidthBytes: MIB })?.ok).toBe(true);
  cluster.run(1000);
  const client = world.connect('slow', 'x1');
  client.send(...Array.from({ length: 100 }, () => ['GET', FIRST]));
  cluster.run(1000);
  const values = client.replies.filter((reply) => reply.startsWith('x'));
  expect(values.length).toBeGreaterThan(0);
  expect(values.length).toBeLessThan(25);
});

test('the request that a long read keeps counts as input', () => {
  const world = new World();
  const { clientMemory } = world.node();
  const client = world.connect('slow');
  client.use((connection) => connection.pause());
  client.send(['UNSUBSCRIBE', ...names(80, 50_000)]);
  world.cluster.run(300);
  expect(clientMemory.inputBytes).toBeGreaterThan(4_000_000);
  client.use((connection) => connection.resume());
  world.cluster.until(() => client.replies.length === 80);
  world.cluster.run(20);
  expect(clientMemory.inputBytes).toBeLessThan(MIB / 8);
});

test("a tenant's stuck readers do not delay another's long reads", () => {
  const world = new World();
  const { cluster } = world;
  const { settings, clientMemory } = world.node();
  settings.unreadBytesMax = 6 * MIB;
  const [stuck, reader] = [world.connect('slow'), world.connect('other')];
  stuck.use((connection) => connection.pause());
  stuck.send(['ECHO', 'x'.repeat(4 * MIB)]);
  cluster.until(() => clientMemory.isShortOfOutput);
  const read = ['UNSUBSCRIBE', ...names(80, 17_000)];
  reader.send(read, read, read);
  cluster.run(200);
  expect(reader.replies).toHaveLength(3 * 80);
});
