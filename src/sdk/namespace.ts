/** A view of a client that prefixes its keys. */
import { types } from 'node:util';
import {
  type CallOptions,
  type DeleteOptions,
  type IncrOptions,
  type Key,
  type LookupOptions,
  pairsOf,
  type SetOptions,
  type Value,
} from './call-options.ts';
import type { CacheClient } from './client.ts';
import type { WrapOptions } from './wrap.ts';
import type { Codec, Jsonified } from './codecs.ts';
import {
  type FillOptions,
  type Lookup,
  mapOf,
  type PutOptions,
  readFillOptions,
  type ReadFacts,
  type ReadManyOptions,
  type ReadThroughOptions,
} from './reads/index.ts';
import { checkText, checkUnicode, definedOf } from './values.ts';
import type { CacheStore, StoreOptions } from './writes/index.ts';

/** Default options for all reads of a namespace. */
export type FillDefaults = Omit<FillOptions<unknown>, 'load' | 'signal' | 'codec' | 'schema'>;

/** The client's private methods that its namespaces need. */
export interface NamespaceHost {
  clear(prefix: string): Promise<number>;
  /** Creates a store whose name already includes the prefix. */
  store<Stored>(options: StoreOptions<Stored>): CacheStore<Stored>;
  warnOfSeparator(name: string): void;
}

export class CacheNamespace {
  readonly #cache: CacheClient;
  readonly #host: NamespaceHost;
  readonly #prefix: string;
  readonly #defaults: FillDefaults;

  /** @param prefix including the trailing separator */
  constructor(cache: CacheClient, host: NamespaceHost, prefix: string, defaults: FillDefaults) {
    this.#cache = cache;
    this.#host = host;
    this.#prefix = prefix;
    this.#defaults = defaults;
  }

  get(key: Key, options?: CallOptions): Promise<Uint8Array | undefined> {
    return this.#cache.get(this.#full(key), options);
  }

  getMany(keys: readonly Key[], options?: CallOptions): Promise<Array<Uint8Array | undefined>> {
    return this.#cache.getMany(Array.isArray(keys) ? keys.map(this.#full) : keys, options);
  }

  set(key: Key, value: Value, options?: SetOptions): Promise<boolean> {
    return this.#cache.set(this.#full(key), value, options);
  }

