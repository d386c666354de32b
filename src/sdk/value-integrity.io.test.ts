/** Values round-trip and are not shared between callers, or the developer is told why not. */
import fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { MemoryCache } from '../memory/index.ts';
import { type CacheClient, type Codec, codecs } from './index.ts';

async function connect(): Promise<CacheClient> {
  const cache = await new MemoryCache().connect({ timeout: '10s' });
  onTestFinished(() => cache.close());
  return cache;
}

const views: Codec<Uint8Array> = { encode: (value) => value, decode: (bytes) => bytes };
const CODECS = [
  ['bytes', codecs.bytes()],
  ['v8', codecs.v8<Uint8Array>()],
  ['a custom codec that copies nothing', views],
] as const;

test.each(CODECS)("with %s, a caller's mutation does not affect others", async (_, codec) => {
  const cache = await connect();
  for (const loaded of [Buffer.from('value'), new TextEncoder().encode('value')]) {
    const key = loaded.constructor.name;
    const store = cache.store<Uint8Array>({
      codec,
      write: 'behind',
      load: () => loaded,
      save() {},
    });
    const changeAll = async (read: () => Promise<Uint8Array | undefined>): Promise<void> => {
      const readAndChange = async (): Promise<string> => {
        const value = (await read()) ?? new Uint8Array();
        const text = Buffer.from(value).toString();
        value.fill(0);
        loaded.fill(0);
        return text;
      };
      expect(await Promise.all([1, 2, 3].map(readAndChange))).toEqual(['value', 'value', 'value']);
    };
    // From the source, from the cache, and from the queue of writes.
    await changeAll(() => store.get(key));
    await changeAll(() => store.get(key));
    await store.set(key, Buffer.from('value'));
    await changeAll(() => store.get(key));
  }
});

test('any text round-trips', async () => {
  const cache = await connect();
  const starts = fc.constantFrom('', '\uFEFF', '\u0001', '\0');
  // The same characters as `unit: 'binary'`, whose tables take two seconds to build.
  const unit = fc
    .oneof(fc.nat(0xd7ff), fc.integer({ min: 0xe000, max: 0x10ffff }))
    .map((code) => String.fromCodePoint(code));
  const property = fc.asyncProperty(starts, fc.string({ unit }), async (start, rest) => {
    const value = start + rest;
    await cache.put({ key: 'k', value, codec: codecs.text() });
    expect(await cache.getOrSet({ key: 'k', load: () => 'miss', codec: codecs.text() })).toBe(
      value,
    );
  });
  await fc.assert(property);
});

test.each([
  ['BigInt', 1n],
  ['Map', new Map([[1, 2]])],
  ['Set', new Set([1])],
  ['Uint8Array', Uint8Array.of(1)],
])('a field of type %s is named once in a warning, with a codec for it', async (type, id) => {
  const warnings: string[] = [];
  const listen = ({ message }: Error): void => void warnings.push(message);
  process.on('warning', listen);
  onTestFinished(() => void process.off('warning', listen));
  const cache = await connect();
  const load = () => ({ empty: {}, at: new Date(0), rows: [{ id }] });
  await cache.getOrSet({ key: 'fine', load: () => ({ ...load(), rows: [] }) });
  for (const key of ['a', 'b']) await cache.getOrSet({ key, load });
  await expect.poll(() => warnings).toHaveLength(1);
  expect(warnings[0]).toMatch(
    new RegExp(`'a'.*field 'rows\\[\\].id' is of type ${type}.*codecs.v8`),
  );
});

test('a write that JSON cannot represent is refused with the name of the field', async () => {
  const writing = (await connect()).put({ key: 'k', value: { user: { id: 1n } } });
  await expect(writing).rejects.toThrow(/field 'user.id' is of type BigInt.*codecs.v8/);
});

test('an option that is undefined leaves the default of its namespace', async () => {
  const cache = await connect();
  const absent = { ttl: undefined, jitter: undefined, tags: undefined } as object;
  const outer = cache.namespace('outer', { ttl: '5s', jitter: 0, tags: ['tag'] });
  const load = (): number => 1;
  for (const keys of [outer, outer.namespace('inner', absent)]) {
    await keys.getOrSet({ ...absent, key: '0', load });
    await keys.read({ ...absent, key: '1', load });
    await keys.getOrSetMany({ ...absent, keys: ['2'], load: () => [['2', 1] as const] });
    await keys.put({ ...absent, key: '3', value: 1 });
    await keys.wrap(load, { ...absent, key: () => '4' })();
    await keys.store({ ...absent, load, save() {} }).get('5');
    const names = ['0', '1', '2', '3', '4', '5'];
    for (const key of names) expect(await keys.ttl(key)).toBeLessThanOrEqual(5000);
    await keys.invalidateTags(['tag']);
    for (const key of names) expect((await keys.lookup(key)).state).toBe('miss');
  }
});

test('keys and tags that differ only in a lone surrogate are separate', async () => {
  const near = { maxBytes: 1 << 20 };
  const client = await new MemoryCache().connect({ timeout: '10s', near });
  onTestFinished(() => client.close());
  const cache = client.namespace('n');
  const keys = ['a\uD800', 'a\uD801', 'a\uDC00\uD800', 'a\uFFFD', 'a\u{10000}'];
  const read = (key: string, value: number) =>
    cache.getOrSet({ key, tags: [key], load: () => value });
  for (const [at, key] of keys.entries()) await cache.set(`raw ${key}`, `${at}`);
  for (let round = 0; round < 3; round++) {
    for (const [at, key] of keys.entries()) {
      expect(await read(key, at + round)).toBe(at);
      expect(String(await cache.get(`raw ${key}`))).toBe(`${at}`);
    }
  }
  await cache.invalidateTags([keys[0]]);
  await cache.delete(keys[1]);
  expect(await Promise.all(keys.map((key) => read(key, -1)))).toEqual([-1, -1, 2, 3, 4]);
  expect(await cache.clear()).toBe(2 * keys.length);
  expect(() => client.namespace(keys[0])).toThrow(/lone surrogates/);
});

test('a batch loader may return numeric ids, and any other type is refused', async () => {
  const client = await connect();
  for (const cache of [client, client.namespace('n')]) {
    const load = () => [[1, 'one'] as const, [2n, 'two'] as const];
    const values = await cache.getOrSetMany({ keys: ['1', '2', '3'], load });
    expect(values).toEqual(['one', 'two', undefined]);
    const byObject = cache.getOrSetMany({ keys: ['4'], load: () => [[{ id: 4 }, 1]] as never });
    await expect(byObject).rejects.toMatchObject({ code: 'ERR_CACHECTL_VALUE' });
  }
});

test('a result is not stored under the key of arguments that have changed since', async () => {
  const orders = (await connect()).wrap(({ user }: { user: string }) => user, { key: 'orders' });
  const query = { user: 'ada' };
  const reading = orders(query);
  query.user = 'bob';
  expect(await reading).toBe('bob');
  expect(await orders({ user: 'ada' })).toBe('ada');
});

test('clear() fails in a client that has never reached the cache', async () => {
  const memory = new MemoryCache();
  memory.cutOff();
  await using cache = await memory.connect({ optional: true, connectTimeout: 50 });
  await expect(cache.namespace('n').clear()).rejects.toMatchObject({
    code: 'ERR_CACHECTL_CONNECT',
  });
});
