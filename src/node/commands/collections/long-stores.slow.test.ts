/** Stores that span several event loop turns, and hold their namespace meanwhile. */
import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import { asRevision } from '../../../model/index.ts';
import { mapOf, tenantOf } from '../../cluster/test-support.ts';
import { CLOSED } from '../../../../test/harness/simulated/client.ts';
import {
  FIRST_EPOCH,
  type NodeWorld,
  type NodeWorldOptions,
} from '../../../../test/harness/simulated/node.ts';
import { LargeCollection } from '../../../../test/harness/simulated/large-collection.ts';

const ELEMENTS = 30_000;
const TOGETHER = 1000;

class Writers extends LargeCollection {
  constructor(add: (number: string) => string[], options: NodeWorldOptions = {}) {
    super(ELEMENTS, add, options);
  }

  reply(...request: string[]): string {
    this.request(...request);
    this.run(2000);
    return this.received.splice(0).join('');
  }

  get isHeld(): boolean {
    return this.cacheNode.suspensions.isUsed;
  }
}

const ofSet = (number: string): string[] => ['SADD', 'key', number];
const ofSortedSet = (number: string): string[] => ['ZADD', 'key', number, number];
const ofList = (number: string): string[] => ['RPUSH', 'key', number];

test.each([
  [['SUNIONSTORE', '{key}2', 'key'], ofSet, ['SADD', 'key', 'new'], ['SCARD', '{key}2'], ELEMENTS],
  [['COPY', 'key', '{key}2'], ofList, ['RPUSH', 'key', 'new'], ['LLEN', '{key}2'], ELEMENTS],
  [
    ['ZUNIONSTORE', '{key}2', '1', 'key'],
    ofSortedSet,
    ['ZADD', 'key', '1', 'new'],
    ['ZCARD', '{key}2'],
    ELEMENTS,
  ],
  [
    ['ZREMRANGEBYRANK', 'key', '0', '9999'],
    ofSortedSet,
    ['ZADD', 'key', '99999999', 'new'],
    ['ZCARD', 'key'],
    ELEMENTS - 10_000 + 1,
  ],
  [
    ['SPOP', 'key', '10000'],
    ofSet,
    ['SADD', 'key', 'new'],
    ['SCARD', 'key'],
    ELEMENTS - 10_000 + 1,
  ],
  [['SORT', 'key', 'STORE', '{key}2'], ofList, ['RPOP', 'key'], ['LLEN', '{key}2'], ELEMENTS],
])('%j takes effect before a write that arrives meanwhile', (store, add, change, count, wanted) => {
  const world = new Writers(add);
  world.request(...store);
  world.other.send(['EXISTS', 'key']);
  world.other.send(change);
  world.run(2000);
  expect(world.received.splice(0).join('')).not.toMatch(/^-/);
  expect(world.other.received.join('')).toMatch(/^:1\r\n[^-][^]*\r\n$/);
  expect(world.reply(...count)).toBe(`:${wanted}\r\n`);
  expect(world.reply('TTL', count[1])).toBe(':-1\r\n');
  expect(world.isHeld).toBe(false);
});

test('a client that tracks by prefix gets one invalidation for a long write, before the next one ends', () => {
  const world = new Writers(ofSet, { tickUs: 300 });
  const tracker = world.connect('node', ['HELLO', '3'], ['CLIENT', 'TRACKING', 'ON', 'BCAST']);
  world.run(100);
  const invalidated = (): string[] => tracker.received.join('').match(/\{key\}\d/g) ?? [];
  const members = Array.from({ length: ELEMENTS }, (_, number) => `${number}`);
  world.received.length = 0;
  world.request('SADD', '{key}2', ...members);
  world.stepUntil(1, () => world.isHeld);
  world.other.send(['SADD', '{key}3', ...members]);
  world.stepUntil(1, () => world.received.length > 0);
  world.run(5);
  expect([invalidated(), world.other.received]).toEqual([['{key}2'], []]);
  world.run(2000);
  expect(invalidated()).toEqual(['{key}2', '{key}3']);
});