  async setMany(
    entries: Iterable<readonly [key: Key, value: Value]>,
    options?: Omit<SetOptions, 'onlyIf'>,
  ): Promise<void> {
    const pairs = pairsOf(entries).map(([key, value]) => [this.#full(key), value] as const);
    return this.#cache.setMany(pairs, options);
  }

  delete(key: Key, options?: DeleteOptions): Promise<boolean> {
    return this.#cache.delete(this.#full(key), options);
  }

  deleteMany(keys: readonly Key[], options?: DeleteOptions): Promise<number> {
    return this.#cache.deleteMany(Array.isArray(keys) ? keys.map(this.#full) : keys, options);
  }

  /**
   * Deletes all keys of this namespace, including those of nested stores and namespaces, by
   * scanning every node. It resolves only if every shard was scanned. If it rejects, some keys may
   * have been deleted.
   *
   * @returns the number of keys deleted
   */
  clear(): Promise<number> {
    return this.#host.clear(this.#prefix);
  }

  incr(key: Key, options?: IncrOptions): Promise<number> {
    return this.#cache.incr(this.#full(key), options);
  }

  ttl(key: Key, options?: CallOptions): Promise<number | undefined> {
    return this.#cache.ttl(this.#full(key), options);
  }

  lookup(key: string, options?: LookupOptions): Promise<Lookup> {
    return this.#cache.lookup(this.#full(key), options);
  }

  getOrSet<Loaded>(
    options: ReadThroughOptions<Loaded> & { readonly codec: Codec<Exclude<Loaded, undefined>> },
  ): Promise<Loaded>;
  getOrSet<Loaded>(options: ReadThroughOptions<Loaded>): Promise<Jsonified<Loaded>>;
  getOrSet(options: ReadThroughOptions<unknown>): Promise<unknown> {
    return this.#cache.getOrSet(this.#readThrough(options));
  }

  read<Loaded>(
    options: ReadThroughOptions<Loaded> & { readonly codec: Codec<Exclude<Loaded, undefined>> },
  ): Promise<ReadFacts & { readonly value: Loaded }>;
  read<Loaded>(
    options: ReadThroughOptions<Loaded>,
  ): Promise<ReadFacts & { readonly value: Jsonified<Loaded> }>;
  read(options: ReadThroughOptions<unknown>): Promise<ReadFacts & { readonly value: unknown }> {
    return this.#cache.read(this.#readThrough(options));
  }

  /** `load` receives and returns the keys without the namespace prefix. */
  getOrSetMany<Loaded>(
    options: ReadManyOptions<Loaded> & { readonly codec: Codec<Exclude<Loaded, undefined>> },
  ): Promise<Array<Loaded | undefined>>;
  getOrSetMany<Loaded>(
    options: ReadManyOptions<Loaded>,
  ): Promise<Array<Jsonified<Loaded> | undefined>>;
  async getOrSetMany(options: ReadManyOptions<unknown>): Promise<unknown[]> {
    const isComplete =
      typeof options === 'object' &&
      Array.isArray(options?.keys) &&
      typeof options.load === 'function';
    if (!isComplete) return this.#cache.getOrSetMany(options);
    const { keys, load } = options;
    return this.#cache.getOrSetMany({
      ...this.#withDefaults(options),
      keys: keys.map(this.#full),
      load: async (full, context) => {
        const own = full.map((key) => key.slice(this.#prefix.length));
        const found = mapOf(await load(own, context));
        return Array.from(found, ([key, value]) => [this.#full(key), value] as const);
      },
    });
  }

  put<Stored>(options: PutOptions<Stored>): Promise<void> {
    return this.#cache.put(this.#completed(options, (key) => this.#full(key)));
  }

  wrap<Args extends readonly unknown[], Loaded>(
    load: (...args: Args) => Promise<Loaded> | Loaded,
    options: WrapOptions<Args, Loaded> & { readonly codec: Codec<Exclude<Loaded, undefined>> },
  ): (...args: Args) => Promise<Loaded>;
  wrap<Args extends readonly unknown[], Loaded>(
    load: (...args: Args) => Promise<Loaded> | Loaded,
    options: WrapOptions<Args, Loaded>,
  ): (...args: Args) => Promise<Jsonified<Loaded>>;
  wrap<Args extends readonly unknown[]>(
    load: (...args: Args) => unknown,
    options: WrapOptions<Args, unknown>,
  ): (...args: Args) => Promise<unknown> {
    const full = (key: WrapOptions<Args, unknown>['key']): typeof key =>
      typeof key === 'function' ? (...args) => this.#full(key(...args)) : this.#full(key);
    return this.#cache.wrap(load, this.#completed(options, full));
  }

  /** Its keys are prefixed with the names of the namespace and the store. */
  store<Stored>(options: StoreOptions<Stored>): CacheStore<Stored> {
    const isObject = typeof options === 'object' && options !== null;
    if (!isObject) return this.#cache.store<Stored>(options);
    if (options.name !== undefined) checkText('name', options.name);
    const name =
      options.name === undefined ? this.#prefix.slice(0, -1) : `${this.#prefix}${options.name}`;
    if (options.name !== undefined) this.#host.warnOfSeparator(options.name);
    return this.#host.store({ ...this.#withDefaults(options), name });
  }

  invalidateTags(tags: readonly string[]): Promise<void> {
    return this.#cache.invalidateTags(tags);
  }

  /** A namespace within this one. */
  namespace(name: string, defaults: FillDefaults = {}): CacheNamespace {
    checkUnicode('name', name);
    readFillOptions('namespace', defaults);
    this.#host.warnOfSeparator(name);
    const prefix = `${this.#prefix}${name}:`;
    return new CacheNamespace(this.#cache, this.#host, prefix, this.#withDefaults(defaults));
  }

  /** `load` receives the key without the prefix. */
  #readThrough(options: ReadThroughOptions<unknown>): ReadThroughOptions<unknown> {
    const full = this.#completed(options, (key) => this.#full(key));
    if (typeof full?.load !== 'function') return full;
    const { key, load } = options;
    return { ...full, load: (context) => load({ ...context, key }) };
  }

  /** An undefined option does not override a default. */
  #withDefaults<Options extends object>(options: Options): Options {
    return { ...options, ...definedOf(this.#defaults), ...definedOf(options) };
  }

  /** A non-object is passed on unchanged, for the client to reject. */
  #completed<Options extends { readonly key: unknown }>(
    options: Options,
    full: (key: Options['key']) => Options['key'],
  ): Options {
    const isObject = typeof options === 'object' && options !== null;
    return isObject ? { ...this.#withDefaults(options), key: full(options.key) } : options;
  }

  readonly #full = <Given extends Key>(key: Given): Given => {
    const full = typeof key === 'string' ? `${this.#prefix}${key}` : bytesAfter(this.#prefix, key);
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- text gives text, bytes bytes
    return full as Given;
  };
}

/**
 * The methods shared by a client and its namespaces, for functions that accept either and for test
 * doubles.
 */
export type CacheCalls = Omit<CacheNamespace, 'clear'>;

/** An invalid key is passed on unchanged, for the client to reject. */
function bytesAfter(prefix: string, key: Uint8Array): Uint8Array {
  return types.isUint8Array(key) ? Buffer.concat([Buffer.from(prefix), key]) : key;
}
