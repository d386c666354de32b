/** Read-through with simulated clients and a simulated node, under timing faults. */
import { expect, test } from 'vitest';
import type { ClientRuntime, Connection } from '../../base/runtime/index.ts';
import { CacheClient } from '../client.ts';
import type { CacheOptions } from '../options.ts';
import type { Duration } from '../values.ts';
import type { CacheStore } from '../writes/index.ts';
import type { LoadContext } from './read-options.ts';
import { allSlotsAt, answerAfter, scripted } from '../test-support.ts';
import { SdkWorld } from '../../../test/harness/simulated/sdk.ts';

const SEEDS = { seeds: ['node:7400'] };

function connect(world: SdkWorld, options: Partial<CacheOptions> = {}): Promise<CacheClient> {
  return world.settled(CacheClient.connect(world.runtime, { ...SEEDS, ...options }));
}

async function connectMany(world: SdkWorld, count: number): Promise<CacheClient[]> {
  const clients: CacheClient[] = [];
  while (clients.length < count) clients.push(await connect(world));
  return clients;
}

/** A client and its connections, so that a test can pause or destroy them. */
async function connectTracked(world: SdkWorld) {
  const connections: Connection[] = [];
  const network: ClientRuntime['network'] = {
    connect: (address, { onConnect, onError }) =>
      world.runtime.network.connect(address, {
        onConnect: (connection) => {
          connections.push(connection);
          onConnect(connection);
        },
        onError,
      }),
  };
  const cache = await world.settled(CacheClient.connect({ ...world.runtime, network }, SEEDS));
  return { cache, connections };
}

test('a token that arrives too late is released, so that no read waits for it', async () => {
  const world = new SdkWorld();
  const cache = await connect(world);
  const read = (): Promise<string> =>
    cache.getOrSet({ key: 'k', load: () => answerAfter(world, 20, () => 'loaded') });
  await world.settled(cache.get('k'));
  world.node.pause();
  const during = read();
  await world.pass(600);
  expect(await world.settled(during)).toBe('loaded');
  world.node.resume();
  await world.pass(100);
  const sinceMs = world.nowMs;
  expect(await world.settled(read())).toBe('loaded');
  expect(world.nowMs - sinceMs).toBeLessThan(50);
});

test('late tokens are released while the circuit breaker is open', async () => {
  const world = new SdkWorld();
  const [first, second] = await connectMany(world, 2);
  const keys = Array.from({ length: 50 }, (_, at) => `${at}`);
  const readAll = (cache: CacheClient) =>
    Promise.all(keys.map((key) => cache.getOrSet({ key, load: () => 'loaded' })));
  await world.settled(Promise.all([first.get('k'), second.get('k')]));
  world.node.pause();
  await world.settled(readAll(first));
  world.node.resume();
  await world.pass(100);
  const sinceMs = world.nowMs;
  await world.settled(readAll(second));
  expect(world.nowMs - sinceMs).toBeLessThan(50);
});

test.each([
  ['gives nothing', (): undefined => undefined],
  ['gives what no codec writes', (): bigint => 1n],
  [
    'fails',
    (): never => {
      throw new Error('the source is down');
    },
  ],
])('clients do not load serially when the source %s', async (_what, answer) => {
  const world = new SdkWorld();
  const clients = await Promise.all(
    Array.from({ length: 8 }, () => connect(world, { timeout: '1s' })),
  );
  const sinceMs = world.nowMs;
  const load = (): Promise<unknown> => answerAfter(world, 500, answer);
  const reads = clients.map((cache) => cache.getOrSet({ key: 'k', load }).catch(() => {}));
  await world.settled(Promise.all(reads));
  expect(world.nowMs - sinceMs).toBeLessThan(1_200);
});

