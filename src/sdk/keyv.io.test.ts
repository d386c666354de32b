/** Keyv 5 and 6, and cache-manager with its bundled Keyv, against a real node. */
import { createCache } from 'cache-manager';
import { Keyv } from 'keyv';
import { Keyv as Keyv5 } from 'keyv-5';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startNode, type StartedNode } from '../../test/harness/cachectl.ts';
import { freePort } from '../../test/harness/redis-server.ts';
import { connect, type CacheClient } from './connect.ts';
import { KeyvStorage } from './keyv.ts';

let node: StartedNode;
let cache: CacheClient;
let seeds: string[];
beforeAll(async () => {
  node = await startNode();
  seeds = [node.address];
  cache = await connect({ seeds, timeout: '10s' });
});
afterAll(async () => {
  await cache.close();
  await node[Symbol.asyncDispose]();
});

/** The API common to both versions. */
interface AnyKeyv {
  get(key: string): Promise<unknown>;
  getMany(keys: string[]): Promise<unknown>;
  has(key: string): Promise<boolean>;
  hasMany(keys: string[]): Promise<boolean[]>;
  set(key: string, value: unknown, ttl?: number): Promise<boolean>;
  setMany(entries: Array<{ key: string; value: unknown; ttl?: number }>): Promise<unknown>;
  delete(key: string): Promise<boolean>;
  deleteMany(keys: string[]): Promise<unknown>;
  clear(): Promise<void>;
  disconnect(): Promise<void>;
  on(event: string, listener: (error: unknown) => void): unknown;
}

type Create = (given: { store: KeyvStorage; namespace?: string }) => AnyKeyv;

const versions: ReadonlyArray<readonly [version: string, create: Create]> = [
  ['5', (given) => new Keyv5({ ...given, useKeyPrefix: false })],
  ['6', (given) => new Keyv(given)],
];

