/**
 * `cachectl/next`: cache handlers for Next.js, so that all processes of an application share cached
 * entries and revalidations.
 *
 * `useCacheHandler` is for `cacheHandlers`, which store `use cache` results, and
 * `incrementalCacheHandler` for `cacheHandler`: pages, route handlers and `fetch`. Next.js
 * duck-types both, so this does not import it.
 *
 * An entry is valid if its render began after the last revalidation of each of its tags and of the
 * request's path: see `next-marks.ts`.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { codecs } from './codecs.ts';
import type { CacheCalls, CacheNamespace } from './namespace.ts';
import { type Durations, TagMarks, valueTagOf } from './next-marks.ts';
import { RenderStarts } from './next-renders.ts';
import { refuse } from './values.ts';

type Cache = Pick<CacheCalls, 'namespace'>;

/** Times are in seconds, except `timestamp`, which is in Unix milliseconds. */
export interface UseCacheEntry {
  value: ReadableStream<Uint8Array>;
  tags: string[];
  stale: number;
  timestamp: number;
  expire: number;
  revalidate: number;
}

/** One of the `cacheHandlers` of Next.js 16. */
export interface UseCacheHandler {
  get(key: string, softTags: string[]): Promise<UseCacheEntry | undefined>;
  set(key: string, pending: Promise<UseCacheEntry>): Promise<void>;
  refreshTags(): Promise<void>;
  getExpiration(tags: string[]): Promise<number>;
  updateTags(tags: string[], durations?: Durations): Promise<void>;
}

interface Kept<Value> {
  readonly value: Value;
  readonly tags: readonly string[];
  readonly timestampMs: number;
}

type Found<Value> = Kept<Value> & { readonly isStale: boolean };

const DAY_S = 86_400;
/** The maximum TTL, which also applies if Next.js gives none. */
const LIFE_S_MAX = 30 * DAY_S;
/** Next.js reads another clock, which may differ from `Date.now()` by a little. */
const STALE_MARGIN_MS = 500;
const TAGS_HEADER = 'x-next-cache-tags';

class NextValues {
  readonly #opened: Promise<{ readonly keys: CacheNamespace; readonly marks: TagMarks }>;

  constructor(given: Cache | Promise<Cache>, name: string, kind: 'use' | 'pages') {
    const createdMs = Date.now();
    this.#opened = Promise.resolve(given).then(async (cache) => {
      if (typeof cache?.namespace !== 'function') {
        throw refuse('the cache', cache, 'a client returned by connect(), or its promise');
      }
      const keys = cache.namespace(name).namespace(kind);
      const marks = new TagMarks(keys);
      await marks.open(createdMs);
      return { keys, marks };
    });
    // Each call reports the error.
    this.#opened.catch(() => {});
  }

  async find<Value>(key: string, softTags: readonly string[]): Promise<Found<Value> | undefined> {
    const { keys, marks } = await this.#opened;
    const { state, value: bytes } = await keys.lookup(`value:${key}`);
    if (state === 'hit' && bytes !== undefined) {
      const kept = codecs.v8<Kept<Value>>().decode(bytes);
      const validity = await marks.validityOf([...kept.tags, ...softTags], kept.timestampMs);
      if (validity !== 'expired') return { ...kept, isStale: validity === 'stale' };
    }
    await marks.prepare(softTags);
    return undefined;
  }

  /** Stores an entry, unless one of its tags expired during the render. */
  async keep(key: string, kept: Kept<unknown>, lifeS: number): Promise<void> {
    const { keys, marks } = await this.#opened;
    if (!(lifeS > 0) || (await marks.validityOf(kept.tags, kept.timestampMs)) === 'expired') return;
    await keys.put({
      key: `value:${key}`,
      value: kept,
      codec: codecs.v8<Kept<unknown>>(),
      tags: kept.tags.map(valueTagOf),
      ttl: Math.min(lifeS, LIFE_S_MAX) * 1000,
      jitter: 0,
    });
  }

  async remove(key: string): Promise<void> {
    const { keys } = await this.#opened;
    await keys.delete(`value:${key}`, { keepTrying: true });
  }

  async revalidate(tags: readonly string[], durations: Durations | undefined): Promise<void> {
    if (tags.length === 0) return;
    const { marks } = await this.#opened;
    await marks.revalidate(tags, durations);
  }
}