test('when the loading client disconnects, one waiter loads for all', async () => {
  const world = new SdkWorld();
  const { cache: loader, connections } = await connectTracked(world);
  const clients = await connectMany(world, 4);
  loader.getOrSet({ key: 'k', load: () => new Promise(() => {}) }).catch(() => {});
  await world.pass(10);
  let loads = 0;
  const load = (): Promise<number> => answerAfter(world, 300, () => ++loads);
  const reads = Promise.all(clients.map((cache) => cache.getOrSet({ key: 'k', load })));
  await world.pass(1000);
  const sinceMs = world.nowMs;
  for (const connection of connections) connection.destroy();
  expect(await world.settled(reads)).toEqual([1, 1, 1, 1]);
  expect(world.nowMs - sinceMs).toBeLessThan(1000);
});

test.each([
  ['delete', (cache: CacheClient, key: Uint8Array) => cache.delete(key)],
  ['deleteMany', (cache: CacheClient, key: Uint8Array) => cache.deleteMany([key])],
  ['set', (cache: CacheClient, key: Uint8Array) => cache.set(key, '2')],
  ['a namespace', (cache: CacheClient) => cache.namespace('é').delete(Buffer.from('k'))],
])('after %s with a key in bytes, a reader joins no earlier load', async (_, write) => {
  const world = new SdkWorld();
  const cache = await connect(world);
  const read = (value: number): Promise<number> =>
    cache.getOrSet({ key: 'é:k', load: () => answerAfter(world, 200, () => value) });
  const first = read(1);
  await world.pass(50);
  await world.settled<unknown>(write(cache, new TextEncoder().encode('é:k')));
  expect(await world.settled(Promise.all([first, read(2)]))).toEqual([1, 2]);
});

test('a write-through save that reads its own key does not wait for itself', async () => {
  const world = new SdkWorld();
  const cache = await connect(world);
  const source = new Map([['k', 1]]);
  const seen: unknown[] = [];
  const store: CacheStore<number> = cache.store<number>({
    name: 'rows',
    write: 'through',
    load: (key) => source.get(key),
    save: async ([[key, value]]) => {
      seen.push(await store.get(key), ...(await store.getMany([key])));
      seen.push(await cache.getOrSet({ key: `rows:${key}`, load: () => source.get(key) }));
      source.set(key, value ?? 0);
    },
  });
  const sinceMs = world.nowMs;
  await world.settled(store.set('k', 2));
  expect(world.nowMs - sinceMs).toBeLessThan(50);
  source.clear();
  expect([seen, await world.settled(store.get('k'))]).toEqual([[1, 1, 1], 2]);
});

test("a read that waits for another client's load is notified when it ends", async () => {
  const world = new SdkWorld();
  const clients = await connectMany(world, 4);
  for (const key of ['first', 'second']) {
    const sinceMs = world.nowMs;
    const load = (): Promise<string> => answerAfter(world, 500, () => 'loaded');
    await world.settled(Promise.all(clients.map((cache) => cache.getOrSet({ key, load }))));
    expect(world.nowMs - sinceMs).toBeLessThan(510);
  }
});

test('a load that began before its namespace was cleared is not cached or shared', async () => {
  const world = new SdkWorld();
  const clients = await connectMany(world, 2);
  let source: string | undefined = 'old';
  const read = (by: CacheClient, key: string): Promise<unknown> => {
    const load = (): Promise<unknown> => {
      const value = source;
      return answerAfter(world, 100, () => value);
    };
    return by.namespace('shop').getOrSet({ key, load, negativeTtl: '1h' });
  };
  const [own, other] = clients;
  const before = [read(own, 'own'), read(other, 'theirs')];
  await world.pass(50);
  source = 'new';
  await world.settled(own.namespace('shop').clear());
  expect(await world.settled(read(own, 'own'))).toBe('new');
  await world.settled(Promise.all(before));
  await world.pass(50);
  for (const by of clients) expect(await world.settled(read(by, 'theirs'))).toBe('new');

  source = undefined;
  expect(await world.settled(read(own, 'absent'))).toBeUndefined();
  await world.pass(10);
  source = 'new';
  await world.settled(other.namespace('shop').clear());
  expect(await world.settled(read(own, 'absent'))).toBe('new');
});

