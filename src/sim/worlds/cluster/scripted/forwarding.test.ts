/** Clients whose requests a former primary forwards. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { slotOfText } from '../parts.ts';
import { CLOSED } from '../../../../../test/harness/simulated/client.ts';
import { ScriptedCluster } from '../../../../../test/harness/simulated/cluster.ts';
import { FIRST, World } from '../../../../../test/harness/simulated/suspended-work.ts';

/** A client of a one-shard tenant, at the node that has just handed its shard over. */
function handedOver() {
  const world = new World(undefined, undefined, { slot: slotOfText(FIRST) });
  const { cluster, primary } = world;
  const client = world.connect('slow');
  cluster.run(2000);
  assert(cluster.call('shard.failover', { shard: cluster.shardOf(FIRST).id })?.ok);
  cluster.until(() => cluster.nodeOf(FIRST) !== primary);
  cluster.run(100);
  return { world, client };
}

test.each(['ON', 'OFF'])(
  'forwarded requests keep their order across HELLO, with replies %s',
  (mode) => {
    const { world, client } = handedOver();
    const pushes = Array.from({ length: 8 }, (_, at) => [
      ['HELLO', `${2 + (at % 2)}`],
      ['RPUSH', 'list', `${at}`],
    ]);
    client.send(['CLIENT', 'REPLY', mode], ...pushes.flat());
    world.cluster.run(200);
    const reader = world.connect('slow', world.cluster.nodeOf(FIRST));
    expect(world.ask(reader, ['LRANGE', 'list', '0', '-1'])).toBe('0,1,2,3,4,5,6,7');
  },
);

test('forwarded requests keep their order across SELECT', () => {
  const { world, client } = handedOver();
  // The connection for database 0 is open, and that for database 1 is not.
  world.ask(client, ['GET', 'a'], ['GET', 'a']);
  const requests = [
    ['SELECT', '1'],
    ['SET', 'a', '1'],
    ['SELECT', '0'],
    ['SET', 'a', '0'],
  ];
  const monitor = world.cluster.connect(world.cluster.nodeOf(FIRST));
  world.ask(monitor, ['MONITOR']);
  world.ask(client, ...requests);
  world.cluster.run(50);
  expect(monitor.replies.flatMap((line) => /"SET" "a" "(.)"/.exec(line)?.[1] ?? [])).toEqual([
    '1',
    '0',
  ]);
});

test.each([1, 2])(
  'a client without replies is not read far ahead, with %i protocols',
  (protocols) => {
    const { world, client } = handedOver();
    const pairs = Array.from({ length: 2000 }, (_, at) => [
      ['HELLO', `${2 + (at % protocols)}`],
      ['INCR', 'n'],
    ]);
    const { stats } = world.node();
    const before = stats.commands;
    world.cluster.process(world.cluster.nodeOf(FIRST)).starve();
    client.send(['CLIENT', 'REPLY', 'OFF'], ...pairs.flat());
    world.cluster.run(20);
    expect(stats.commands - before).toBeLessThan(1100);
    expect(client.replies).toEqual([]);
  },
);

test('the reply to CLIENT REPLY ON follows the forwarded requests before it', () => {
  const { world, client } = handedOver();
  const { cluster, primary } = world;
  const heal = cluster.cutOff(primary, [cluster.nodeOf(FIRST)]);
  client.send(['CLIENT', 'REPLY', 'OFF'], ['INCR', 'n'], ['CLIENT', 'REPLY', 'ON']);
  cluster.run(100);
  expect(client.replies).toEqual([]);
  heal();
  cluster.until(() => client.replies.length > 0);
  expect(client.replies).toEqual(['OK']);
});

test('single requests of a client without replies are forwarded', () => {
  const { world, client } = handedOver();
  world.cluster.run(8000);
  client.send(['CLIENT', 'REPLY', 'OFF']);
  for (let count = 0; count < 5; count++) {
    world.cluster.run(20);
    client.send(['INCR', 'n']);
  }
  world.cluster.run(100);
  expect(world.ask(world.connect('slow', world.cluster.nodeOf(FIRST)), ['GET', 'n'])).toBe('5');
});

test('a client without replies is disconnected if a forwarded write may be lost', () => {
  const { world, client } = handedOver();
  const { cluster } = world;
  cluster.run(2000);
  cluster.process(cluster.nodeOf(FIRST)).starve();
  client.send(['CLIENT', 'REPLY', 'OFF'], ['INCR', 'n'], ['INCR', 'n']);
  cluster.run(10_000);
  expect(client.replies).toEqual([CLOSED]);
});

test("a redirected transaction names its key's slot, and ends", () => {
  const { world, client } = handedOver();
  world.cluster.run(60_000);
  world.ask(client, ['MULTI'], ['ECHO', 'x'.repeat(1000)], ['EVAL', 'return 1', '1', 'key']);
  expect(world.ask(client, ['EXEC'])).toMatch(new RegExp(`^MOVED ${slotOfText('key')} `));
  expect(world.ask(client, ['PING'])).toBe('PONG');
});

test('a forwarded request does not wait for a node that has been replaced', () => {
  const cluster = new ScriptedCluster();
  cluster.run(2000);
  const former = cluster.nodeOf('key');
  const client = cluster.connect(former);
  assert(cluster.call('shard.failover', { shard: cluster.shardOf('key').id })?.ok);
  cluster.until(() => cluster.nodeOf('key') !== former);
  cluster.run(100);
  client.send(['INCR', 'key'], ['INCR', 'key']);
  cluster.run(100);
  expect(client.replies.splice(0)).toEqual(['1', '2']);

  cluster.process(cluster.nodeOf('key')).starve();
  client.send(['INCR', 'key'], ['INCR', 'key']);
  cluster.untilFailover('key');
  cluster.run(200);
  // The outcome is unknown.
  expect(client.replies).toEqual([CLOSED]);
});
