/** A write within its tenant's quota evicts other namespaces, however many share the memory. */
import { describe, expect, test } from 'vitest';
import type { SimClient } from '../../../test/harness/simulated/client.ts';
import {
  COMMANDS,
  KEY,
  KEYS_A_MB,
  MB,
  namesOf,
  range,
  VALUE,
  WAYS,
  World,
  WRITES,
} from '../../../test/harness/simulated/shared-node.ts';

describe.each([
  ['lru', 2, 9],
  ['tinylfu', 6, 5],
  ['volatile-lru', 6, 5],
] as const)('with %s and %d namespaces, of which one fills the quota', (policy, spaces, mb) => {
  test.each(Object.entries(WRITES))('%s in another is stored whole, and stays', (_, write) => {
    const world = new World({ policy, maxMemoryBytes: 12 * MB }, spaces);
    for (let at = 2; at < spaces; at++)
      world.replies(world.client(`shop/n${at}`), [['SET', KEY, '1']]);
    world.fill(world.client('shop'), 13);
    world.expectKept(world.client('shop/n1'), write, mb);
  });
});

test.each(Object.entries(WRITES))(
  '%s can evict the keys with a TTL of all namespaces',
  (_, write) => {
    const filled = () => {
      const world = new World({ policy: 'volatile-lru', maxMemoryBytes: 12 * MB }, 4);
      world.replies(world.client('shop'), [['SETRANGE', KEY, `${4 * MB}`, 'x']]);
      for (const name of ['shop', 'shop/n1', 'shop/n2']) world.fill(world.client(name), 2.5);
      return world;
    };
    const [fitting, exceeding] = [filled(), filled()];
    fitting.expectKept(fitting.client('shop/n3'), write, 6);
    const client = exceeding.client('shop/n3');
    expect(exceeding.replies(client, write(10 * KEYS_A_MB)).join()).toContain('OOM');
  },
);

test.each(['lru', 'volatile-lru'] as const)(
  'with %s, two busy namespaces share the quota evenly beside idle ones',
  (policy) => {
    const world = new World({ policy, maxMemoryBytes: 8 * MB }, 8);
    for (let at = 2; at < 8; at++) world.replies(world.client(`shop/n${at}`), [['SET', KEY, '1']]);
    const clients = [world.client('shop'), world.client('shop/n1')];
    for (const client of clients) expect(world.fill(client, 9)).toEqual(['OK']);
    const [first, second] = clients.map((client) => Number(world.replies(client, [['DBSIZE']])));
    expect(Math.abs(first - second)).toBeLessThan(0.1 * first);
  },
);

test.each(Object.entries(WRITES))(
  'a small namespace does not pay when a large one repeats %s',
  (_, write) => {
    const world = new World({ maxMemoryBytes: 16 * MB }, 2);
    const [large, small] = [world.client('shop'), world.client('shop/n1')];
    world.fill(small, 2);
    world.fill(large, 15);
    for (let round = 0; round < 2; round++)
      world.replies(large, [['DEL', KEY], ...write(6 * KEYS_A_MB)]);
    expect(world.replies(small, [['DBSIZE']])).toEqual([`${2 * KEYS_A_MB}`]);
  },
);

test("a namespace's databases count together", () => {
  const world = new World({ maxMemoryBytes: 8 * MB }, 2);
  const [large, small] = [world.client('shop'), world.client('shop/n1')];
  world.fill(small, 2);
  for (let database = 0; database < 12; database++) {
    expect(world.replies(large, [['SELECT', `${database}`]])).toEqual(['OK']);
    world.fill(large, 1);
  }
  expect(world.replies(small, [['DBSIZE']])).toEqual([`${2 * KEYS_A_MB}`]);
});

test.each(Object.entries(WRITES))(
  'beside many small tenants, %s of a noeviction tenant is stored within its quota',
  (_, write) => {
    const world = new World({ policy: 'noeviction', maxMemoryBytes: 10 * MB }, 1, 8);
    for (let at = 0; at < 8; at++) world.fill(world.client(`t${at}`), 3);
    world.expectKept(world.client('shop'), write, 6);
    expect(world.cacheNode.engine.usedBytes).toBeLessThanOrEqual(24 * MB);
  },
);