test('a stale value is reloaded soon after a failed refresh', async () => {
  const world = new SdkWorld();
  const [cache, other] = await connectMany(world, 2);
  const options = { key: 'k', ttl: 100, jitter: 0, grace: '1h', refreshAhead: 0 } as const;
  const late = { ...options, loadTimeout: '15s' } as const;
  let [loads, isBroken] = [0, false];
  const load = (): number => {
    loads++;
    if (isBroken) throw new Error('the source is down');
    return loads;
  };
  const read = async (by = cache): Promise<number> => {
    const value = await world.settled(by.getOrSet({ ...late, load }));
    await world.pass(10);
    return value;
  };
  await read();
  await world.pass(200);
  isBroken = true;
  expect([await read(), await read(), await read(other), loads]).toEqual([1, 1, 1, 2]);
  isBroken = false;
  await world.pass(1_000);
  await read(other);
  expect([await read(), loads]).toEqual([3, 3]);

  await world.pass(200);
  isBroken = true;
  await read();
  isBroken = false;
  await world.settled(cache.close());
  await read(other);
  expect([await read(other), loads]).toEqual([5, 5]);
});

test('the lease is released if an older node rejects a negative entry with tags', async () => {
  const sets: Array<readonly string[]> = [];
  const answer = (args: readonly string[]): string => {
    if (args[0] === 'CLUSTER') return allSlotsAt(7400);
    if (args[0] === 'LEASE.GET') return '*4\r\n$8\r\nmiss-won\r\n$-1\r\n:50\r\n$1\r\nt\r\n';
    if (args[0] !== 'LEASE.SET') return args[0] === 'GET' ? '$2\r\nv1\r\n' : ':1\r\n';
    sets.push(args.slice(1));
    return args[3] === '' ? ':1\r\n' : '-ERR NEGATIVE takes an empty value and a time to live\r\n';
  };
  const world = new SdkWorld({ program: scripted(answer).program });
  const cache = await connect(world);
  const options = { key: 'k', negativeTtl: '1m' };
  const load = (): undefined => undefined;
  expect(await world.settled(cache.getOrSet({ ...options, tags: ['a'], load }))).toBeUndefined();
  await world.pass(50);
  expect(sets.at(-1)).toEqual(['k', 't', '', 'PX', '1', 'NEGATIVE']);
});

test('a service starts while the cache is down, and uses it once it is up', async () => {
  const world = new SdkWorld();
  world.node.kill();
  const start = (optional: boolean, awaitsSeeds = false): Promise<CacheClient> =>
    world.settled(CacheClient.connect(world.runtime, { ...SEEDS, optional }, awaitsSeeds));
  await expect(start(false)).rejects.toMatchObject({ code: 'ERR_CACHECTL_CONNECT' });
  const sinceMs = world.nowMs;
  await expect(start(false, true)).rejects.toMatchObject({ code: 'ERR_CACHECTL_CONNECT' });
  expect(world.nowMs - sinceMs).toBeGreaterThan(1_800);
  expect(world.nowMs - sinceMs).toBeLessThan(2_100);
  const cache = await start(true);
  let loads = 0;
  const read = (): Promise<number> =>
    world.settled(cache.getOrSet({ key: 'k', load: () => ++loads }));
  expect([await read(), await read()]).toEqual([1, 2]);
  expect(await world.settled(cache.get('k'))).toBeUndefined();
  world.node.start();
  await world.pass(3_000);
  await read();
  await world.pass(10);
  expect([await read(), await read()]).toEqual([3, 3]);
  await world.settled(cache.close());
  world.node.kill();
  const early = start(false, true);
  world.node.start();
  await world.settled((await early).close());
});

