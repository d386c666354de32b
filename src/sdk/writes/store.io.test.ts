/** Stores that write to a source, against a node and against Redis. */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { connect } from '../connect.ts';
import type { CacheClient, CacheStore, StoreOptions, Write } from '../index.ts';
import { CALM, SERVERS, type Server } from '../../../test/harness/sdk-servers.ts';

describe.each(SERVERS)('a store over %s', (name, start) => {
  let server: Server;
  let seeds: string[];
  let cache: CacheClient;
  let other: CacheClient;
  beforeAll(async () => {
    server = await start();
    seeds = [`127.0.0.1:${server.port}`];
    cache = await connect({ seeds, ...CALM });
    other = await connect({ seeds, ...CALM });
  });
  afterAll(async () => {
    await Promise.all([cache.close(), other.close()]);
    await server[Symbol.asyncDispose]();
  });

  const sourceOf = (source: Map<string, number>, pauseMs: () => number = () => 0) =>
    ({
      load: (key) => source.get(key),
      save: async (writes) => {
        await sleep(pauseMs());
        for (const [key, value] of writes) {
          if (value === undefined) source.delete(key);
          else source.set(key, value);
        }
      },
    }) satisfies StoreOptions<number>;

  test.each(['aside', 'through', 'behind'] as const)('reads its writes (%s)', async (write) => {
    const source = new Map<string, number>();
    const store = cache.store({ ...sourceOf(source), write });
    const elsewhere = other.store({ ...sourceOf(source), write });
    const key = `one:${write}`;
    expect(await store.get(key)).toBeUndefined();
    for (const value of [1, 2]) {
      await store.set(key, value);
      expect(await store.get(key)).toBe(value);
      expect(await elsewhere.get(key)).toBe(value);
    }
    await store.flush();
    expect(source.get(key)).toBe(2);
    await store.delete(key);
    await store.flush();
    expect([await store.get(key), await elsewhere.get(key), source.size]).toEqual([
      undefined,
      undefined,
      0,
    ]);
  });

  test.each(['aside', 'through', 'behind'] as const)(
    'prefixes its keys with its name, in write-%s mode',
    async (write) => {
      const own = `users-${write}`;
      const source = new Map([['1', 1]]);
      const seen: string[] = [];
      const users = cache.store({
        ...sourceOf(source),
        load: (key, context) => {
          seen.push(key, context.key);
          return source.get(key);
        },
        name: own,
        write,
      });
      const articles = cache
        .namespace(own)
        .store({ ...sourceOf(new Map([['1', 2]])), name: 'new' });
      const others = cache.namespace(`${own}-2`).store(sourceOf(new Map([['1', 3]])));
      const values = [await users.get('1'), await articles.get('1'), await others.get('1')];
      expect(values).toEqual([1, 2, 3]);
      expect(seen).toEqual(['1', '1']);
      expect(String(await cache.get(`${own}:new:1`))).toBe('2');
      await users.set('1', 4);
      await users.flush();
      expect([await users.get('1'), source.get('1')]).toEqual([4, 4]);
      await users.delete('1');
      await users.flush();
      expect([await users.get('1'), await articles.get('1')]).toEqual([undefined, 2]);
      expect(await cache.getMany(['1', `${own}:1`])).toEqual([undefined, undefined]);
    },
  );

  test('getMany combines queued writes, cache hits, and one load for the rest', async () => {
    const source = new Map([1, 2, 3].map((id) => [`m${id}`, id] as const));
    const loadMany = vi.fn<(keys: readonly string[]) => Map<string, number>>(
      (keys) => new Map([...source].filter(([key]) => keys.includes(key))),
    );
    const behind = { every: '1m' };
    const options = {
      ...sourceOf(source),
      loadMany,
      name: 'many',
      write: 'behind',
      behind,
    } as const;
    const store = cache.store(options);
    await store.set('m1', 10);
    await store.delete('m2');
    expect(await store.getMany(['m0', 'm1', 'm2', 'm3'])).toEqual([undefined, 10, undefined, 3]);
    expect(loadMany.mock.calls.map(([keys]) => keys)).toEqual([['m0', 'm3']]);
    expect(await cache.store(sourceOf(source)).getMany(['m3', 'm0'])).toEqual([3, undefined]);
    await store.flush();
  });

  // Without fill leases, a load that began before a write cannot be detected.
  test.runIf(name === 'cachectl').each(['aside', 'through'] as const)(
    'leaves no stale value after concurrent writes in write-%s mode',
    async (write) => {
      const source = new Map<string, number>();
      const pauseMs = (): number => Math.floor(Math.random() * 4);
      const stores: Array<CacheStore<number>> = [cache, other].map((client) =>
        client.store({ ...sourceOf(source, pauseMs), write }),
      );
      for (let round = 0; round < 40; round++) {
        const key = `race:${write}:${round}`;
        await Promise.all([
          ...stores.map((store, index) => store.set(key, index)),
          ...stores.map((store) => store.get(key)),
        ]);
        const found = await Promise.all(stores.map((store) => store.get(key)));
        expect(found).toEqual([source.get(key), source.get(key)]);
      }
    },
  );

  test('reports a failed write, and keeps the previous value if the save failed', async () => {
    const source = new Map([['k', 1]]);
    const options = sourceOf(source);
    for (const write of ['aside', 'through'] as const) {
      const save = (): Promise<void> => Promise.reject(new Error('the disk is full'));
      const store = cache.store({ ...options, save, write });
      await expect(store.set('k', 2)).rejects.toThrow('the disk is full');
      expect(await store.get('k')).toBe(1);
    }
    await using gone = await start();
    const own = await connect({ seeds: [`127.0.0.1:${gone.port}`], timeout: '10s' });
    await gone[Symbol.asyncDispose]();
    await expect(own.store(options).set('k', 3)).rejects.toMatchObject({
      code: 'ERR_CACHECTL_CONNECT',
      details: { isSaved: true },
    });
    expect([source.get('k'), await own.store(options).get('k')]).toEqual([3, 3]);
    await own.close();
  });

  test('coalesces write-behind writes, retries them, and flushes on close', async () => {
    const own = await connect({ seeds, ...CALM });
    const batches: Array<ReadonlyArray<Write<number>>> = [];
    let failures = 2;
    const save = (writes: ReadonlyArray<Write<number>>): void => {
      if (failures-- > 0) throw new Error('not now');
      batches.push(writes);
    };
    const store = own.store<number>({
      load: () => undefined,
      save,
      write: 'behind',
      behind: { every: 5, queueMax: 20 },
    });
    await Promise.all(
      Array.from({ length: 100 }, (_one, value) => store.set(`b${value % 20}`, value)),
    );
    await expect(store.set('more', 1)).rejects.toMatchObject({ code: 'ERR_CACHECTL_OVERLOADED' });
    await own.close();
    expect(new Map(batches.flat()).get('b7')).toBe(87);
    expect(batches.flat().length).toBe(20);
    await expect(store.set('b1', 1)).rejects.toMatchObject({ code: 'ERR_CACHECTL_CLOSED' });
  });

  test('reports writes that it gave up on, and stops serving them', async () => {
    const onGivenUp = vi.fn<(writes: ReadonlyArray<Write<number>>, error: unknown) => void>();
    const refusal = new Error('never');
    const store = cache.store<number>({
      load: () => 1,
      save: () => Promise.reject(refusal),
      write: 'behind',
      behind: { every: 1, attemptsMax: 2, onGivenUp },
    });
    await store.set('lost', 2);
    await store.flush();
    expect(onGivenUp).toHaveBeenCalledExactlyOnceWith([['lost', 2]], refusal);
    await expect.poll(() => store.get('lost')).toBe(1);
  });
});
