import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import { asShardId, SLOT_COUNT, slotOfKey, type Namespace, type Push } from '../../model/index.ts';
import { namespaceOf, tenantOf, tenantsPush } from '../cluster/test-support.ts';
import { FIRST_EPOCH, NodeWorld } from '../../../test/harness/simulated/node.ts';
import { REPLICATION_PORT } from '../../../test/harness/simulated/world.ts';
import type { Connection } from '../../base/runtime/index.ts';
import { KNOWS_COLLECTIONS, KNOWS_ONE_SHARD, KNOWS_POLLS } from './frames.ts';

/** Keys of the first and of the second of two shards. */
function keysOf(shard: 0 | 1, count: number): string[] {
  const keys: string[] = [];
  for (let number = 0; keys.length < count; number++) {
    const key = Buffer.from(`key:${number}`);
    const slot = slotOfKey(key, 0, key.length);
    if (slot < SLOT_COUNT / 2 === (shard === 0)) keys.push(String(key));
  }
  return keys;
}

/** Two shards with keys, and a follower that has none of them. */
function worldToCopy(): NodeWorld {
  const world = new NodeWorld({ shards: 2, isReplicated: true, walkBuckets: 1 });
  for (const key of [...keysOf(0, 20), ...keysOf(1, 20)]) world.request('SET', key, 'value');
  world.run(5);
  world.follow([0, 1], 0);
  expect(world.sent('COPY').map(([, shard]) => shard)).toEqual(['0', '1']);
  return world;
}

/** The follower has cleared the shard and is ready for a full sync. */
function cleared(world: NodeWorld, shard: number): void {
  const [[, , , copy]] = world.sent('COPY', shard);
  world.say('READY', shard, copy, 1);
}

/** How many times these keys were sent in full syncs, counting repeats. */
function copied(world: NodeWorld, keys: readonly string[]): number {
  const items = world
    .sent('ITEMS')
    .map((heard) => heard[3])
    .join('');
  return keys.reduce((sum, key) => sum + items.split(`${key}value`).length - 1, 0);
}

describe('a follower that does not support single-shard namespaces', () => {
  const push = (oneShard: readonly Namespace[]): Push<'tenants'> => ({
    ...tenantsPush(2, [tenantOf('default', 0)], [namespaceOf('default', 'default', 0)]),
    ...(oneShard.length === 0 ? {} : { oneShard: [...oneShard] }),
  });
  const jobs = { ...namespaceOf('default', 'jobs', 1), slot: SLOT_COUNT - 1 };
  const refused = (world: NodeWorld): unknown[] => world.sent('REFUSED').map(([, shard]) => shard);

  test('is refused the shard that holds one', () => {
    const world = new NodeWorld({ shards: 2, isReplicated: true });
    world.leader.push('tenants', push([jobs]));
    world.run(5);
    world.follow([0, 1], FIRST_EPOCH, [KNOWS_COLLECTIONS]);
    expect(refused(world)).toEqual(['1']);
  });

  test('stops replicating a shard when one is created on it', () => {
    const world = new NodeWorld({ shards: 2, isReplicated: true });
    world.follow([0, 1], FIRST_EPOCH, [KNOWS_COLLECTIONS]);
    expect(refused(world)).toEqual([]);
    world.leader.push('tenants', push([jobs]));
    world.run(5);
    expect(refused(world)).toEqual(['1']);
  });
});

