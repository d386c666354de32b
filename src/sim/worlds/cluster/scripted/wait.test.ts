/** What a client is told about its writes after their shard has had another primary. */
import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import {
  FIRST,
  SECOND,
  WORK,
  World,
  type Request,
} from '../../../../../test/harness/simulated/suspended-work.ts';
import { slotOfText } from '../parts.ts';

const OTHERS = ['m1', 'n1', 'n2', 'n3', 'x1'];
const KEYS = Array.from({ length: 50 }, (_, number) => `key:${number}`);
const WAIT: Request = ['WAIT', '1', '0'];

/** Switches shards over until the node leads the key's. */
function moveTo({ cluster }: World, node: string, key: string): void {
  cluster.until(() => cluster.shardOf(key).replicas.length > 0);
  cluster.run(1000);
  if (cluster.nodeOf(key) !== node)
    cluster.call('shard.failover', { shard: cluster.shardOf(key).id });
  cluster.until(() => cluster.nodeOf(key) === node);
  cluster.run(1000);
}

/** Makes the node lead another shard, and returns a key of that. */
function otherKeyOn(world: World, node: string): string {
  const { cluster } = world;
  const isCandidate = (key: string): boolean =>
    cluster.shardOf(key).id !== cluster.shardOf(FIRST).id &&
    [cluster.nodeOf(key), cluster.nodeOf(key, 'replica')].includes(node);
  const key = KEYS.find(isCandidate) ?? assert.fail();
  moveTo(world, node, key);
  return key;
}

describe.each([false, true])('WAIT (after a split: %s)', (isSplit) => {
  const split = ({ cluster }: World): void => {
    if (isSplit) cluster.call('shard.split', { shard: cluster.shardOf(FIRST).id });
    cluster.run(100);
  };

  test('counts a write whose shard was switched over, and later writes to other shards', () => {
    const world = new World();
    const { cluster, primary } = world;
    const client = world.connect('slow');
    world.ask(client, ['SET', FIRST, 'kept']);
    split(world);
    moveTo(world, cluster.nodeOf(FIRST, 'replica'), FIRST);
    expect(world.ask(client, WAIT)).toBe('1');
    const key = otherKeyOn(world, primary);
    expect(world.ask(client, ['SET', key, 'new'], WAIT)).toBe('1');
    cluster.cutOff(primary, [cluster.nodeOf(key, 'replica')]);
    expect(world.ask(client, ['SET', key, 'newer'], ['WAIT', '1', '100'])).toBe('0');
  });

  test.each([false, true])(
    'does not count a lost write when the node leads again (blocked: %s)',
    (isBlocked) => {
      const world = new World();
      const { cluster, primary } = world;
      const client = world.connect('slow');
      const heal = cluster.cutOff(primary, OTHERS);
      expect(world.ask(client, ['SET', FIRST, 'lost'])).toBe('OK');
      if (isBlocked) client.send(WAIT);
      cluster.untilFailover(FIRST);
      heal();
      cluster.run(5000);
      split(world);
      moveTo(world, primary, FIRST);
      const other = world.connect('slow');
      expect(world.ask(other, ['SET', '{t}other', 'x'.repeat(200)], WAIT)).toBe('1');
      expect(world.ask(other, ['EXISTS', FIRST])).toBe('0');
      const told = isBlocked
        ? client.replies.splice(0)
        : [world.ask(client, WAIT), world.ask(client, WAIT)];
      expect(told).toEqual(isBlocked ? ['0'] : ['0', '0']);
      expect(world.ask(client, ['SET', FIRST, 'again'], WAIT)).toBe('1');
    },
  );
});

describe.each([false, true])('WAIT at a proxy (after a split: %s)', (isSplit) => {
  function written() {
    const world = new World();
    const { cluster } = world;
    const [client, confirmed, idle] = [0, 1, 2].map(() => world.connect('slow', 'x1'));
    expect(world.ask(confirmed, ['SET', SECOND, 'kept'], WAIT)).toBe('1');
    const heal = cluster.cutOff(world.primary, [cluster.nodeOf(FIRST, 'replica')]);
    expect(world.ask(client, ['SET', FIRST, 'new'])).toBe('OK');
    if (isSplit) cluster.call('shard.split', { all: true });
    return { world, cluster, client, confirmed, idle, heal };
  }

  test.each(['before', 'after'])('returns 0 for a lost write, if sent %s the failover', (when) => {
    const { world, cluster, client, confirmed, idle } = written();
    if (when === 'before') client.send(WAIT);
    cluster.run(20);
    cluster.process(world.primary).kill();
    cluster.untilFailover(FIRST);
    if (when === 'after') client.send(WAIT);
    cluster.until(() => client.replies.length > 0);
    expect([client.replies.pop(), world.ask(client, WAIT)]).toEqual(['0', '0']);
    expect(world.ask(client, ['EXISTS', FIRST])).toBe('0');
    for (const other of [client, confirmed, idle])
      expect(world.ask(other, ['SET', FIRST, 'again'], WAIT)).toBe('1');
  });

  test('counts a write whose shard was switched over', () => {
    const { world, cluster, client, heal } = written();
    heal();
    moveTo(world, cluster.nodeOf(FIRST, 'replica'), FIRST);
    expect(world.ask(client, WAIT)).toBe('1');
  });
});

