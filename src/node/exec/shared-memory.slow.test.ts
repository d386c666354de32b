/** On a full node, what one tenant's long requests hold is not taken from another tenant. */
import { describe, expect, test } from 'vitest';
import type { Request, SimClient } from '../../../test/harness/simulated/client.ts';
import { TenantWorld } from '../../../test/harness/simulated/tenants.ts';
import { SCRIPT_STEPS_A_MS } from '../../sim/kernel/script-time.ts';

const MB = 1024 ** 2;
const MEMORY_BYTES = 16 * MB;
const VALUE = 'v'.repeat(20_000);
const range = <Item>(length: number, itemOf: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => itemOf(at));
const sets = (from: number, count: number): Request[] =>
  range(count, (at) => ['SET', `{a}${from + at}`, VALUE]);

/** The tenant `shop` has the long requests, and `default` is its neighbor. */
class World extends TenantWorld {
  readonly busy = this.client('shop');
  readonly neighbor = this.client();

  constructor(policy: 'lru' | 'noeviction', shopBytes?: number) {
    super({ tickUs: 20 });
    this.setTenants({ policy }, { policy: 'lru', maxMemoryBytes: shopBytes });
    if (shopBytes !== undefined) this.setShare({ tenant: 'shop', memoryBytes: shopBytes });
    this.cacheNode.settings.memoryBytes = MEMORY_BYTES;
    this.cacheNode.settingsChanged();
  }

  answers(client: SimClient, requests: readonly Request[]): string[] {
    client.replies.length = client.received.length = 0;
    client.send(...requests);
    for (let ms = 0; ms < 5000 && client.replies.length < requests.length; ms++) this.run(1);
    return client.replies.splice(0);
  }

  /** Writes a hash with 100 KB for each part. */
  writeHash(text: string, parts = 20): void {
    const fields = (part: number) =>
      range(100, (at) => [`${part}.${at}`, text.repeat(1000)]).flat();
    this.answers(
      this.busy,
      range(parts, (part) => ['HSET', '{a}hash', ...fields(part)]),
    );
  }

  /** A client that does not read the endless reply that it has asked for. */
  stalledReader(): SimClient {
    const reader = this.client('shop');
    reader.use((connection) => connection.pause());
    reader.send(['HRANDFIELD', '{a}hash', '-1000000', 'WITHVALUES']);
    this.run(200);
    return reader;
  }

  /** Fills the node, and then keeps its namespace locked for about this long. */
  runScripts(count: number, ms: number): void {
    for (let at = 0; at < 1000; at += 50) this.answers(this.busy, sets(at, 50));
    const script = ['EVAL', `for _ = 1, ${ms * SCRIPT_STEPS_A_MS} do end`, '1', '{a}'];
    for (const _ of range(2, String)) this.client('shop').send(...range(count / 2, () => script));
  }
}

describe.each(['lru', 'noeviction'] as const)('a neighbor with %s', (policy) => {
  test('keeps its keys beside readers of deleted collections', () => {
    const world = new World(policy, 3 * MB);
    for (let at = 0; at < 300; at += 50) world.answers(world.neighbor, sets(at, 50));
    for (let round = 0; round < 8; round++) {
      world.writeHash('x');
      world.stalledReader();
      world.answers(world.busy, [['DEL', '{a}hash']]);
    }
    for (let at = 300; at < 500; at += 50) world.answers(world.neighbor, sets(at, 50));
    expect(world.answers(world.neighbor, [['DBSIZE']])).toEqual(['500']);
  });

  test('gets its share of what is kept for the reader of an evicted collection', () => {
    const world = new World(policy);
    world.writeHash('x', 110);
    world.stalledReader();
    for (let at = 0; at < 300; at += 50) world.answers(world.neighbor, sets(at, 50));
    expect(world.answers(world.busy, [['DBSIZE']])).toEqual(['0']);
    expect(world.answers(world.neighbor, [['DBSIZE']])).toEqual(['300']);
  });

  test('takes nothing from a tenant within its quota when holes have filled the node', () => {
    const world = new World(policy, 12 * MB);
    world.writeHash('x', 110);
    for (let at = 0; at < 300; at += 50) world.answers(world.neighbor, sets(at, 50));
    expect(world.answers(world.busy, [['DBSIZE']])).toEqual(['1']);
  });

  test('gets its share beside one script after another', () => {
    const world = new World(policy);
    world.runScripts(60, 100);
    for (let at = 0; at < 250; at += 5) {
      expect(new Set(world.answers(world.neighbor, sets(at, 5)))).toEqual(new Set(['OK']));
      world.run(50);
    }
    // The scripts must still be going on, but this moment can be between two of them.
    world.stepUntil(1, () => world.cacheNode.suspensions.isUsed);
    expect(world.answers(world.neighbor, [['DBSIZE']])).toEqual(['250']);
  });

  test('borrows no more than the headroom during one script', () => {
    const world = new World(policy);
    world.runScripts(2, 450);
    const { neighbor, cacheNode } = world;
    neighbor.replies.length = 0;
    neighbor.send(...sets(0, 300));
    world.run(400);
    expect(cacheNode.suspensions.isUsed).toBe(true);
    world.until(() => {
      expect(cacheNode.engine.arena.bytesLive).toBeLessThan(MEMORY_BYTES * 1.125);
      return neighbor.replies.length === 300;
    });
    expect(new Set(neighbor.replies)).toEqual(new Set(['OK']));
  });
});