test.each([{}, { near: { maxBytes: '1mb' } }])(
  "freshness follows the writer's TTL, whatever the reader's grace (%o)",
  async (options) => {
    const world = new SdkWorld();
    const cache = await connect(world, options);
    let source = 'old';
    let loads = 0;
    const read = (key: string, grace: Duration, ttl: Duration): Promise<string> => {
      const load = (): string => `${source} ${++loads}`;
      return world.settled(cache.getOrSet({ key, load, ttl, grace, jitter: 0, refreshAhead: 0 }));
    };
    await read('past', '1h', 300);
    await world.pass(100);
    expect(await read('past', 0, 300)).toBe('old 1');
    await world.pass(300);
    source = 'new';
    expect((await world.settled(cache.lookup('past'))).state).toBe('miss');
    expect((await world.settled(cache.lookup('past', { grace: '1h' }))).state).toBe('stale');
    expect(await read('past', 0, 300)).toBe('new 2');

    await read('fresh', '10s', '1m');
    await world.pass(100);
    expect(await read('fresh', '1h', '1m')).toBe('new 3');
    await world.pass(100);
    expect(loads).toBe(3);
  },
);

test('callers with different tags for a key do not invalidate it on every read', async () => {
  const world = new SdkWorld();
  const cache = await connect(world);
  let loads = 0;
  const read = async (...tags: readonly string[]): Promise<void> => {
    await world.settled(cache.getOrSet({ key: 'k', tags, load: () => ++loads }));
    await world.pass(10);
  };
  for (let round = 0; round < 10; round++) {
    await read('a');
    await read('b');
  }
  expect(loads).toBe(2);
  expect(cache.stats()).toMatchObject({ valuesUnusable: 1, loads: 2, hits: 18, misses: 2 });
  await world.settled(cache.invalidateTags(['a']));
  await read('b');
  expect(loads).toBe(3);
});

test('a loader can set the TTL of its value, or skip caching it', async () => {
  const world = new SdkWorld();
  const cache = await connect(world);
  const read = (key: string, load: (context: LoadContext) => unknown): Promise<unknown> =>
    world.settled(cache.getOrSet({ key, load, ttl: '1m', jitter: 0, refreshAhead: 0 }));
  const leftMs = async (key: string): Promise<number | undefined> => {
    await world.pass(5);
    return world.settled(cache.ttl(key));
  };

  await read('token', ({ keepFor }) => {
    keepFor('50m', '1m');
    return { id: 1 };
  });
  expect(await leftMs('token')).toBeGreaterThan(50.9 * 60_000);
  await world.pass(10);
  const seen: unknown[] = [];
  await world.settled(
    cache.getOrSet({
      key: 'token',
      ttl: '1m',
      grace: '2h',
      softTimeout: '1s',
      load: ({ previous }) => seen.push(previous),
    }),
  );
  expect(seen).toEqual([]);

  await read('absent', ({ keepFor }) => keepFor('10s'));
  await world.pass(5);
  expect((await world.settled(cache.lookup('absent'))).state).toBe('negative');

  const skipHalf = ({ skip }: LoadContext): string => {
    skip();
    return 'half';
  };
  expect(await read('partial', skipHalf)).toBe('half');
  expect(await leftMs('partial')).toBeUndefined();
  expect(await read('partial', () => 'whole')).toBe('whole');
  expect(await leftMs('partial')).toBeGreaterThan(0);
});

test('a load sees the value that it replaces', async () => {
  const world = new SdkWorld();
  const cache = await connect(world);
  const seen: unknown[] = [];
  for (let version = 1; version <= 3; version++) {
    const load = ({ previous }: LoadContext): object => {
      seen.push(previous);
      return { version };
    };
    const options = { key: 'k', load, ttl: 50, grace: '1h', softTimeout: '1s' };
    expect(await world.settled(cache.getOrSet(options))).toEqual({ version });
    await world.pass(100);
  }
  expect(seen).toEqual([undefined, { version: 1 }, { version: 2 }]);
});

