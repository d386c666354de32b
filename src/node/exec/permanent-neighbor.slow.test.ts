/** A tenant that evicts can use only the memory that a neighbor's policy does not keep. */
import { describe, expect, test } from 'vitest';
import type { Request, SimClient } from '../../../test/harness/simulated/client.ts';
import { TenantWorld } from '../../../test/harness/simulated/tenants.ts';

const MB = 1024 ** 2;
const MEMORY_BYTES = 24 * MB;
const HEADROOM_BYTES = MEMORY_BYTES / 8;
const VALUE = 'v'.repeat(16_000);
const KEYS_A_MB = 64;
const KEY = '{a}large';

const range = <Item>(length: number, itemOf: (at: number) => Item): Item[] =>
  Array.from({ length }, (_, at) => itemOf(at));
const textOf = (mb: number, letter: string): string => letter.repeat(mb * MB);
const piecesOf = (mb: number, letter: string): string[] =>
  range(mb * KEYS_A_MB, (at) => `${at}`.padEnd(VALUE.length, letter));
const pairsOf = (mb: number, letter: string): string[] =>
  piecesOf(mb, letter).flatMap((piece, at) => [at === 0 ? KEY : `{a}part${at}`, piece]);

type Write = (mb: number, letter: string) => Request;

/** Repeating one of these with another letter adds nothing. */
const OVERWRITES: Record<string, Write> = {
  SET: (mb, letter) => ['SET', KEY, textOf(mb, letter)],
  SETRANGE: (mb, letter) => ['SETRANGE', KEY, `${mb * MB}`, letter],
  MSET: (mb, letter) => ['MSET', ...pairsOf(mb, letter)],
  'HSET of many fields': (mb, letter) => ['HSET', KEY, ...pairsOf(mb, letter)],
};
const ADDITIONS: Record<string, Write> = {
  'HSET of one field': (mb, letter) => ['HSET', KEY, 'field', textOf(mb, letter)],
  APPEND: (mb, letter) => ['APPEND', KEY, textOf(mb, letter)],
  RPUSH: (mb, letter) => ['RPUSH', KEY, ...piecesOf(mb, letter)],
  SADD: (mb, letter) => ['SADD', KEY, ...piecesOf(mb, letter)],
  XADD: (mb, letter) => ['XADD', KEY, '*', ...pairsOf(mb, letter)],
};
const SCRIPT =
  "redis.call('EXISTS', KEYS[1]) redis.call('INCR', '{a}count') return redis.call(unpack(ARGV))";
const WAYS: Record<string, (request: Request) => Request[]> = {
  alone: (request) => [request],
  'in a transaction': (request) => [['MULTI'], ['INCR', '{a}count'], request, ['EXEC']],
  'in a script': (request) => [['EVAL', SCRIPT, '1', KEY, ...request]],
};

/** The neighbor leaves about 5.5 MB, and the writer's small keys fill that. */
class World extends TenantWorld {
  readonly writer = this.client('shop');
  readonly #neighbor = this.client();

  constructor(policy: 'noeviction' | 'volatile-lru' = 'noeviction', ...options: string[]) {
    super({ tickUs: 20 });
    this.setTenants({ policy }, { policy: 'lru' });
    this.cacheNode.settings.memoryBytes = MEMORY_BYTES;
    this.cacheNode.settingsChanged();
    const { allocator } = this.cacheNode.engine;
    for (let at = 0; allocator.isFreeFor(this.cacheNode.defaultDomain, 6 * MB); at++)
      this.#fill(this.#neighbor, at, options);
    for (let at = 0; at < 12; at++) this.#fill(this.writer, at, []);
  }

  #fill(client: SimClient, part: number, options: readonly string[]): void {
    const sets = range(KEYS_A_MB / 2, (at) => ['SET', `{a}${part}.${at}`, VALUE, ...options]);
    this.last(sets, client);
  }

  last(requests: readonly Request[], client = this.writer): string {
    client.replies.length = client.received.length = 0;
    client.send(...requests);
    for (let ms = 0; ms < 5000 && client.replies.length < requests.length; ms++) this.run(1);
    return String(client.replies.splice(0).at(-1));
  }

  get keys(): string {
    this.run(200);
    return this.last([['DBSIZE']]);
  }
}

describe.each(Object.entries(WAYS))('%s', (way, wrap) => {
  test.each(Object.entries({ ...OVERWRITES, ...ADDITIONS }))(
    '%s that cannot fit is refused, and evicts nothing',
    (name, write) => {
      const world = new World(name in OVERWRITES ? 'noeviction' : 'volatile-lru');
      const { keys } = world;
      expect(world.last(wrap(write(10, 'x')))).toContain('OOM');
      expect(world.last([['EXISTS', KEY]])).toBe('0');
      // A script's arguments do not show this need, so it has written its counter.
      if (name === 'SETRANGE' && way === 'in a script') world.last([['DEL', '{a}count']]);
      expect(world.keys).toBe(keys);
    },
  );

  test.each(Object.entries(OVERWRITES))(
    '%s that fits is stored, and can be repeated',
    (_, write) => {
      const world = new World();
      for (const letter of 'xy') expect(world.last(wrap(write(4, letter)))).not.toContain('OOM');
      world.run(200);
      expect(world.last([['EXISTS', KEY]])).toBe('1');
    },
  );
});

test.each(Object.entries({ ...OVERWRITES, ...ADDITIONS }))(
  '%s that would be evicted at once is refused',
  (_, write) => {
    const world = new World();
    const { keys } = world;
    expect(world.last([write(6.75, 'x')])).toContain('OOM');
    expect(world.keys).toBe(keys);
  },
);

test.each([2.5, 3.5, 4, 4.5])('a transaction that replaces a field of %d MB is not cut', (mb) => {
  const world = new World();
  const write = ADDITIONS['HSET of one field'];
  expect(world.last([write(mb, 'x')])).toBe('1');
  const reply = world.last(WAYS['in a transaction'](write(mb, 'y')));
  expect(reply).toMatch(mb < 4 ? /^1,0$/ : /^1,0$|^EXECABORT/);
});

test.each(['HSET', 'RPUSH'])(
  '%s of short items is stored although its estimate exceeds the room',
  (name) => {
    const world = new World();
    expect(world.last([[name, KEY, ...range(160_000, String)]])).toMatch(/^\d+$/);
    world.run(200);
    expect(world.last([['EXISTS', KEY]])).toBe('1');
  },
);

test('a script that keeps adding stays within the headroom', () => {
  const world = new World();
  const script = "for _ = 1, 4 do redis.call('RPUSH', KEYS[1], ARGV[1]) end";
  world.writer.send(['EVAL', script, '1', KEY, textOf(4.25, 'x')]);
  let bytesMax = 0;
  for (let ms = 0; ms < 5000 && world.writer.replies.length === 0; ms++) {
    world.run(1);
    bytesMax = Math.max(bytesMax, world.cacheNode.engine.arena.bytesLive);
  }
  expect(world.writer.replies[0]).toContain('OOM');
  expect(bytesMax).toBeLessThan(MEMORY_BYTES + HEADROOM_BYTES);
});

test.each(Object.entries(WAYS))('expired keys make room before their sweep: %s', (_, wrap) => {
  const world = new World('noeviction', 'PX', '3000');
  world.cacheNode.engine.sweep.isPaused = true;
  world.run(3100);
  expect(world.last(wrap(ADDITIONS['RPUSH'](12, 'x')))).not.toContain('OOM');
  expect(world.last([['LLEN', KEY]])).toBe(`${12 * KEYS_A_MB}`);
});
