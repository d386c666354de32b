/** Reads that span several event loop turns, while other clients modify the collection. */
import { expect, test } from 'vitest';
import type { NodeWorldOptions } from '../../../../test/harness/simulated/node.ts';
import { LargeCollection } from '../../../../test/harness/simulated/large-collection.ts';

const ELEMENTS = 40_000;

/** A node with a large collection, and two concurrent clients. */
class Readers extends LargeCollection {
  constructor(add: (number: string) => string[], options: NodeWorldOptions = {}) {
    super(ELEMENTS, add, options);
  }

  /** The first client's reply, when the other client's request arrives right after its own. */
  readWhile(read: readonly string[], change: readonly string[]): string {
    this.request(...read);
    this.other.send(change);
    this.run(1000);
    return this.received.splice(0).join('');
  }

  get areKept(): boolean {
    return this.cacheNode.engine.collections.store.snapshots.areTaken;
  }
}

test.each([
  ['HVALS', ['HSET', 'key', '7', 'new'], (number: string) => ['HSET', 'key', number, 'old']],
  ['SMEMBERS', ['SREM', 'key', '7'], (number: string) => ['SADD', 'key', number]],
  ['SUNION', ['DEL', 'key'], (number: string) => ['SADD', 'key', number]],
  ['HKEYS', ['RENAME', 'key', '{key}2'], (number: string) => ['HSET', 'key', number, 'old']],
  ['SORT', ['LTRIM', 'key', '0', '7'], (number: string) => ['RPUSH', 'key', number]],
  ['DUMP', ['SET', 'key', 'string'], (number: string) => ['ZADD', 'key', '1', number]],
])('%s replies with a snapshot, despite a concurrent %j', (read, change, add) => {
  const world = new Readers(add);
  const before = world.readWhile([read, 'key'], ['PING']);
  expect(before.length).toBeGreaterThan(ELEMENTS * 5);
  expect(world.readWhile([read, 'key'], change) === before).toBe(true);
  expect(world.other.received).toHaveLength(2);
  expect(world.readWhile([read, 'key'], ['PING']) === before).toBe(false);
  expect(world.areKept).toBe(false);
});

test('serving a blocked client does not affect a concurrent long read', () => {
  const world = new Readers((number) => ['RPUSH', 'key', number]);
  const popped = world.connect('node', ['BLPOP', 'queue', '0']).received;
  world.run(5);
  const read = ['LRANGE', 'key', '0', '-1'];
  const disturbed = world.readWhile(read, ['RPUSH', 'queue', 'job']);
  expect(popped.join('')).toContain('job');
  expect(disturbed === world.readWhile(read, ['PING'])).toBe(true);
});

test('a streamed SRANDMEMBER does not affect a concurrent long read', () => {
  const world = new Readers((number) => ['SADD', 'key', number]);
  world.other.send(['SADD', 'other', 'a']);
  world.run(5);
  world.other.send(['SRANDMEMBER', 'other', '-20000']);
  const disturbed = world.readWhile(['SMEMBERS', 'key'], ['PING']);
  expect(disturbed === world.readWhile(['SMEMBERS', 'key'], ['PING'])).toBe(true);
});

test('a tracking client gets the invalidation after the reply with the stale value', () => {
  const world = new Readers((number) => ['HSET', 'key', number, 'old']);
  world.request('HELLO', '3');
  world.request('CLIENT', 'TRACKING', 'ON');
  world.run(5);
  world.received.length = 0;
  const reply = world.readWhile(['HGETALL', 'key'], ['HSET', 'key', '7', 'new']);
  expect(reply.startsWith(`%${ELEMENTS}`)).toBe(true);
  expect(reply.slice(-60)).toContain('invalidate');
});

test('the snapshot is released when its client disconnects', () => {
  const world = new Readers((number) => ['SADD', 'key', number]);
  world.connect('node', ['SMEMBERS', 'key']).use((connection) => connection.destroy());
  world.run(1000);
  expect(world.areKept).toBe(false);
});

test('the snapshot is released when its client disconnects with unread replies', () => {
  const world = new Readers((number) => ['SADD', 'key', number]);
  world.cacheNode.settings.outputBytesPaused = 1024;
  world.request('SET', 'value', 'v'.repeat(50_000));
  const slow = world.connect('node');
  world.run(5);
  slow.use((connection) => connection.pause());
  // The unread replies exceed the network's buffers.
  slow.send(...Array.from({ length: 6 }, () => ['GET', 'value']), ['SMEMBERS', 'key']);
  world.run(100);
  slow.use((connection) => connection.destroy());
  world.run(100);
  expect(world.areKept).toBe(false);
});

test('a pipeline of long reads does not starve other clients', () => {
  const world = new Readers((number) => ['SADD', 'key', number], { tickUs: 20 });
  world.send(...Array.from({ length: 40 }, () => ['SMEMBERS', 'key']));
  const waits: number[] = [];
  for (let asked = 0; asked < 20; asked++) {
    world.other.received.length = 0;
    let waitedMs = 0;
    world.other.send(['PING']);
    for (; world.other.received.length === 0; waitedMs++) world.run(1);
    waits.push(waitedMs);
    world.run(3);
  }
  expect(Math.max(...waits)).toBeLessThan(5);
});
