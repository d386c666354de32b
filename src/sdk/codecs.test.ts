/** Type-level tests of return types. */
import { expectTypeOf, test } from 'vitest';
import { type CacheCalls, type CacheClient, type CacheNamespace, codecs } from './index.ts';

interface User {
  readonly id: number;
  readonly born: Date;
}

test('an untyped codec infers its type from the loader', () => {
  const load = async (): Promise<User | undefined> => undefined;
  const read = (cache: CacheCalls) => ({
    v8: cache.getOrSet({ key: 'k', load, codec: codecs.v8() }),
    named: cache.getOrSet({ key: 'k', load, codec: codecs.v8<User>() }),
    wrapped: cache.wrap(load, { key: 'k', codec: codecs.v8() })(),
    stored: cache.store({ load, save: () => {}, codec: codecs.v8() }).get('k'),
    text: cache.getOrSet({ key: 'k', load: () => 'text', codec: codecs.text() }),
  });
  type Read = ReturnType<typeof read>;
  expectTypeOf<CacheClient | CacheNamespace>().toExtend<CacheCalls>();
  expectTypeOf<Read['v8']>().toEqualTypeOf<Promise<User | undefined>>();
  expectTypeOf<Read['named']>().toEqualTypeOf<Promise<User | undefined>>();
  expectTypeOf<Read['wrapped']>().toEqualTypeOf<Promise<User | undefined>>();
  expectTypeOf<Read['stored']>().toEqualTypeOf<Promise<User | undefined>>();
  expectTypeOf<Read['text']>().toEqualTypeOf<Promise<string>>();
});