describe('the replication stream', () => {
  test('sends a write at once after a pause, and batches those that follow it', () => {
    const world = new NodeWorld({ isReplicated: true });
    world.follow([0], FIRST_EPOCH);
    for (const value of ['a', 'b', 'c', 'd']) {
      world.request('SET', 'key', value);
      world.run(0.15);
    }
    expect(world.received).toHaveLength(3);
    expect(world.sent('DATA')).toHaveLength(1);
    world.run(4);
    expect(world.received).toHaveLength(4);
    expect(world.sent('DATA')).toHaveLength(2);
    expect(world.sent('ASK')).toEqual([]);
  });

  test('batches several shards into one frame', () => {
    const world = new NodeWorld({ shards: 2, isReplicated: true });
    world.follow([0, 1], FIRST_EPOCH);
    const [first] = keysOf(0, 1);
    const [second] = keysOf(1, 1);
    for (const key of [first, second]) world.request('SET', key, 'value');
    world.run(3);
    expect(world.sent('DATA').map(([, shard]) => shard)).toEqual(['0', '1']);
    expect(world.dataFrames).toBe(1);
  });

  // The second case takes several turns.
  test.each([1, 1200])('has all FLUSHALL deletes acked before the reply (%i keys)', (keys) => {
    const world = new NodeWorld({ isReplicated: true, ack: 'replica' });
    world.follow([0], FIRST_EPOCH);
    const ackAll = (): void => {
      const last = world.sent('DATA').at(-1);
      if (last === undefined) throw new Error('nothing was sent');
      world.ack(last);
      world.run(5);
    };
    for (let number = 0; number < keys; number++) {
      world.request('SET', `key:${number}`, 'value');
      world.run(3);
      ackAll();
    }
    expect(world.received).toHaveLength(keys);
    const before = world.sent('DATA').length;
    world.request('FLUSHALL');
    world.run(200);
    const removals = world.sent('DATA').slice(before);
    for (const removal of removals.slice(0, -1)) {
      world.ack(removal);
      world.run(5);
    }
    expect(world.received).toHaveLength(keys);
    ackAll();
    expect(world.received).toHaveLength(keys + 1);
  });

  test('is flushed immediately when a client waits for a replica ack', () => {
    const world = new NodeWorld({ isReplicated: true, ack: 'replica' });
    world.follow([0], FIRST_EPOCH);
    for (const value of ['a', 'b', 'c', 'd']) {
      world.request('SET', `key:${value}`, value);
      world.run(0.25);
      const data = world.sent('DATA');
      expect(data).toHaveLength(world.received.length + 1);
      expect(world.sent('ASK')).toHaveLength(data.length);
      world.ack(data[data.length - 1]);
      world.run(0.25);
    }
    expect(world.received).toEqual(Array.from({ length: 4 }, () => '+OK\r\n'));
  });
});

describe('a link', () => {
  const POLLING = [KNOWS_COLLECTIONS, KNOWS_ONE_SHARD, KNOWS_POLLS];

  test('reports all stream offsets every 50 ms to a follower that does not poll', () => {
    const world = new NodeWorld({ shards: 2, isReplicated: true });
    world.follow([0, 1], FIRST_EPOCH);
    world.heard.length = 0;
    world.run(500);
    const shards = world.sent('TICK').map((tick) => tick.filter((_, at) => at % 5 === 2).join());
    expect(shards).toEqual(Array.from({ length: 10 }, () => '0,1'));
  });

  test('answers a poll at once, and otherwise reports once a second', () => {
    const world = new NodeWorld({ shards: 2, isReplicated: true });
    world.follow([0, 1], FIRST_EPOCH, POLLING);
    world.run(100);
    world.heard.length = 0;
    world.run(2000);
    expect(world.sent('TICK')).toHaveLength(2);
    world.say('ACK', 77, '', 1);
    world.run(1);
    expect(world.sent('TICK').map(([, at]) => at)).toEqual(['0', '0', '77']);
  });

  test.each([
    [{}, 0],
    [{ ms: 20 }, 1],
    [{ bytes: 1_000_000 }, 1],
  ])('asks a polling follower for each ack if any tenant has the limit %o', (limit, asks) => {
    const world = new NodeWorld({ isReplicated: true });
    world.follow([0], FIRST_EPOCH, POLLING);
    const tenants = [tenantOf('default', 0), { ...tenantOf('shop', 1), maxUnreplicated: limit }];
    world.leader.push('tenants', tenantsPush(2, tenants, [namespaceOf('default', 'default', 0)]));
    world.run(10);
    world.heard.length = 0;
    world.request('SET', 'key', 'value');
    world.run(5);
    expect(world.sent('ASK')).toHaveLength(asks);
  });
});

