/** Read-through against a node, and against Redis, which has no fill leases. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { getEventListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, expectTypeOf, test, vi } from 'vitest';
import { connect } from '../connect.ts';
import { type CacheClient, codecs } from '../index.ts';
import { CALM, SERVERS, type Server } from '../../../test/harness/sdk-servers.ts';

describe.each(SERVERS)('reads through %s', (name, start) => {
  let server: Server;
  let cache: CacheClient;
  let other: CacheClient;
  beforeAll(async () => {
    server = await start();
    const seeds = [`127.0.0.1:${server.port}`];
    cache = await connect({ seeds, ...CALM });
    other = await connect({ seeds, ...CALM });
  });
  afterAll(async () => {
    await Promise.all([cache.close(), other.close()]);
    await server[Symbol.asyncDispose]();
  });

  test('load once for all callers, and give each its own copy', async () => {
    const load = vi.fn<() => Promise<{ at: Date; list: number[] }>>(async () => {
      await sleep(20);
      return { at: new Date(0), list: [1] };
    });
    const key = 'once';
    const found = await Promise.all(
      Array.from({ length: 100 }, () => cache.getOrSet({ key, load })),
    );
    expect(load).toHaveBeenCalledTimes(1);
    found[0].list.push(2);
    expect(found[1]).toEqual({ at: '1970-01-01T00:00:00.000Z', list: [1] });
    expect(await other.getOrSet({ key, load })).toEqual(found[1]);
    expect(load).toHaveBeenCalledTimes(1);
    expect(String(await cache.get(key))).toBe(JSON.stringify(found[1]));
    expectTypeOf(found[0]).toEqualTypeOf<{ at: string; list: number[] }>();
  });

  test('report where a value came from, and how long it stays fresh', async () => {
    const space = cache.namespace('facts');
    const options = { key: 'k', load: () => 'one', ttl: '1m', jitter: 0, grace: '1h' } as const;
    const loaded = { value: 'one', from: 'source', isStale: false, freshMs: 60_000 };
    expect(await space.read(options)).toEqual(loaded);
    const load = ({ key }: { key: string }): string => `of ${key}`;
    expect(await space.getOrSet({ key: 'own', load })).toBe('of own');
    await cache.get('facts:k');
    const { freshMs, ...found } = await other.read({ ...options, key: 'facts:k' });
    expect(found).toEqual({ value: 'one', from: 'cache', isStale: false });
    expect(freshMs).toSatisfy((ms: number) => ms > 30_000 && ms <= 60_000);
    await cache.put({ key: 'facts:old', value: 'old', ttl: 1, grace: '1h' });
    await sleep(5);
    const own = await connect({ seeds: [`127.0.0.1:${server.port}`], ...CALM });
    const old = await own.read({ ...options, key: 'facts:old' });
    await own.close();
    expect(old).toEqual({ value: 'old', from: 'cache', isStale: true, freshMs: 0 });
    const nothing = { value: undefined, from: 'source', isStale: false, freshMs: undefined };
    expect(await cache.read({ key: 'facts:none', load: () => undefined })).toEqual(nothing);
  });

  test("of many keys load all misses in one call, with the caller's unprefixed keys", async () => {
    const names = new Map([1, 2, 3, 4].map((id) => [`many:${id}`, { id }] as const));
    const asked: Array<readonly string[]> = [];
    const load = async (keys: readonly string[]) => {
      asked.push(keys);
      await sleep(5);
      return new Map([...names].filter(([key]) => keys.includes(key)));
    };
    await cache.put({ key: 'many:1', value: { id: 'known' } });
    const keys = ['many:1', 'many:2', 'many:none', 'many:3', 'many:2'];
    const found = await cache.getOrSetMany({ keys, load });
    expect(found).toEqual([{ id: 'known' }, { id: 2 }, undefined, { id: 3 }, { id: 2 }]);
    expect(asked).toEqual([['many:2', 'many:none', 'many:3']]);
    // Until the value is stored, readers share the load's result.
    await cache.get('many:3');
    expect(await other.getOrSetMany({ keys: ['many:3'], load })).toEqual([{ id: 3 }]);
    expect(asked).toHaveLength(1);

    const tagged = { keys: ['many:1', 'many:2', 'many:3'], load, tags: ['many'] };
    await cache.getOrSetMany(tagged);
    await cache.get('many:3');
    asked.length = 0;
    await cache.invalidateTags(['many']);
    await cache.getOrSetMany(tagged);
    expect(asked).toEqual([tagged.keys]);

    const shop = cache.namespace('shop', { ttl: '1m' });
    expect(await shop.getOrSetMany({ keys: ['many:4', 'many:1'], load })).toEqual([
      { id: 4 },
      { id: 1 },
    ]);
    expect(asked[1]).toEqual(['many:4', 'many:1']);
    await cache.get('shop:many:4');
    expect((await shop.lookup('many:4')).state).toBe('hit');
    expect(await shop.deleteMany(['many:4', 'many:1', 'many:2'])).toBe(2);

    const broken = (): never => {
      throw new Error('the source is broken');
    };
    const failing = other.getOrSetMany({ keys: ['many:5', 'many:6'], load: broken });
    await expect(failing).rejects.toThrow('the source is broken');
    expect(await cache.getOrSetMany({ keys: [], load: broken })).toEqual([]);
  });

  test('of a namespace are cleared together, without affecting other keys', async () => {
    const space = cache.namespace('clear[*]?');
    const entries = Array.from({ length: 3_000 }, (_, at) => [`k${at}`, 'v'] as const);
    await space.setMany(entries);
    await space.set(Uint8Array.of(0xff, 0x00), 'bytes');
    await space.namespace('within').getOrSet({ key: 'k', load: () => 1 });
    await cache.get('clear[*]?:within:k');
    await cache.setMany([
      ['clear*', 'other'],
      ['clear[*]:k1', 'other'],
      ['clear[*]?', 'other'],
    ]);
    expect(await space.clear()).toBe(3_002);
    expect(await space.clear()).toBe(0);
    expect(await space.get('k7')).toBeUndefined();
    expect(await cache.deleteMany(['clear*', 'clear[*]:k1', 'clear[*]?'])).toBe(3);
  });

  test('reload on refresh, and later readers see the new value', async () => {
    let loads = 0;
    const read = (by: CacheClient, refresh: boolean): Promise<number> =>
      by.getOrSet({ key: 'refreshed', load: () => ++loads, grace: '1h', refresh });
    expect([await read(cache, false), await read(cache, true)]).toEqual([1, 2]);
    // Until the value is stored, readers share the load's result.
    await cache.get('refreshed');
    expect([await read(other, false), await read(cache, false)]).toEqual([2, 2]);
  });

  test('find a value that was stored by put, and honor its tags', async () => {
    const read = (): Promise<string> =>
      other.getOrSet({ key: 'by-hand', tags: ['hand'], load: () => 'loaded' });
    await cache.put({ key: 'by-hand', value: 'put', tags: ['hand'], ttl: '1m' });
    expect(await read()).toBe('put');
    await cache.invalidateTags(['hand']);
    expect(await read()).toBe('loaded');
  });

  test('store values for the TTL minus jitter, plus the grace period', async () => {
    const ttls: number[] = [];
    for (let at = 0; at < 30; at++) {
      const key = `ttl:${at}`;
      await cache.getOrSet({ key, load: () => 1, ttl: '100s', jitter: 0.5, grace: '1000s' });
      ttls.push((await cache.ttl(key)) ?? 0);
    }
    expect(Math.max(...ttls)).toBeLessThanOrEqual(1_100_000);
    expect(Math.min(...ttls)).toBeGreaterThan(1_040_000);
    expect(new Set(ttls.map((ttl) => Math.round(ttl / 1000))).size).toBeGreaterThan(10);
  });

  test('serve the stale value during its grace period, even if the refresh fails', async () => {
    const options = { key: 'grace', ttl: 20, jitter: 0, grace: '1h', refreshAhead: 0 };
    let value = 'old';
    const load = vi.fn<() => string>(() => {
      if (value === 'broken') throw new Error('the source is broken');
      return value;
    });
    await cache.getOrSet({ ...options, load });
    // Until the value is stored, readers share the load's result.
    await cache.get('grace');
    await sleep(40);
    value = 'broken';
    expect(await cache.getOrSet({ ...options, load })).toBe('old');
    value = 'new';
    await cache.delete('grace');
    expect(await cache.getOrSet({ ...options, load })).toBe('new');
    await cache.get('grace');
    await sleep(40);
    value = 'newer';
    expect(await cache.getOrSet({ ...options, load, softTimeout: '10s' })).toBe('newer');
    expect(cache.stats()).toMatchObject({ staleReads: 1, loadFailures: 1 });
  });

  test("see other clients' writes, even during a refresh of the key", async () => {
    const options = { key: 'replaced', ttl: 20, jitter: 0, grace: '1h', refreshAhead: 0 };
    await cache.getOrSet({ ...options, load: () => 'old' });
    await cache.get('replaced');
    await sleep(40);
    let finish = (_value: string): void => {};
    const load = vi.fn<() => Promise<string>>(() => new Promise((resolve) => (finish = resolve)));
    expect(await cache.getOrSet({ ...options, load })).toBe('old');
    expect(await cache.getOrSet({ ...options, load })).toBe('old');
    expect(load).toHaveBeenCalledTimes(1);
    await other.set('replaced', '"new"');
    expect(await cache.getOrSet({ ...options, load })).toBe('new');
    finish('late');
  });

  test('propagate loader errors, and return undefined for an absent value', async () => {
    const broken = new Error('the source is broken');
    const fail = cache.getOrSet({ key: 'fails', load: () => Promise.reject(broken) });
    await expect(fail).rejects.toBe(broken);
    const load = vi.fn<() => undefined>();
    const absent = { key: 'absent', load, negativeTtl: '1h' };
    expect(await cache.getOrSet(absent)).toBeUndefined();
    expect(await other.getOrSet(absent)).toBeUndefined();
    expect(load).toHaveBeenCalledTimes(name === 'cachectl' ? 1 : 2);
    expect(await cache.get('absent')).toBeUndefined();
    expect(await cache.getOrSet({ key: 'null', load: () => null })).toBeNull();
    expect(await other.getOrSet({ key: 'null', load: () => 5 })).toBeNull();
  });

  test('time out and abort a hung load, and discard its late result', async () => {
    const late = Promise.withResolvers<string>();
    const aborted = Promise.withResolvers<unknown>();
    const hanging = cache.getOrSet({
      key: 'hangs',
      loadTimeout: 30,
      load: ({ signal }) => {
        signal.addEventListener('abort', () => aborted.resolve(signal.reason));
        return late.promise;
      },
    });
    await expect(hanging).rejects.toMatchObject({ code: 'ERR_CACHECTL_TIMEOUT' });
    expect(await aborted.promise).toMatchObject({ code: 'ERR_CACHECTL_TIMEOUT' });
    late.resolve('late');
    expect(await other.getOrSet({ key: 'hangs', load: () => 'again' })).toBe('again');
  });

  test("abort one caller's wait without affecting the others", async () => {
    const source = Promise.withResolvers<string>();
    const options = { key: 'aborted', load: () => source.promise };
    const controller = new AbortController();
    const gone = cache.getOrSet({ ...options, signal: controller.signal });
    const stays = cache.getOrSet(options);
    controller.abort(new Error('the visitor has left'));
    await expect(gone).rejects.toThrow('the visitor has left');
    source.resolve('there');
    expect(await stays).toBe('there');
    const { loads } = cache.stats();
    const signal = AbortSignal.abort(new Error('early'));
    await expect(cache.getOrSet({ ...options, key: 'early', signal })).rejects.toThrow('early');
    await cache.get('early');
    expect(cache.stats().loads).toBe(loads);
  });

  test('add one listener to a shared signal, and remove it afterwards', async () => {
    const controller = new AbortController();
    const { signal } = controller;
    const never = new Promise<number>(() => {});
    const calls = Array.from({ length: 20 }, (_, at) => [
      cache.getOrSet({ key: `signal:${at}`, load: () => at, signal }),
      cache.get(`signal:${at}`, { signal }),
    ]).flat();
    expect(getEventListeners(signal, 'abort')).toHaveLength(1);
    await Promise.all(calls);
    expect(getEventListeners(signal, 'abort')).toEqual([]);
    const waits = ['x', 'y'].map((key) =>
      cache.getOrSet({ key: `signal:${key}`, load: () => never, signal, loadTimeout: 50 }),
    );
    controller.abort(new Error('the visitor has left'));
    const outcomes = await Promise.allSettled(waits);
    expect(outcomes.map(({ status }) => status)).toEqual(['rejected', 'rejected']);
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  test('reload and report a value that fails decoding or schema validation', async () => {
    const seen: unknown[] = [];
    const listen = (message: unknown): void => void seen.push(message);
    subscribe('cachectl:trouble', listen);
    await cache.set('torn', '{"name": "A');
    await cache.set('old-form', '"text"');
    const schema = {
      '~standard': {
        version: 1,
        vendor: 'own',
        validate: (value: unknown) =>
          typeof value === 'number' ? { value } : { issues: [{ message: 'no number' }] },
      },
    } as const;
    const before = cache.stats().valuesUnusable;
    expect(await cache.getOrSet({ key: 'torn', load: () => 7 })).toBe(7);
    expect(await cache.getOrSet({ key: 'old-form', load: () => 8, schema })).toBe(8);
    expect(cache.stats().valuesUnusable - before).toBe(2);
    expect(String(await cache.get('old-form'))).toBe('8');
    unsubscribe('cachectl:trouble', listen);
    expect(seen).toMatchObject([
      { key: 'torn', during: 'decode' },
      { key: 'old-form', during: 'decode' },
    ]);
  });

  test('preserve the types that the codec supports, and compress long values', async () => {
    const value = { at: new Date(5), names: new Map([['a', 1n]]) };
    const read = (): Promise<typeof value> =>
      cache.getOrSet({ key: 'v8', load: () => value, codec: codecs.v8() });
    expect(await read()).toEqual(value);
    expect(await read()).toEqual(value);
    const text = 'long '.repeat(1_000);
    const long = { key: 'long', load: () => text, codec: codecs.text(), compressAbove: 1_000 };
    await cache.getOrSet(long);
    expect(await other.getOrSet(long)).toBe(text);
    expect((await cache.get('long'))?.length).toBeLessThan(100);
    // A value that the codec cannot encode is returned to the caller, but not cached.
    expect(await cache.getOrSet({ key: 'big', load: () => 5n })).toBe(5n);
    expect(await cache.get('big')).toBeUndefined();
  });

  test('are invalidated by any of their tags, even for readers that pass no tags', async () => {
    let value = 0;
    const load = (): number => ++value;
    const tagged = { key: 'tagged', load, tags: ['user:7', 'shop'] };
    expect(await cache.getOrSet(tagged)).toBe(1);
    expect(await other.getOrSet(tagged)).toBe(1);
    await other.invalidateTags(['shop']);
    expect(await cache.getOrSet({ key: 'tagged', load })).toBe(2);
    expect(await cache.getOrSet(tagged)).toBe(3);
    expect(await other.getOrSet(tagged)).toBe(3);
  });

  test('reload a negative entry once its tag is invalidated', async () => {
    const rows = new Map<string, string>();
    const read = { key: 'article', load: () => rows.get('article'), negativeTtl: '1h' };
    const tagged = { ...read, tags: ['articles'] };
    const loads = cache.stats().loads;
    expect([await cache.getOrSet(tagged), await cache.getOrSet(tagged)]).toEqual([
      undefined,
      undefined,
    ]);
    if (name === 'cachectl') {
      expect(cache.stats().loads).toBe(loads + 1);
      expect(await other.lookup('article')).toEqual({ state: 'negative', value: undefined });
    }
    rows.set('article', 'new');
    await other.invalidateTags(['articles']);
    expect(await other.lookup('article')).toEqual({ state: 'miss', value: undefined });
    expect(await other.getOrSet(read)).toBe('new');
    expect(await cache.getOrSet(tagged)).toBe('new');
    await other.invalidateTags(['articles']);
    expect(await other.lookup('article')).toEqual({ state: 'miss', value: undefined });
  });

  test('expire tag versions somewhat later than the values that use them', async () => {
    const tag = 'ends';
    const read = (key: string, ttl: string, own = cache): Promise<number> =>
      own.getOrSet({ key, load: () => 1, tags: [tag], ttl, loadTimeout: '1s' });
    const version = `cachectl:tag:${tag}`;
    await read('ends:1', '1m');
    expect(await cache.ttl(version)).toBeGreaterThan(115_000);
    expect(await cache.ttl(version)).toBeLessThanOrEqual(121_000);
    await read('ends:2', '10m', other);
    await expect.poll(() => cache.ttl(version)).toBeGreaterThan(1_100_000);
    // Without a TTL, as an older release stored it.
    await cache.set('cachectl:tag:endless', 'v1');
    await other.getOrSet({ key: 'ends:3', load: () => 1, tags: ['endless'], ttl: '1m' });
    await expect.poll(() => cache.ttl('cachectl:tag:endless')).toBeLessThan(140_000);
  });

  test('reload a value whose tag version expired and was then invalidated', async () => {
    let loads = 0;
    const tagged = { key: 'outlives', load: () => ++loads, tags: ['short'] };
    await using near = await connect({
      seeds: [`127.0.0.1:${server.port}`],
      ...CALM,
      near: { maxBytes: '1mb' },
    });
    expect([await cache.getOrSet(tagged), await near.getOrSet(tagged)]).toEqual([1, 1]);
    await sleep(20);
    await other.set('cachectl:tag:short', String(await other.get('cachectl:tag:short')), {
      ttl: 1,
    });
    await sleep(20);
    await other.invalidateTags(['short']);
    expect(await near.getOrSet(tagged)).toBe(2);
    expect(await cache.getOrSet(tagged)).toBe(2);
  });

  test('support more tags than the in-flight limit, and are invalidated by them', async () => {
    await using own = await connect({
      seeds: [`127.0.0.1:${server.port}`],
      ...CALM,
      callsPerNodeMax: 20,
    });
    const load = vi.fn<() => string>(() => 'x');
    const tags = Array.from({ length: 200 }, (_, at) => `many:${at}`);
    const read = (): Promise<string> => own.getOrSet({ key: 'many-tags', load, tags });
    await read();
    await read();
    expect(load).toHaveBeenCalledTimes(1);
    await own.invalidateTags(tags);
    await read();
    expect(load).toHaveBeenCalledTimes(2);
  });

  test('do not join a local load that began before a tag was invalidated', async () => {
    const old = Promise.withResolvers<string>();
    const options = { key: 'joins', tags: ['joined'] };
    const loads = cache.stats().loads;
    const before = cache.getOrSet({ ...options, load: () => old.promise, loadTimeout: '1s' });
    await expect.poll(() => cache.stats().loads).toBeGreaterThan(loads);
    await cache.invalidateTags(['joined']);
    const after = cache.getOrSet({ ...options, load: () => 'new', loadTimeout: '1s' });
    old.resolve('old');
    expect([await before, await after]).toEqual(['old', 'new']);
  });

  test('stop serving a stale value once the source reports it absent', async () => {
    const options = { key: 'gone', ttl: 20, jitter: 0, grace: '1h', refreshAhead: 0 } as const;
    await cache.getOrSet({ ...options, load: () => 'row' });
    await cache.get('gone');
    await sleep(40);
    await cache.getOrSet({ ...options, load: () => undefined });
    await expect.poll(() => other.get('gone')).toBeUndefined();
  });

  test('queue at the in-flight limit instead of falling back to the source', async () => {
    const keys = Array.from({ length: 300 }, (_, at) => `place:${at}`);
    await cache.setMany(keys.map((key) => [key, '1']));
    await using own = await connect({
      seeds: [`127.0.0.1:${server.port}`],
      ...CALM,
      callsPerNodeMax: 20,
    });
    const load = vi.fn<() => number>(() => 2);
    const found = await Promise.all(keys.map((key) => own.getOrSet({ key, load })));
    expect([new Set(found), load.mock.calls.length]).toEqual([new Set([1]), 0]);
  });

  test("see their own client's deletes, even while an older load is in flight", async () => {
    const old = Promise.withResolvers<string>();
    const { loads } = cache.stats();
    const before = cache.getOrSet({ key: 'own', load: () => old.promise });
    await expect.poll(() => cache.stats().loads).toBeGreaterThan(loads);
    await cache.delete('own');
    const after = cache.getOrSet({ key: 'own', load: () => 'new' });
    expect(await after).toBe('new');
    old.resolve('old');
    expect(await before).toBe('old');
    if (name === 'cachectl')
      expect(await other.getOrSet({ key: 'own', load: () => 'x' })).toBe('new');
  });

  test('work through wrap() and in namespaces', async () => {
    const load = vi.fn<(id: number, part: string) => Promise<string>>(
      async (id, part) => `${id} ${part}`,
    );
    const wrapped = cache.wrap(load, { key: 'user', ttl: '1m' });
    expect([await wrapped(7, 'a'), await wrapped(7, 'a'), await wrapped(7, 'b')]).toEqual([
      '7 a',
      '7 a',
      '7 b',
    ]);
    expect(load).toHaveBeenCalledTimes(2);
    const shop = cache.namespace('shop', { ttl: '1m', jitter: 0 }).namespace('eu');
    await shop.getOrSet({ key: 'k', load: () => 1 });
    expect(await shop.ttl('k')).toBeLessThanOrEqual(60_000);
    expect(String(await cache.get('shop:eu:k'))).toBe('1');
    await shop.setMany([
      ['a', '1'],
      [Buffer.from('b'), '2'],
    ]);
    expect((await shop.getMany(['a', 'b'])).map(String)).toEqual(['1', '2']);
    expect(await shop.lookup('k')).toMatchObject({ state: 'hit' });
    expect(await shop.lookup('k', { grace: '1h' })).toMatchObject({ state: 'stale' });
    expect(await shop.lookup('none')).toEqual({ state: 'miss', value: undefined });
    expect(await cache.namespace('n').wrap(load, { key: (id) => `${id}` })(1, 'x')).toBe('1 x');
    expect(String(await cache.get('n:1'))).toBe('"1 x"');
  });

  const one = (): number => 1;
  test.each([
    [{}, 'load is undefined'],
    [{ load: 5 }, 'load is 5'],
    [{ load: one }, 'key is undefined'],
    [{ key: 'k', load: one, ttl: 'soon' }, "ttl is 'soon'"],
    [{ key: 'k', load: one, jitter: 2 }, 'jitter is 2'],
    [{ key: 'k', load: one, tll: 5 }, "getOrSet has no option 'tll'"],
  ])('reject %j', async (options, description) => {
    await expect(cache.getOrSet(options as never)).rejects.toMatchObject({
      code: 'ERR_CACHECTL_VALUE',
      message: expect.stringContaining(description),
    });
  });

  test('fall back to the source when the cache is down', async () => {
    await using gone = await start();
    await using own = await connect({ seeds: [`127.0.0.1:${gone.port}`], timeout: 100 });
    await gone[Symbol.asyncDispose]();
    const load = vi.fn<() => string>(() => 'from the source');
    const found = await Promise.all([1, 2, 3].map(() => own.getOrSet({ key: 'k', load })));
    expect(found).toEqual(['from the source', 'from the source', 'from the source']);
    expect(load).toHaveBeenCalledTimes(1);
  });
});