test('a store is completed when its client is killed', () => {
  const world = new Writers(ofSet);
  const id = world.reply('CLIENT', 'ID').slice(1, -2);
  world.request('SUNIONSTORE', '{key}2', 'key');
  world.other.send(['CLIENT', 'KILL', 'ID', id]);
  world.other.send(['SADD', 'key', 'new']);
  world.other.send(['SCARD', '{key}2']);
  world.other.send(['DBSIZE']);
  world.run(2000);
  expect(world.received).toEqual([CLOSED]);
  expect(world.other.received.join('')).toBe(`:1\r\n:1\r\n:${ELEMENTS}\r\n:2\r\n`);
  expect(world.isHeld).toBe(false);
});

test('CLIENT UNPAUSE does not start a store a second time', () => {
  const world = new Writers(ofSet);
  world.request('SUNIONSTORE', '{key}2', 'key');
  world.other.send(['CLIENT', 'PAUSE', '1000', 'WRITE']);
  world.other.send(['CLIENT', 'UNPAUSE']);
  world.run(2000);
  expect(world.received.splice(0)).toEqual([`:${ELEMENTS}\r\n`]);
  expect(world.reply('KEYS', '*')).toHaveLength('*2\r\n$3\r\nkey\r\n$6\r\n{key}2\r\n'.length);
  expect(world.isHeld).toBe(false);
});

test('a store is replicated in one frame, under its own key', () => {
  const world = new Writers(ofSet, { isReplicated: true });
  world.follow([0], FIRST_EPOCH);
  world.run(2000);
  world.heard.length = 0;
  expect(world.reply('SUNIONSTORE', '{key}2', 'key')).toBe(`:${ELEMENTS}\r\n`);
  const effects = world.sent('DATA', 0).map(([, , , , bytes]) => bytes);
  expect(effects).toHaveLength(1);
  expect(effects[0].length).toBeGreaterThan(ELEMENTS * 4);
});

const clientOf = (world: NodeWorld, ...requests: string[][]): string[] =>
  world.connect('node', ...requests).received;

test('continuous stores do not starve transactions that write other keys', () => {
  const world = new Writers(ofSet, { tickUs: 20 });
  world.reply('SUNIONSTORE', '{key}2', 'key');
  const stores = ['key', '{key}2'].map((key) => {
    const store = ['SUNIONSTORE', `{key} of ${key}`, key];
    return clientOf(world, ...Array.from({ length: 8 }, () => store));
  });
  world.stepUntil(1, () => world.isHeld);
  const replies = clientOf(world, ['MULTI'], ['SET', '{key}3', '1'], ['SCARD', 'key'], ['EXEC']);
  world.stepUntil(1, () => stores.flat().join('').split(':').length > 4);
  expect(replies.join('')).toContain(`*2\r\n+OK\r\n:${ELEMENTS}\r\n`);
});

test("a store does not lock another tenant's keys of the same name", () => {
  const world = new Writers(ofSet, { tickUs: 100 });
  const tenants = ['default', 'shop'].map((name, number) => tenantOf(name, number));
  world.pushTenants(2, tenants);
  world.run(50);
  world.request('SUNIONSTORE', '{key}2', 'key');
  world.run(3);
  const replies = clientOf(world, ['AUTH', 'shop', 'any'], ['SET', 'key', '1']);
  world.run(10);
  expect(world.isHeld).toBe(true);
  expect(replies.join('')).toBe('+OK\r\n+OK\r\n');
});

test('a full sync that begins during a store includes all its elements', () => {
  const world = new Writers((number) => ['SADD', 'key', `member ${number}.`], {
    isReplicated: true,
    tickUs: 300,
  });
  world.request('SUNIONSTORE', '{key}2', 'key');
  world.run(20);
  expect(world.isHeld).toBe(true);
  world.follow([0], 0);
  for (let ms = 0; ms < 100 && world.sent('COPY').length === 0; ms++) world.run(1);
  const [[, , , copy]] = world.sent('COPY', 0);
  world.say('READY', 0, copy, 1);
  expect(world.isHeld).toBe(true);
  world.stepUntil(1, () => world.sent('COPIED').length === 1);
  world.run(3000);
  expect(world.isHeld).toBe(false);
  const reported = world.heard.map((frame) => frame.at(-1)).join('');
  // Once for the source key, and once for the destination.
  expect(reported.split('member ').length - 1).toBeGreaterThanOrEqual(ELEMENTS * 2);
});