describe.each(versions)('Keyv %s', (version, create) => {
  const make = (name: string) =>
    create({ store: new KeyvStorage(cache), namespace: `${name}-${version}` });

  test('values round-trip, individually and in batches', async () => {
    const keyv = make('values');
    const values = [{ name: 'Ada' }, 0, false, null, '"ü"', Buffer.from([0, 255])];
    for (const value of values) {
      expect(await keyv.set('one', value)).toBe(true);
      expect(await keyv.get('one')).toEqual(value);
    }
    const entries = Array.from({ length: 250 }, (_, at) => ({ key: `${at}`, value: at }));
    expect(await keyv.setMany(entries)).toEqual(entries.map(() => true));
    expect(await keyv.getMany(['0', 'none', '249'])).toEqual([0, undefined, 249]);
    expect([await keyv.has('0'), await keyv.has('none')]).toEqual([true, false]);
    expect(await keyv.hasMany(['0', 'none'])).toEqual([true, false]);
    expect([await keyv.delete('0'), await keyv.delete('0')]).toEqual([true, false]);
    const deleted = await keyv.deleteMany(['1', 'none', '2']);
    expect(deleted).toEqual(version === '5' ? true : [true, false, true]);
    expect(await keyv.deleteMany(['none'])).toEqual(version === '5' ? false : [false]);
    expect(await keyv.getMany(['0', '1', '2', '3'])).toEqual([undefined, undefined, undefined, 3]);
  });

  test('TTLs are set on the node', async () => {
    const keyv = make('ttl');
    await keyv.set('minute', 1, 60_000);
    await keyv.set('zero', 1, 0);
    await keyv.setMany([
      { key: 'hour', value: 1, ttl: 3_600_000 },
      { key: 'longest', value: 1, ttl: Number.MAX_SAFE_INTEGER },
      { key: 'endless', value: 1 },
    ]);
    const stored = cache.namespace(`ttl-${version}`);
    const minute = (await stored.ttl('minute')) ?? 0;
    expect(minute).toBeGreaterThan(30_000);
    expect(minute).toBeLessThanOrEqual(60_000);
    expect(await stored.ttl('hour')).toBeGreaterThan(3_000_000);
    expect([await stored.ttl('zero'), await stored.ttl('endless')]).toEqual([Infinity, Infinity]);
    expect(await keyv.get('longest')).toBe(1);
  });

  test('namespaces are isolated, whatever their names', async () => {
    const [outer, inner, escaped] = [make('a'), make(`a-${version}:b`), make(`a-${version}%3Ab`)];
    await outer.set(`b-${version}:key`, 'outer');
    await inner.set('key', 'inner');
    await escaped.set('key', 'escaped');
    expect(await outer.get(`b-${version}:key`)).toBe('outer');
    await outer.clear();
    expect(await outer.get(`b-${version}:key`)).toBeUndefined();
    expect([await inner.get('key'), await escaped.get('key')]).toEqual(['inner', 'escaped']);
  });

  test('a second Keyv on the same store is rejected, as it would share the namespace', async () => {
    const store = new KeyvStorage(cache);
    create({ store, namespace: 'first' });
    expect(() => create({ store, namespace: 'second' })).toThrow('belongs to another Keyv');
  });

  test('when the cache is unreachable, reads miss and writes emit an error', async () => {
    const unused = `127.0.0.1:${await freePort()}`;
    const away = await connect({ seeds: [unused], optional: true, connectTimeout: '50ms' });
    const keyv = create({ store: new KeyvStorage(away) });
    const errors: unknown[] = [];
    keyv.on('error', (error) => errors.push(error));
    expect([await keyv.get('key'), await keyv.has('key')]).toEqual([undefined, false]);
    expect(errors).toEqual([]);
    expect(await keyv.set('key', 1)).toBe(false);
    expect(errors).toEqual([expect.objectContaining({ code: 'ERR_CACHECTL_CONNECT' })]);
    // With no error listener, the loaded value is still returned.
    const unheard = create({ store: new KeyvStorage(away) });
    expect([await unheard.set('key', 1), await unheard.delete('key')]).toEqual([false, false]);
    const manager = createCache({ stores: [unheard as never] });
    expect(await manager.wrap('key', async () => 'loaded')).toBe('loaded');
    await keyv.disconnect();
    await away.closed;
  });
});

test('cache-manager loads once, and caches the result in this store', async () => {
  const own = await connect({ seeds, timeout: '10s' });
  const stores = [new Keyv5({ store: new KeyvStorage(own), namespace: 'manager' })];
  const manager = createCache({ stores, ttl: 60_000 });
  let loads = 0;
  const load = async () => ({ loads: ++loads });
  await manager.wrap('user', load);
  expect(await manager.wrap('user', load)).toEqual({ loads: 1 });
  await manager.mset([
    { key: 'a', value: 1 },
    { key: 'b', value: 2 },
  ]);
  expect(await manager.mget(['a', 'b', 'c'])).toEqual([1, 2, undefined]);
  await manager.mdel(['a']);
  expect(await manager.get('a')).toBeUndefined();
  expect(await cache.namespace('manager').ttl('manager:b')).toBeLessThanOrEqual(60_000);
  await manager.set('ended', 1, -1);
  expect(await manager.get('ended')).toBeUndefined();
  await manager.clear();
  expect(await manager.get('user')).toBeUndefined();
  await manager.disconnect();
  await own.closed;
});

test('an invalid client or a non-text value is rejected with an explanation', async () => {
  // @ts-expect-error -- as JavaScript may call it
  expect(() => new KeyvStorage(connect({ seeds }))).toThrow('is a promise');
  const keyv = new Keyv({ store: new KeyvStorage(cache), serialization: false });
  const errors: unknown[] = [];
  keyv.on('error', (error) => errors.push(error));
  expect(await keyv.set('key', { name: 'Ada' })).toBe(false);
  expect(String(errors[0])).toContain('which is not text');
});
