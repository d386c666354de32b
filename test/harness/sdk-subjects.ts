/** The SDK and its adapters behind one interface, for the model-based test. */
import fastify, { type FastifyRequest } from 'fastify';
import { Keyv } from 'keyv';
import { cachePlugin } from '../../src/sdk/fastify.ts';
import type { CacheClient } from '../../src/sdk/index.ts';
import { KeyvStorage } from '../../src/sdk/keyv.ts';
import { incrementalCacheHandler, useCacheHandler } from '../../src/sdk/next.ts';

export type Load = () => Promise<string>;

/** One process of an application. It caches `ITEMS` items, whose keys are easy to confuse. */
export interface Instance {
  /** Returns the item from the cache, or from `load`. */
  read(item: number, load: Load): Promise<string>;
  /** Rejects if it fails. `way` selects one of the subject's ways to invalidate. */
  invalidate(item: number, way: number): Promise<unknown>;
}

export interface Subject {
  readonly name: string;
  readonly start: (cache: CacheClient) => Promise<Instance> | Instance;
  /** Nothing stops a slow load from storing its result after an invalidation. */
  readonly isUnfenced?: boolean;
}

export const ITEMS = 4;
const KEYS = ['k\uD800', 'k\uD801', 'k\uFFFD', 'k'];
const tagOf = (item: number): string => `tag${item}`;

const getOrSet: Subject['start'] = (cache) => ({
  read: (item, load) => cache.getOrSet({ key: KEYS[item], tags: [tagOf(item)], load }),
  invalidate: (item, way) =>
    way % 2 === 0
      ? cache.delete(KEYS[item], { keepTrying: true })
      : cache.invalidateTags([tagOf(item)]),
});

const wrap: Subject['start'] = (cache) => {
  const args = [new URLSearchParams('a=1'), new URLSearchParams('a=2'), 0, -0];
  return {
    read: (item, load) =>
      cache.wrap((_argument: unknown) => load(), { key: 'f', tags: [tagOf(item)] })(args[item]),
    invalidate: (item) => cache.invalidateTags([tagOf(item)]),
  };
};

const store: Subject['start'] = (cache) => {
  const rows = cache.store<string>({ name: 'rows', load: () => undefined, save() {} });
  return {
    read: async (item, load) => {
      const loadMany = async () => [[item, await load()] as const];
      const [row] = await cache
        .namespace('rows')
        .getOrSetMany({ keys: [`${item}`], load: loadMany });
      return row ?? 'no row';
    },
    invalidate: (item) => rows.delete(`${item}`),
  };
};

const keyv: Subject['start'] = (cache) => {
  let errors = 0;
  const stores = ['a', 'a:b'].map((namespace) => {
    const one = new Keyv({ store: new KeyvStorage(cache), namespace });
    one.on('error', () => errors++);
    return one;
  });
  const keys = ['b:c\uD800', 'c\uD800', 'b:c\uD801', 'c\uD801'];
  return {
    async read(item, load) {
      const cached = await stores[item % 2].get<string>(keys[item]);
      if (cached !== undefined) return cached;
      const loaded = await load();
      await stores[item % 2].set(keys[item], loaded);
      return loaded;
    },
    async invalidate(item, way) {
      const before = errors;
      const one = stores[item % 2];
      if (way === 3) await one.clear();
      else await (way === 0 ? one.deleteMany([keys[item]]) : one.delete(keys[item]));
      if (errors > before) throw new Error('Keyv has emitted an error');
    },
  };
};

const fastifyPlugin: Subject['start'] = async (cache) => {
  const app = fastify();
  await app.register(cachePlugin, { cache });
  const loads: Load[] = [];
  const key = ({ headers }: FastifyRequest): string => String(headers['x-user']);
  for (const path of ['/profile', '/invoices/:id']) {
    app.get(path, { config: { cache: { key, tags: ['all'] } } }, ({ headers }) =>
      loads[Number(headers['x-load'])](),
    );
  }
  const urls = ['a/profile', 'b/profile', 'a/invoices/1', 'a/invoices/2'];
  return {
    async read(item, load) {
      const headers = { host: urls[item][0], 'x-user': 'ada', 'x-load': loads.push(load) - 1 };
      return (await app.inject({ url: urls[item].slice(1), headers })).body;
    },
    invalidate: (_item, way) =>
      way % 2 === 0
        ? cache.delete('routes:ada', { keepTrying: true })
        : cache.invalidateTags(['all']),
  };
};

const pathOf = (item: number): string => `_N_T_/${item}`;

/** The arguments of `revalidatePath`, `updateTag` and two profiles of `revalidateTag`. */
function revalidation(item: number, way: number): [string[], { expire: number }?] {
  if (way < 2) return [[way === 0 ? pathOf(item) : tagOf(item)]];
  return [[tagOf(item)], { expire: way === 2 ? 0 : 31_536_000 }];
}

const useCache: Subject['start'] = (cache) => {
  const handler = useCacheHandler(cache);
  return {
    async read(item, load) {
      const entry = await handler.get(KEYS[item], [pathOf(item)]);
      if (entry !== undefined && entry.revalidate > 0) return new Response(entry.value).text();
      const times = { timestamp: Date.now(), stale: 60, revalidate: 3600, expire: 86_400 };
      const text = await load();
      const value = new Blob([text]).stream();
      await handler.set(KEYS[item], Promise.resolve({ ...times, value, tags: [tagOf(item)] }));
      return text;
    },
    invalidate: (item, way) => handler.updateTags(...revalidation(item, way)),
  };
};

const pages: Subject['start'] = (cache) => {
  const Handler = incrementalCacheHandler(cache);
  return {
    async read(item, load) {
      const handler = new Handler();
      const entry = await handler.get(`/${item}`);
      const isFresh = entry !== null && Date.now() - entry.lastModified < 3_600_000;
      if (isFresh) return String(entry.value.headers?.['etag']);
      const etag = await load();
      const headers = { etag, 'x-next-cache-tags': `${tagOf(item)},${pathOf(item)}` };
      await handler.set(`/${item}`, { headers }, { cacheControl: { revalidate: 3600 } });
      return etag;
    },
    invalidate: (item, way) => new Handler().revalidateTag(...revalidation(item, way)),
  };
};

export const SUBJECTS: readonly Subject[] = [
  { name: 'getOrSet', start: getOrSet },
  { name: 'wrap', start: wrap },
  { name: 'a store and getOrSetMany', start: store },
  { name: 'Keyv', start: keyv, isUnfenced: true },
  { name: 'Fastify', start: fastifyPlugin },
  { name: 'Next.js, use cache', start: useCache },
  { name: 'Next.js, pages', start: pages },
];