test.each([8 * MB, 1])('a reader of one deleted collection gets its reply (share: %s)', (share) => {
  const world = new World('lru', 8 * MB);
  world.writeHash('x');
  const reader = world.client('shop');
  reader.use((connection) => connection.pause());
  reader.send(['HRANDFIELD', '{a}hash', '-8000', 'WITHVALUES']);
  world.run(200);
  world.answers(world.busy, [['DEL', '{a}hash']]);
  // As on a node that leads none of the tenant's data.
  world.setShare({ tenant: 'shop', memoryBytes: share });
  for (let at = 0; at < 1000; at += 50) world.answers(world.neighbor, sets(at, 50));
  expect(world.cacheNode.engine.collections.store.snapshots.kept.size).toBe(1);
  reader.use((connection) => connection.resume());
  world.run(3000);
  expect(reader.replies.at(-1)?.split(',')).toHaveLength(16_000);
  expect(world.cacheNode.engine.collections.store.snapshots.kept.size).toBe(0);
});

test('a tenant within its quota keeps its keys while its reader keeps a deleted collection', () => {
  const world = new World('lru', 12 * MB);
  world.writeHash('x', 60);
  for (let at = 0; at < 1000; at += 50) world.answers(world.neighbor, sets(at, 50));
  world.stalledReader();
  world.answers(world.busy, [['DEL', '{a}hash']]);
  for (let at = 0; at < 200; at += 50) world.answers(world.busy, sets(at, 50));
  expect(world.answers(world.busy, [['DBSIZE']])).toEqual(['200']);
});

test("the snapshots of stalled readers count as their tenant's unread output", () => {
  const world = new World('lru');
  world.cacheNode.settings.unreadBytesMax = 8 * MB;
  const { sessions } = world.cacheNode;
  const others = sessions.size;
  for (let round = 0; round < 8; round++) {
    world.writeHash(`${round}`);
    world.stalledReader();
  }
  expect(sessions.size - others).toBeGreaterThan(0);
  expect(sessions.size - others).toBeLessThan(5);
});

test('a tenant that is short of output does not hold working memory that another waits for', () => {
  const world = new World('lru');
  const { workingMemory, settings, sessions } = world.cacheNode;
  const sort = ['SORT_RO', '{a}list', 'ALPHA'];
  world.writeHash('x');
  world.answers(
    world.busy,
    range(100, () => ['RPUSH', '{a}list', ...range(1000, () => 'element')]),
  );
  settings.unreadBytesMax = 8 * MB;
  for (const _ of range(3, String)) {
    const reader = world.client('shop');
    reader.use((connection) => connection.pause());
    reader.send(['HGETALL', '{a}hash']);
    world.run(400);
  }
  const streaming = world.client('shop');
  streaming.send(['HRANDFIELD', '{a}hash', '-100000000']);
  world.run(5);
  world.busy.send(sort);
  world.run(20);
  const waiting = workingMemory.take([...sessions.values()][0], workingMemory.bytesMax);
  expect([waiting.isWaiting, world.busy.replies]).toEqual([true, []]);
  world.run(500);
  expect(waiting.isWaiting).toBe(false);
});

/** Transactions that add little, although their first estimate is about `count` KB. */
const OVERESTIMATED: Record<string, (count: number) => { setup: Request[]; writes: Request[] }> = {
  HEXPIRE: (count) => ({
    setup: [['HSET', '{a}h', ...range(count, (at) => [`${at}`, 'v']).flat()]],
    writes: [['HEXPIRE', '{a}h', '1000', 'FIELDS', `${count}`, ...range(count, String)]],
  }),
  SINTERSTORE: (count) => ({
    setup: ['x', 'y'].map((key) => ['SADD', `{a}${key}`, ...range(25, (at) => key + at + VALUE)]),
    writes: range(count / 500, (at) => ['SINTERSTORE', `{a}both${at}`, '{a}x', '{a}y']),
  }),
};

test.each(Object.keys(OVERESTIMATED))(
  'a loose bound of %s leaves free memory to others',
  (name) => {
    for (let count = 4000; count <= 16_000; count += 1500) {
      const world = new World('noeviction');
      world.setTenants({ policy: 'noeviction' }, { policy: 'noeviction' });
      const { setup, writes } = OVERESTIMATED[name](count);
      world.answers(world.busy, setup);
      const script = ['EVAL', `for _ = 1, ${400 * SCRIPT_STEPS_A_MS} do end`, '1', '{a}'];
      world.answers(world.busy, [['MULTI'], ...writes, script]);
      world.busy.send(['EXEC']);
      world.run(150);
      const replies = range(5, (at) => world.answers(world.neighbor, sets(at * 50, 50))).flat();
      expect(world.cacheNode.suspensions.isUsed).toBe(true);
      expect({ count, replies: new Set(replies) }).toEqual({ count, replies: new Set(['OK']) });
    }
  },
);