test('a store is not acknowledged when the lease is lost, and the clients behind it get CLUSTERDOWN', () => {
  const world = new Writers(ofSet, { tickUs: 300 });
  world.run(100);
  world.received.length = 0;
  world.leader.answerHeartbeat = () => undefined;
  const { cluster } = world.cacheNode;
  world.stepUntil(1, () => (cluster?.leaseLeftMs() ?? 0) <= 30);
  world.request('SUNIONSTORE', '{key}2', 'key');
  world.run(20);
  expect(world.isHeld).toBe(true);
  world.other.send(['SADD', 'key', 'new']);
  world.run(3000);
  const down = '-CLUSTERDOWN The cluster is down\r\n';
  expect([world.received, world.other.received]).toEqual([[], [down]]);
  expect(world.isHeld).toBe(false);
});

test('a store works on a node that has just become the primary again', () => {
  const world = new Writers(ofSet, { isReplicated: true, tickUs: 300 });
  const more = Array.from({ length: ELEMENTS }, (_, number) => `more ${number}`);
  for (let from = 0; from < ELEMENTS; from += TOGETHER) {
    world.request('SADD', 'key', ...more.slice(from, from + TOGETHER));
    world.run(1);
  }
  world.run(3000);
  const [{ id: self }] = world.leader.nodes();
  const [{ replicas }] = world.leader.map.shards;
  // A node scans its keys two seconds after it becomes the primary.
  for (const sinceMs of [1750, 1800, 1850, 1900]) {
    const { epoch } = world.leader.map;
    world.push(mapOf(epoch + 1, [replicas[0]], [self]));
    world.run(100);
    world.lead(epoch + 2);
    world.run(sinceMs);
    world.received.length = 0;
    expect(world.reply('SUNIONSTORE', '{key}2', 'key')).toBe(`:${2 * ELEMENTS}\r\n`);
  }
});

test('a shard is frozen only after a store, so that its stream does not advance any more', () => {
  const world = new Writers(ofSet, { isReplicated: true, tickUs: 300 });
  world.follow([0], FIRST_EPOCH);
  world.run(3000);
  world.request('SUNIONSTORE', '{key}2', 'key');
  world.run(20);
  const [{ id: shard, epoch }] = world.leader.map.shards;
  const held = world.cacheNode.cluster?.replication.held(shard) ?? expect.unreachable();
  world.leader.push('freeze', { id: asRevision(1), shard, epoch });
  world.run(5);
  expect([world.isHeld, held.isFrozen]).toEqual([true, false]);
  world.stepUntil(1, () => held.isFrozen);
  const { position } = held;
  world.run(100);
  expect([world.isHeld, held.position, world.cacheNode.defaultDomain.items]).toEqual([
    false,
    position,
    2,
  ]);
});

describe('beside continuous stores', () => {
  const RUN_MS = 4500;

  /**
   * One client stores again and again. The follower applies a store in `applyMs`.
   *
   * @returns the number of stores, and the most that the follower has lacked
   */
  function race(applyMs: number, isAnswering = true): { stores: number; behindMax: number } {
    const world = new Writers(ofSet, { isReplicated: true, tickUs: 300 });
    world.follow([0], FIRST_EPOCH);
    world.run(100);
    world.ack(world.sent('DATA').at(-1) ?? assert.fail());
    world.heard.length = world.received.length = 0;
    let [requests, applied, behindMax] = [0, 0, 0];
    for (let ms = 0, dueMs = applyMs; ms < RUN_MS; ms += 10) {
      if (world.received.length === requests) {
        requests++;
        world.request('SUNIONSTORE', '{key}2', 'key');
      }
      world.run(10);
      const frames = world.sent('DATA');
      if (applied === frames.length) dueMs = ms + applyMs;
      if (ms >= dueMs) {
        world.ack(frames[applied++]);
        dueMs = ms + applyMs;
      }
      if (isAnswering) world.say('ACK', 1, '');
      behindMax = Math.max(behindMax, frames.length - applied);
    }
    return { stores: world.received.length, behindMax };
  }

  test('a slow follower does not fall ever further behind, and a silent one delays nothing', () => {
    const { stores } = race(10);
    const storeMs = RUN_MS / stores;
    const slow = race(4 * storeMs);
    expect(slow.behindMax).toBeLessThan(stores / 4);
    expect(slow.stores).toBeGreaterThan(stores / 5);
    expect(race(Infinity, false).stores).toBeGreaterThan(0.9 * stores);
  });
});
