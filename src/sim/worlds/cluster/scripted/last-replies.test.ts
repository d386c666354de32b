/** A node that stops lets proxies read its last replies before the map says that it has left. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { NODES, ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';
import { WarmWorld } from '../../../../../test/harness/simulated/warm-restart.ts';
import { nodeOptions } from '../../../../../test/harness/simulated/world.ts';
import { nodeIdOfName } from '../../../../model/index.ts';

/** Longer than a new map takes to reach the proxy, and shorter than a node waits for it. */
const DELAY_MS = 400;

const STOPS = {
  'cluster stop': ({ cluster }: WarmWorld) => assert(cluster.call('cluster.stop', {})?.ok),
  SIGTERM: (world: WarmWorld) =>
    world.cluster.simulation.step(world.cluster.process('n1'), 'signal', world.machine('n1').stop),
};

test.each(Object.entries(STOPS))('replies in flight at %s reach their clients', (_, stop) => {
  // A single node cannot hand its shards over.
  const world = new WarmWorld({ nodes: ['n1'] });
  const { cluster } = world;
  const [producer, served, waiting] = [1, 2, 3].map(() => cluster.connect('x1'));
  producer.ask(['LLEN', 'queue']);
  served.ask(['BLPOP', 'queue', '0']);
  waiting.ask(['BLPOP', 'other', '0']);
  const { network } = cluster.simulation;
  const toProxy = network.link(cluster.process('n1'), cluster.process('x1'));
  network.cut(toProxy);
  producer.replies.length = 0;
  expect(producer.ask(['RPUSH', 'queue', 'job'])).toBe('');
  stop(world);
  cluster.until(() => cluster.nodes.get('n1')?.cluster?.isOpenNow() === false);
  cluster.run(DELAY_MS);
  network.heal(toProxy);
  cluster.until(() => world.isDown('n1'));
  cluster.run(100);
  expect([producer.replies, served.replies, waiting.replies]).toEqual([['1'], ['queue,job'], []]);
});

test('a node that has handed its shards over waits for its last replies to be read', () => {
  const cluster = new ScriptedCluster();
  const [name, client] = [cluster.nodeOf('queue'), cluster.connect('x1')];
  const node = cluster.process(name);
  client.ask(['RPUSH', 'queue', 'job']);
  const { network } = cluster.simulation;
  const toProxy = network.link(node, cluster.process('x1'));
  network.cut(toProxy);
  expect(client.ask(['LPOP', 'queue'])).toBe('');
  const exit = (): void => void node.schedule(0, 'exit', () => node.kill());
  cluster.simulation.step(node, 'signal', () => cluster.nodes.get(name)?.stop(exit));
  cluster.until(() => cluster.nodes.get(name)?.cluster?.isOpenNow() === false);
  cluster.run(DELAY_MS);
  network.heal(toProxy);
  cluster.until(() => node.status === 'down');
  cluster.run(100);
  expect(client.replies).toEqual(['1', 'job']);
});

test('an unreachable proxy does not keep a node from leaving, and others lose no write', () => {
  const world = new WarmWorld();
  const { cluster } = world;
  const node = cluster.nodeOf('counter');
  const { meta, token } = cluster.nodes.get('x1')?.cluster?.options ?? assert.fail();
  cluster.add('x2', (runtime) => {
    cluster.runNode('x2', runtime, nodeOptions('x2', { meta, token }), { isProxy: true });
  });
  cluster.run(1000);
  const [proxied, direct] = [cluster.connect('x1'), cluster.connect(node)];
  expect(proxied.ask(['INCR', 'counter'])).toBe(':1\r\n');
  expect(cluster.connect('x2').ask(['INCR', 'counter'])).toBe(':2\r\n');
  cluster.cutOff('x2', [node]);
  assert(cluster.call('cluster.stop', {})?.ok);
  cluster.until(() => cluster.nodes.get(node)?.cluster?.isOpenNow() === false);
  const hasLeft = (): boolean =>
    cluster.leadingPeer.state.nodes.get(nodeIdOfName(node))?.state === 'down';
  expect(proxied.ask(['INCR', 'counter'])).toBe('');
  expect(direct.ask(['INCR', 'counter'])).toMatch(/^-CLUSTERDOWN/);
  expect(hasLeft()).toBe(false);
  cluster.until(hasLeft, 600);
  cluster.until(() => NODES.every((name) => world.isDown(name)));
  for (const name of NODES) world.start(name);
  cluster.until(() => proxied.replies.length > 1);
  expect(proxied.replies).toEqual(['1', '3']);
});