/**
 * For `cacheHandlers` in next.config:
 *
 *     export default useCacheHandler(connect({ seeds: ['127.0.0.1:7400'], optional: true }));
 *
 * @param name the application's name, which separates its keys from those of others
 */
export function useCacheHandler(cache: Cache | Promise<Cache>, name = 'next'): UseCacheHandler {
  const values = new NextValues(cache, name, 'use');
  /** Entries that are being generated. Readers wait for them. */
  const pending = new Map<string, Promise<void>>();
  type Stored = Omit<UseCacheEntry, 'value' | 'tags' | 'timestamp'> & {
    readonly bytes: Uint8Array;
  };
  const store = async (key: string, making: Promise<UseCacheEntry>): Promise<void> => {
    const { value: stream, tags, timestamp, ...times } = await making;
    const pieces: Uint8Array[] = [];
    for await (const piece of stream) pieces.push(piece);
    const value: Stored = { ...times, bytes: Buffer.concat(pieces) };
    await values.keep(key, { value, tags, timestampMs: timestamp }, times.expire);
  };
  return {
    async get(key, softTags) {
      await pending.get(key);
      const found = await values.find<Stored>(key, softTags);
      if (found === undefined) return undefined;
      const { bytes, ...times } = found.value;
      return {
        ...times,
        ...(found.isStale ? { revalidate: -1 } : {}),
        tags: [...found.tags],
        timestamp: found.timestampMs,
        value: new Blob([Uint8Array.from(bytes)]).stream(),
      };
    },
    async set(key, making) {
      // An entry that fails to generate or store is regenerated on its next read.
      const storing = store(key, making).catch(() => {});
      pending.set(key, storing);
      await storing;
      if (pending.get(key) === storing) pending.delete(key);
    },
    async refreshTags() {},
    // This makes Next.js pass the implicit tags to `get`.
    getExpiration: async () => Infinity,
    updateTags: (tags, durations) => values.revalidate(tags, durations),
  };
}

/** An entry of `cacheHandler`: a page, a route's response or a `fetch` result. */
interface IncrementalValue {
  readonly kind?: string;
  /** In seconds. Only for `fetch` entries. */
  readonly revalidate?: number | false;
  readonly headers?: Readonly<Record<string, unknown>>;
  readonly tags?: readonly string[];
}

interface IncrementalContext {
  readonly kind?: string;
  readonly fetchCache?: boolean;
  /** In seconds. Only for `fetch` entries. */
  readonly revalidate?: number | false;
  readonly tags?: readonly string[];
  readonly softTags?: readonly string[];
  readonly cacheControl?: { readonly revalidate?: number | false; readonly expire?: number };
}

interface IncrementalEntry {
  readonly lastModified: number;
  readonly value: IncrementalValue;
  readonly cacheControl?: IncrementalContext['cacheControl'];
}

/** What Next.js passes to the constructor. */
interface HandlerOptions {
  readonly serverDistDir?: string;
}

/** The class that Next.js 15 and 16 load as `cacheHandler`. */
export type IncrementalCacheHandler = new (options?: HandlerOptions) => {
  get(key: string, context?: IncrementalContext): Promise<IncrementalEntry | null>;
  set(key: string, value: IncrementalValue | null, context?: IncrementalContext): Promise<void>;
  revalidateTag(tags: string | string[], durations?: Durations): Promise<void>;
  resetRequestCache(): void;
};

/**
 * For `cacheHandler` in next.config:
 *
 *     export default incrementalCacheHandler(connect({ seeds: ['127.0.0.1:7400'], optional: true }));
 *
 * Pages are cached per build, because they refer to its scripts. Results of `fetch` and revalidated
 * tags are shared by all builds, as in the handler of Next.js.
 *
 * @param name the application's name, which separates its keys from those of others
 */
