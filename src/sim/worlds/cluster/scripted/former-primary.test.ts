/** A former primary follows its successor at once, before it has marked its records as copies. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import {
  FIRST,
  World,
  type Request,
} from '../../../../../test/harness/simulated/suspended-work.ts';

const WRITES: Request[] = [
  ['SADD', FIRST, 'member'],
  ['APPEND', FIRST, 'x'.repeat(2000)],
];

test.each(WRITES)(
  'it keeps the value of %s whose TTL its successor removes just in time',
  (...write) => {
    const world = new World();
    const { cluster, primary: former } = world;
    const successor = cluster.nodeOf(FIRST, 'replica');
    world.ask(world.connect('slow'), write, ['PEXPIRE', FIRST, '800']);
    const untilMs = cluster.nowMs + 1300;
    cluster.call('shard.failover', { shard: cluster.shardOf(FIRST).id });
    cluster.until(() => cluster.nodeOf(FIRST) === successor);
    cluster.run(100);
    const client = world.connect('slow', successor);
    const heal = cluster.cutOff(former, [successor]);
    expect(world.ask(client, ['PERSIST', FIRST])).toBe('1');
    cluster.run(untilMs - cluster.nowMs);
    heal();
    const held =
      world.node(former).cluster?.replication.held(cluster.shardOf(FIRST).id) ?? assert.fail();
    let wasLacking = false;
    world.cluster.until(() => {
      wasLacking ||= held.isLacking;
      return cluster.nowMs > untilMs + 3000;
    });
    expect(wasLacking).toBe(false);
    world.expectReplicated();
  },
);
