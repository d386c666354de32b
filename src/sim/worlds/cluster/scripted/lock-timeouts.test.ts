/** Requests that wait for a namespace's lock do not time out, but dead connections to its node still do. */
import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import { nodeIdOfName } from '../../../../model/index.ts';
import { slotOfText } from '../parts.ts';
import {
  evalOf,
  FIRST,
  spin,
  withMemory,
  WORK,
  World,
} from '../../../../../test/harness/simulated/suspended-work.ts';

const LONG_MS = 9000;
const SHORT_MS = 100;
const SHORT_SCRIPTS = Array.from({ length: LONG_MS / SHORT_MS }, () => WORK.script(SHORT_MS)[0]);

const oneShardWorld = () => new World(undefined, undefined, { slot: slotOfText(FIRST) });

function loseConnections({ cluster }: World, one: string, other: string): void {
  cluster.simulation.network.loseConnections(cluster.process(one), cluster.process(other));
}

describe.each([
  ['one long script', WORK.script(LONG_MS)],
  ['many short scripts', SHORT_SCRIPTS],
])('while another tenant runs %s through a proxy', (_, scripts) => {
  test('a replica replaces a connection that has gone silent', () => {
    const world = oneShardWorld();
    const client = world.connect('other');
    world.begin(scripts, world.connect('slow', 'x1'));
    loseConnections(world, world.primary, world.cluster.nodeOf(FIRST, 'replica'));
    expect(world.ask(client, ['SET', FIRST, 'v'], ['WAIT', '1', '3500'])).toBe('1');
  });

  test('the proxy gives up such a connection', () => {
    const world = oneShardWorld();
    const client = world.connect('other', 'x1');
    world.ask(client, ['SET', FIRST, 'v']);
    loseConnections(world, world.primary, 'x1');
    world.begin(scripts, world.connect('slow', 'x1'));
    client.send(['GET', FIRST]);
    // After 5 s the simulated network would end the connection itself.
    world.cluster.run(4500);
    expect(client.replies.join()).toMatch(/^(v|closed)$/);
  });
});

test.each([
  ['short scripts through a proxy', SHORT_SCRIPTS, 'x1', false],
  ['a long script of its own client', WORK.script(LONG_MS), undefined, false],
  ['a long script through a proxy', WORK.script(LONG_MS), 'x1', true],
])(
  'a node that runs %s gives notice only if a member waits for long',
  (_, scripts, host, isBusy) => {
    const world = oneShardWorld();
    world.begin(scripts, world.connect('slow', host));
    world.cluster.run(1500);
    const { busyNodes } = world.node('x1').cluster ?? assert.fail();
    expect(busyNodes.sinceBusyUs(nodeIdOfName(world.primary)) < Infinity).toBe(isBusy);
  },
);

test('forwarded requests wait for a long lock', () => {
  const world = oneShardWorld();
  const { cluster, primary } = world;
  const client = world.connect('slow');
  world.ask(client, ['SET', FIRST, '1']);
  cluster.run(2000);
  assert(cluster.call('shard.failover', { shard: cluster.shardOf(FIRST).id })?.ok);
  cluster.until(() => cluster.nodeOf(FIRST) !== primary);
  cluster.run(100);
  const successor = cluster.nodeOf(FIRST);
  world.node(successor).settings.scriptMsMax = 20_000;
  world.connect('slow', successor).send(evalOf(spin(12_000)));
  world.cluster.run(100);
  client.send(['GET', FIRST], ['EXISTS', FIRST]);
  world.cluster.run(11_000);
  expect(client.replies).toEqual([]);
  world.cluster.run(1500);
  expect(client.replies).toEqual(['1', '1']);
});

test("a proxy's clients wait for a long lock without a meta leader", () => {
  const world = oneShardWorld();
  const client = world.connect('slow', 'x1');
  world.cluster.run(2000);
  world.begin(WORK.script(LONG_MS));
  world.cluster.process('m1').pause();
  expect(world.ask(client, ['INCR', FIRST])).toBe('2');
});

test.each([
  ['after a split', (world: World) => void world.cluster.call('shard.split', { all: true })],
  [
    'at a node that takes no more connections',
    (world: World) => void (world.node().settings.clientsMax = 1),
  ],
])("a proxy's clients wait for a long lock %s", (_, disturb) => {
  const world = new World();
  const [early, late] = [world.connect('slow', 'x1'), world.connect('slow', 'x1')];
  world.ask(early, ['GET', FIRST]);
  world.begin(WORK.script(LONG_MS));
  early.send(['INCR', FIRST]);
  disturb(world);
  world.cluster.run(1000);
  expect([world.ask(late, ['INCR', FIRST]), ...early.replies]).toEqual(['3', '2']);
});

describe('a proxy whose large request arrives slowly', () => {
  function sending() {
    const world = new World(withMemory);
    const { cluster } = world;
    const client = world.connect('other', 'x1');
    world.ask(client, ['SET', FIRST, 'v']);
    const link = cluster.simulation.network.link(
      cluster.process('x1'),
      cluster.process(world.primary),
    );
    link.bytesPerMs = 400;
    client.send(['SET', FIRST, 'v'.repeat(3_000_000)]);
    return { world, client };
  }

  test('waits while the node receives it', () => {
    const { world, client } = sending();
    expect(world.cluster.until(() => client.replies.length > 0)).toBeGreaterThan(5000);
    expect(client.replies).toEqual(['OK']);
  });

  test('gives up if the rest does not come', () => {
    const { world, client } = sending();
    world.cluster.run(500);
    loseConnections(world, world.primary, 'x1');
    world.cluster.run(4900);
    expect(client.replies).toEqual(['closed']);
  });
});