test('holdOff removes a value that was loaded from a lagging source', async () => {
  const world = new SdkWorld();
  const [cache, other] = await connectMany(world, 2);
  let replica = 'old';
  const read = async (): Promise<string> => {
    const value = await world.settled(other.getOrSet({ key: 'k', load: () => replica }));
    await world.pass(10);
    return value;
  };
  await read();
  await world.settled(cache.delete('k', { holdOff: '2s' }));
  expect(await read()).toBe('old');
  replica = 'new';
  expect(await read()).toBe('old');
  await world.pass(2_000);
  expect(await read()).toBe('new');

  replica = 'old';
  await world.settled(cache.deleteMany(['k'], { holdOff: '1h' }));
  await read();
  replica = 'new';
  await world.settled(cache.close());
  expect(await read()).toBe('new');
});

test('failed deletes and tag invalidations are retried once the cache is back', async () => {
  const world = new SdkWorld();
  const [cache, other] = await connectMany(world, 2);
  let version = 1;
  const read = (key: string): Promise<number> =>
    world.settled(other.getOrSet({ key, load: () => version, tags: [`tag of ${key}`] }));
  const keys = ['deleted', 'given up', 'invalidated'];
  for (const key of keys) expect(await read(key)).toBe(1);
  await world.pass(10);
  world.node.pause();
  version = 2;
  const code = 'ERR_CACHECTL_TIMEOUT';
  const failing: Array<Promise<unknown>> = [
    cache.delete('deleted', { keepTrying: true }),
    cache.invalidateTags(['tag of invalidated']),
  ];
  for (const one of failing) one.catch(() => {});
  for (const one of failing) await expect(world.settled(one)).rejects.toMatchObject({ code });
  await world.pass(5_000);
  world.node.resume();
  await world.pass(6_000);
  expect(await Promise.all(keys.map(read))).toEqual([2, 1, 2]);
});

test('one client loads for all after a tag was invalidated', async () => {
  const world = new SdkWorld();
  const clients: CacheClient[] = [];
  for (let count = 0; count < 6; count++) {
    const near = count % 2 === 0 ? {} : { near: { maxBytes: '1mb' } };
    clients.push(await connect(world, near));
  }
  let loads = 0;
  const load = (): Promise<number> => answerAfter(world, 30, () => ++loads);
  const readAll = (): Promise<number[]> =>
    world.settled(Promise.all(clients.map((one) => one.getOrSet({ key: 'k', load, tags: ['t'] }))));
  for (let round = 1; round <= 5; round++) {
    expect(await readAll()).toEqual(clients.map(() => round));
    expect(await readAll()).toEqual(clients.map(() => round));
    await world.settled(clients[round].invalidateTags(['t']));
  }
});

const CACHED_STATES = {
  hit: { value: 'old', options: { ttl: '1m' } },
  absent: { value: undefined, options: { negativeTtl: '1m' } },
  stale: { value: 'old', options: { ttl: '10ms', grace: '1m', softTimeout: '50ms' } },
} as const;

test.each(
  Object.entries(CACHED_STATES).flatMap(([state, cached]) =>
    ['key', 'tag'].map((target) => ({ state, target, ...cached })),
  ),
)(
  'a read after another client invalidated the $target shares no earlier $state reply',
  async ({ target, value, options }) => {
    const world = new SdkWorld();
    const { cache: reader, connections } = await connectTracked(world);
    const writer = await connect(world);
    const read = (source: string | undefined) =>
      reader.getOrSet({
        ...{ key: 'k', tags: ['t'], ...options },
        load: () => answerAfter(world, 100, () => source),
      });
    await world.settled(read(value));
    await world.pass(20);

    for (const connection of connections) connection.pause();
    const before = read(value);
    await world.pass(5);
    const invalidation = target === 'key' ? writer.delete('k') : writer.invalidateTags(['t']);
    await world.settled<unknown>(invalidation);
    const after = [read('new'), read('new')];
    for (const connection of connections) connection.resume();

    expect(await world.settled(Promise.all([before, ...after]))).toEqual([value, 'new', 'new']);
  },
);