export function incrementalCacheHandler(
  cache: Cache | Promise<Cache>,
  name = 'next',
): IncrementalCacheHandler {
  const values = new NextValues(cache, name, 'pages');
  type Stored = Omit<IncrementalEntry, 'lastModified'>;
  /** For a render that is stored by another handler than the one that missed it. */
  const sharedStarts = new RenderStarts();
  return class {
    /** Next.js constructs a handler for each request. */
    readonly #starts = new RenderStarts();
    readonly #serverDistDir: string | undefined;

    constructor({ serverDistDir }: HandlerOptions = {}) {
      this.#serverDistDir = serverDistDir;
    }

    #keyOf(path: string, isFetch: boolean): string {
      return isFetch ? path : `${buildOf(this.#serverDistDir)}${path}`;
    }

    async get(path: string, context: IncrementalContext = {}) {
      const { tags = [], softTags = [] } = context;
      const key = this.#keyOf(path, context.kind === 'FETCH');
      const found = await values.find<Stored>(key, [...tags, ...softTags]);
      const isMiss = found === undefined || found.isStale;
      this.#starts.onRead(key, isMiss);
      if (isMiss) sharedStarts.onRead(key, isMiss);
      if (found === undefined) return null;
      const entry = { ...found.value, lastModified: found.timestampMs };
      return found.isStale ? asStale(entry, context) : entry;
    }

    async set(path: string, value: IncrementalValue | null, context: IncrementalContext = {}) {
      const key = this.#keyOf(path, context.fetchCache === true || value?.kind === 'FETCH');
      const { cacheControl } = context;
      const header = value?.headers?.[TAGS_HEADER];
      const own = typeof header === 'string' ? header.split(',') : (value?.tags ?? []);
      const tags = [...new Set([...own, ...(context.tags ?? [])])];
      const stored: Stored | undefined =
        value === null ? undefined : { value, ...(cacheControl ? { cacheControl } : {}) };
      const sharedMs = sharedStarts.onWrite(key);
      const timestampMs = this.#starts.onWrite(key) ?? sharedMs ?? Date.now();
      const storing =
        stored === undefined
          ? values.remove(key)
          : values.keep(
              key,
              { value: stored, tags, timestampMs },
              cacheControl?.expire ?? LIFE_S_MAX,
            );
      // The page is served even if storing fails.
      await storing.catch(() => {});
    }

    async revalidateTag(tags: string | string[], durations?: Durations) {
      await values.revalidate([tags].flat(), durations);
    }

    resetRequestCache() {}
  };
}

/** Build ids by directory: Next.js constructs a handler for each request. */
const buildIds = new Map<string, string>();

/** The prefix of a build's page keys; empty where there is no build, as in development. */
function buildOf(serverDistDir: string | undefined): string {
  if (serverDistDir === undefined) return '';
  let id = buildIds.get(serverDistDir);
  try {
    id ??= readFileSync(join(serverDistDir, '..', 'BUILD_ID'), 'utf8').trim();
  } catch {
    return '';
  }
  buildIds.set(serverDistDir, id);
  // With `deploymentId` in next.config, the build id is a constant.
  return `${id}:${process.env['NEXT_DEPLOYMENT_ID'] ?? ''}:`;
}

/**
 * Makes Next.js serve the entry and regenerate it in the background. It does so for an age between
 * `revalidate` and `expire`; past `expire` it blocks.
 */
function asStale(entry: IncrementalEntry, context: IncrementalContext): IncrementalEntry {
  const agedBy = (seconds: number): number =>
    Math.min(entry.lastModified, Date.now() - seconds * 1000 - STALE_MARGIN_MS);
  if (entry.value.kind === 'FETCH') {
    const seconds = [context.revalidate, entry.value.revalidate].map((one) => Number(one ?? 0));
    return { ...entry, lastModified: agedBy(Math.max(...seconds)) };
  }
  const { revalidate, expire = Infinity } = entry.cacheControl ?? {};
  if (typeof revalidate === 'number' && revalidate < expire) {
    return { ...entry, lastModified: agedBy(revalidate) };
  }
  // No age makes such a page stale.
  return {
    ...entry,
    cacheControl: { ...entry.cacheControl, revalidate: 1 },
    lastModified: agedBy(1),
  };
}