describe('full syncs', () => {
  test('wait for other shards to be ready, and share one scan', () => {
    const world = worldToCopy();
    cleared(world, 0);
    world.run(500);
    expect(world.sent('ITEMS')).toEqual([]);
    cleared(world, 1);
    world.run(500);
    expect(world.sent('COPIED')).toHaveLength(2);
    for (const shard of [0, 1] as const) expect(copied(world, keysOf(shard, 20))).toBe(20);
    // One scan: all items are sent before the first sync completes.
    const [firstWhole] = world.sent('COPIED');
    const atFirstWhole = world.heard.indexOf(firstWhole);
    const lastItems = world.heard.findLastIndex(([name]) => name === 'ITEMS');
    expect(lastItems).toBeLessThan(atFirstWhole);
  });

  test('send large values a few per frame', () => {
    const world = new NodeWorld({ isReplicated: true });
    const value = 'x'.repeat(300_000);
    for (let number = 0; number < 30; number++) world.request('SET', `key:${number}`, value);
    world.run(100);
    world.follow([0], 0);
    cleared(world, 0);
    world.run(2000);
    const sizes = world.sent('ITEMS').map((heard) => heard[3]?.length ?? 0);
    expect(sizes.length).toBeGreaterThan(4);
    expect(Math.max(...sizes)).toBeLessThan(8 * 300_000);
  });

  test('wait after each step for its ack, or for a few milliseconds', () => {
    const world = worldToCopy();
    for (const shard of [0, 1]) cleared(world, shard);
    world.stepUntil(0.1, () => world.steps.length > 0);
    world.run(2);
    expect(world.steps).toEqual([1]);
    world.run(4);
    expect(world.steps).toEqual([1, 2]);
    for (let step = 2; step < 5; step++) {
      world.say('STEPPED', step, 0);
      world.run(0.5);
      expect(world.steps).toHaveLength(step + 1);
    }
    // A late ack, which the sender is no longer waiting for.
    world.say('STEPPED', 1, 0);
    world.run(0.5);
    expect(world.steps).toHaveLength(5);
  });

  test('continue while one is paused, which resumes when unthrottled', () => {
    const world = worldToCopy();
    cleared(world, 0);
    cleared(world, 1);
    // The READY messages have not arrived yet, so the scan has not started.
    world.leader.push('throttle', { shard: asShardId(0), bytesPerSecond: 0 });
    world.run(500);
    expect(world.sent('COPIED').map(([, shard]) => shard)).toEqual(['1']);
    expect(copied(world, keysOf(1, 20))).toBe(20);
    world.leader.push('throttle', { shard: asShardId(0) });
    world.run(500);
    expect(world.sent('COPIED').map(([, shard]) => shard)).toEqual(['1', '0']);
    expect(copied(world, keysOf(0, 20))).toBe(20);
  });

  test('drop out of the shared scan if they are paused during it', () => {
    const world = worldToCopy();
    // This shard's throttle sets the pace of the scan.
    world.leader.push('throttle', { shard: asShardId(1), bytesPerSecond: 2000 });
    world.run(1);
    cleared(world, 0);
    cleared(world, 1);
    world.stepUntil(1, () => world.sent('ITEMS', 0).length > 0);
    expect(world.sent('COPIED')).toEqual([]);
    world.leader.push('throttle', { shard: asShardId(0), bytesPerSecond: 0 });
    world.run(2000);
    expect(world.sent('COPIED').map(([, shard]) => shard)).toEqual(['1']);
    world.leader.push('throttle', { shard: asShardId(0) });
    world.run(500);
    expect(world.sent('COPIED').map(([, shard]) => shard)).toEqual(['1', '0']);
    expect(copied(world, keysOf(0, 20))).toBeGreaterThan(20);
  });
});

test('a connection gets no frame before its greeting, although writes wait for a replica', () => {
  const world = new NodeWorld({ isReplicated: true, ack: 'replica' });
  world.follow([0], FIRST_EPOCH);
  let received = 0;
  const onConnect = (connection: Connection): void =>
    connection.start({
      onData: (_, start, end) => void (received += end - start),
      ...{ onDrain() {}, onEnd() {}, onClose() {} },
    });
  world.spawn('newcomer', ({ network }) =>
    network.connect({ host: 'node', port: REPLICATION_PORT }, { onConnect, onError: assert.fail }),
  );
  world.run(5);
  world.request('SET', 'k', 'v');
  world.request('WAIT', '1', '0');
  world.run(200);
  expect(world.sent('ASK')).not.toEqual([]);
  expect(received).toBe(0);
});