test('WAIT at a proxy that has not heard of a failover confirms nothing', () => {
  const world = new World();
  const { cluster, primary } = world;
  const client = world.connect('slow', 'x1');
  otherKeyOn(world, primary);
  const heal = cluster.cutOff(primary, ['m1', 'n1', 'n2', 'n3']);
  expect(world.ask(client, ['SET', FIRST, 'lost'])).toBe('OK');
  const inform = cluster.cutOff('x1', ['m1']);
  cluster.untilFailover(FIRST);
  heal();
  cluster.run(10_000);
  otherKeyOn(world, primary);
  client.send(WAIT);
  cluster.run(500);
  inform();
  cluster.until(() => client.replies.length > 0);
  expect(client.replies).not.toEqual(['1']);
});

test('WAIT in a transaction at a proxy does not confirm a lost write', () => {
  const world = new World(undefined, undefined, { slot: slotOfText(FIRST) });
  const { cluster, primary } = world;
  const client = world.connect('slow', 'x1');
  const transaction = [['MULTI'], ['EXISTS', FIRST], WAIT, ['EXEC']];
  cluster.cutOff(primary, [cluster.nodeOf(FIRST, 'replica')]);
  world.ask(client, ['SET', FIRST, 'lost']);
  cluster.process(primary).kill();
  cluster.untilFailover(FIRST);
  const other = world.connect('slow', 'x1');
  expect(world.ask(other, ['SET', SECOND, 'kept'], WAIT)).toBe('1');
  expect([other, client].map((it) => world.ask(it, ...transaction))).toEqual(['0,1', '0,0']);
});

test.each([
  ['primary', '0'],
  ['replica', '1'],
] as const)('with --ack %s, WAIT returns %s for a forwarded write', (ack, replicas) => {
  const world = new World(undefined, undefined, { settings: { ack } });
  const { cluster, primary } = world;
  const client = world.connect('slow');
  const key = otherKeyOn(world, primary);
  moveTo(world, cluster.nodeOf(FIRST, 'replica'), FIRST);
  client.send(['SET', key, 'here'], ['SET', FIRST, 'there'], WAIT);
  cluster.until(() => client.replies.length === 3);
  expect(client.replies.splice(0)).toEqual(['OK', 'OK', replicas]);
  expect(world.ask(client, ['SET', key, 'here'], WAIT)).toBe('1');
});

test('in a series of switchovers, a client that uses WAIT is redirected at once', () => {
  const world = new World();
  const { cluster, primary } = world;
  const key = otherKeyOn(world, primary);
  const [waiting, plain] = [0, 1].map(() => world.connect('slow'));
  world.ask(waiting, WAIT);
  for (const each of [key, FIRST]) moveTo(world, cluster.nodeOf(each, 'replica'), each);
  expect(world.ask(plain, ['SET', FIRST, 'new'])).toBe('OK');
  expect(world.ask(waiting, ['SET', FIRST, 'new'])).toMatch(/^MOVED/);
});

test('with --ack replica, a deposed primary disconnects the client of a long script at once', () => {
  const world = new World(undefined, undefined, { settings: { ack: 'replica' } });
  const { cluster, primary } = world;
  const shard = cluster.shardOf(FIRST).id;
  const runner = world.begin(WORK.script(10_000));
  const heal = cluster.cutOff(primary, OTHERS);
  cluster.untilFailover(FIRST);
  heal();
  const { term } = world.node().cluster?.replication.held(shard) ?? assert.fail();
  cluster.until(() => term.current.length === 0);
  // The script runs to its end first.
  world.connect('other');
  cluster.run(50);
  expect(runner.replies).toEqual(['closed']);
});
