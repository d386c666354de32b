/** A long script beside the settings and clients of production: priorities, quotas and proxies. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import {
  evalOf,
  FIRST,
  SECOND,
  spin,
  World,
} from '../../../../../test/harness/simulated/suspended-work.ts';
import type { NodeOptions } from '../../../../node/index.ts';

const MIB = 1024 ** 2;

const roomy = (options: NodeOptions): NodeOptions => ({
  ...options,
  settings: {
    ...options.settings,
    memoryBytes: 64 * MIB,
    scriptMsMax: 60_000,
    scriptHardMsMax: 60_000,
  },
});

function update({ cluster }: World, name: string, settings: object): void {
  assert(cluster.call('tenant.update', { name, ...settings })?.ok);
  cluster.run(300);
}

/** Begins a script of `slow` on the replica, and a write that the replica cannot apply until it ends. */
function delayReplica(world: World, ms: number) {
  const replica = world.cluster.nodeOf(FIRST, 'replica');
  const [writer, reader] = [world.connect('slow'), world.connect('slow', replica)];
  world.ask(reader, ['READONLY']);
  reader.send(['EVAL_RO', `${spin(ms)} return 'read'`, '1', FIRST]);
  world.cluster.until(() => world.node(replica).suspensions.isUsed);
  world.ask(writer, ['SET', FIRST, 'new']);
  return reader;
}

test('on a replica it does not give way to a tenant whose writes wait for it', () => {
  const world = new World(roomy);
  const { cluster } = world;
  update(world, 'slow', { priority: 'low' });
  update(world, 'other', { priority: 'high', ack: 'replica' });
  const writer = world.connect('other');
  const busy = world.connect('other', cluster.nodeOf(FIRST, 'replica'));
  world.ask(busy, ['READONLY']);
  const reader = delayReplica(world, 400);
  writer.send(['INCR', SECOND]);
  const waitedMs = cluster.until(() => {
    busy.send(['GET', SECOND]);
    return writer.replies.length > 0;
  });
  expect([writer.replies, reader.replies]).toEqual([['1'], ['read']]);
  expect(waitedMs).toBeLessThan(800);
});

test("a proxy's client waits for a replica that it delays, as a node's client does @all", () => {
  const world = new World(roomy);
  update(world, 'other', { ack: 'replica' });
  const writers = [world.connect('other'), world.connect('other', 'x1')];
  delayReplica(world, 12_000);
  for (const writer of writers) writer.send(['SET', SECOND, 'v']);
  const waitedMs = world.cluster.until(() => writers.every((it) => it.replies.length > 0), 20_000);
  expect(writers.map(({ replies }) => replies)).toEqual([['OK'], ['OK']]);
  expect(waitedMs).toBeGreaterThan(10_000);
});

test.each(['noeviction', 'lru'])('it keeps its memory quota, with the policy %s', (policy) => {
  const world = new World(roomy);
  update(world, 'slow', { maxMemoryBytes: 48 * MIB, policy });
  const write = "redis.call('SET', '{t}' .. at, ('x'):rep(50000))";
  const script = `redis.call('SET', KEYS[1], 1) ${spin(2000)} for at = 1, 100 do ${write} end
    return redis.call('DBSIZE')`;
  const client = world.begin([evalOf(script)]);
  update(world, 'slow', { maxMemoryBytes: MIB });
  expect(client.replies).toEqual([]);
  world.untilEnd();
  expect(client.replies.splice(0)).toEqual(['101']);
  // The next one has the new quota.
  expect(world.ask(client, evalOf(script.replace("'{t}'", "'{t}more'")))).toMatch(/^OOM/);
});