describe('a tenant without a quota, beside one within its quota', () => {
  const start = (): [World, SimClient, SimClient] => {
    const world = new World({ maxMemoryBytes: 15 * MB }, 1);
    const [shop, writer] = [world.client('shop'), world.client()];
    world.fill(shop, 14);
    return [world, shop, writer];
  };

  describe.each(Object.entries(WAYS))('%s', (_, wrap) => {
    test.each(Object.entries(COMMANDS))('takes nothing from it with %s', (_name, command) => {
      const [world, shop, writer] = start();
      const write = (mb: number): string =>
        world.replies(writer, wrap(command(mb * KEYS_A_MB))).join();
      expect(write(13)).toContain('OOM');
      expect(world.replies(writer, [['DBSIZE']])).toEqual(['0']);
      // This one may fit the headroom.
      write(10);
      expect(world.fill(shop, 0.25, 5000)).toEqual(['OK']);
      world.replies(writer, [['FLUSHALL']]);
      expect(write(7)).not.toContain('OOM');
      world.run(300);
      expect(world.replies(writer, [['EXISTS', KEY, '{a}part0']])).toEqual(['1']);
      expect(world.shop.keyCounts().evicted).toBe(0);
    });
  });

  test('cannot extend a collection beyond the headroom', () => {
    const [world, , writer] = start();
    const [push, count] = WRITES['RPUSH'](8 * KEYS_A_MB);
    const length = `${8 * KEYS_A_MB}`;
    const replies = world.replies(writer, [push, push, count]);
    expect(replies).toEqual([length, expect.stringContaining('OOM'), length]);
  });

  test('costs it no key after a script has used up the headroom', () => {
    const [world, shop, writer] = start();
    world.fill(writer, 9);
    const [script] = WRITES['a script of fields'](18 * KEYS_A_MB);
    expect(world.replies(writer, [script]).join()).toContain('OOM');
    world.run(300);
    world.fill(shop, 0.25, 5000);
    expect(world.shop.keyCounts().evicted).toBe(0);
  });
});

describe.each(['noeviction', 'volatile-lru'] as const)(
  'a %s tenant without a quota that keeps borrowing headroom',
  (policy) => {
    const CALLS = {
      strings: "'SET', name, ARGV[2]",
      hashes: "'HSET', name, 'a', ARGV[2], 'b', ARGV[2]",
      lists: "'RPUSH', name, ARGV[2], ARGV[2]",
      'sorted sets': "'ZADD', name, 1, ARGV[2], 2, ARGV[2] .. 2",
      streams: "'XADD', name, '*', 'a', ARGV[2]",
      copies: "'COPY', '{a}source', name",
    };

    test.each(Object.entries(CALLS))(
      'for %s takes nothing from one within its quota',
      (_, call) => {
        const world = new World({ maxMemoryBytes: 15 * MB }, 1, 1, { policy });
        const [shop, writer] = [world.client('shop'), world.client('t0')];
        world.fill(shop, 12);
        world.replies(writer, [['HSET', '{a}source', 'a', VALUE, 'b', VALUE]]);
        world.replies(
          writer,
          namesOf(12 * KEYS_A_MB).map((name) => ['SET', name, VALUE]),
        );
        // A script that begins with a removal may go on when memory is full.
        const script = `redis.call('DEL', KEYS[1]) redis.call('SET', KEYS[1], 1, 'EX', 9999)
        local name = KEYS[1] .. ARGV[1] redis.call(${call}) return 'stored'`;
        const replies = range(120, (round) => {
          const [reply] = world.replies(writer, [['EVAL', script, '1', KEY, `${round}`, VALUE]]);
          world.replies(shop, [['DEL', '{a}0']]);
          expect(world.fill(shop, 1 / KEYS_A_MB)).toEqual(['OK']);
          return reply;
        });
        expect(replies[10]).toContain('stored');
        expect(world.shop.keyCounts().evicted).toBe(0);
      },
    );
  },
);
