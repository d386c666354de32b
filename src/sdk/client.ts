/// <reference lib="esnext.disposable" preserve="true" />
/** The client's public methods. */
import type { Reply } from '../base/resp/index.ts';
import type { ClientRuntime } from '../base/runtime/index.ts';
import {
  type CallOptions,
  checkKeys,
  conditionsOf,
  type DeleteOptions,
  type IncrOptions,
  type Key,
  type LookupOptions,
  NO_OPTIONS,
  pairsOf,
  readCallOptions,
  readDeleteOptions,
  readOwnOptions,
  type SetOptions,
  type Value,
} from './call-options.ts';
import { Calls } from './calls.ts';
import { clearPrefix } from './clear.ts';
import { codecs, type Codec, encodeWith, type Jsonified } from './codecs.ts';
import type { ClientEvent, Listener } from './events.ts';
import { KeyCommands } from './key-commands.ts';
import { CacheNamespace, type FillDefaults, type NamespaceHost } from './namespace.ts';
import { type Argument, type NodeStatus, wireKey } from './nodes/index.ts';
import { type CacheOptions, type Settings, readOptions } from './options.ts';
import { inPortions, PORTION_MAX } from './portions.ts';
import {
  CachedValues,
  type Lookup,
  type PutOptions,
  Reader,
  readFillOptions,
  type ReadFacts,
  type ReadManyOptions,
  type ReadThroughOptions,
} from './reads/index.ts';
import type { CacheStats } from './stats.ts';
import {
  checkFunction,
  checkNames,
  checkText,
  checkTexts,
  readChoice,
  readDuration,
  refuse,
} from './values.ts';
import { wrapped, type WrapOptions } from './wrap.ts';
import { CacheStore, CacheWrites, type StoreOptions } from './writes/index.ts';

/**
 * Methods reject with a `CachectlError`: `ERR_CACHECTL_TIMEOUT` if the call times out,
 * `ERR_CACHECTL_CONNECT` if the node is unreachable or the connection is lost,
 * `ERR_CACHECTL_OVERLOADED` if too many calls are in flight, `ERR_CACHECTL_SERVER` for an error
 * reply, `ERR_CACHECTL_AUTH`, `ERR_CACHECTL_VALUE` for an invalid option, and
 * `ERR_CACHECTL_CLOSED`. After the first two, a write may still have been executed.
 *
 * `get` and `getMany` treat the first three and `ERR_CACHECTL_SERVER` as a miss and return
 * `undefined`, unless `onReadError` is `'throw'`.
 */
export class CacheClient implements AsyncDisposable {
  readonly #runtime: ClientRuntime;
  readonly #settings: Settings;
  readonly #calls: Calls;
  readonly #values: CachedValues;
  readonly #reader: Reader;
  readonly #writes: CacheWrites;
  readonly #keys: KeyCommands;
  readonly #stores = new Set<Pick<CacheStore<unknown>, 'close' | 'givenUp' | 'refused'>>();
  readonly #whenClosed: Array<() => void> = [];
  #isClosed = false;
  #hasWarnedOfName = false;

  private constructor(runtime: ClientRuntime, settings: Settings) {
    this.#runtime = runtime;
    this.#settings = settings;
    this.#calls = new Calls(runtime, settings, {
      onRegained: (node) => {
        this.#reader.forgetLoads((key) => this.#calls.router.ownerOf(wireKey(key)) === node);
      },
      onPush: (push) => this.#reader.onPush(push),
      onLate: (args, reply) => this.#reader.onLate(args, reply),
    });
    const ask = (key: string, args: readonly Argument[]): Promise<Reply> => {
      const overdue = args[0] === 'DEL' ? undefined : this.#writes.deleteOverdue(key);
      return overdue?.then(() => this.#calls.ask(key, args)) ?? this.#calls.ask(key, args);
    };
    this.#values = new CachedValues(runtime, ask, settings.callsPerNodeMax);
    this.#reader = new Reader(runtime, this.#values, settings.loadLimit);
    this.#writes = new CacheWrites(runtime, this.#values, this.#reader, settings.timeoutMs);
    this.#keys = new KeyCommands(this.#calls, this.#reader, this.#writes, settings);
  }

  /**
   * Resolves once a seed has returned the slot map.
   *
   * @param awaitsSeeds retry unreachable seeds, which may still be starting
   */
  static connect(
    runtime: ClientRuntime,
    options: CacheOptions,
    awaitsSeeds = false,
  ): Promise<CacheClient> {
    return new Promise((resolve, reject) => {
      const client = new CacheClient(runtime, { ...readOptions(options), awaitsSeeds });
      client.#calls.router.open((error) => {
        if (error === undefined) resolve(client);
        else reject(error);
      });
    });
  }

  /** Returns a copy of the value's bytes, or `undefined` if the key is missing. */
  get(key: Key, options: CallOptions = NO_OPTIONS): Promise<Uint8Array | undefined> {
    return this.#keys.get(key, options);
  }

  /**
   * Returns one result per key, in order. Large batches are split, and the timeout applies to each
   * part.
   */
  async getMany(
    keys: readonly Key[],
    options: CallOptions = NO_OPTIONS,
  ): Promise<Array<Uint8Array | undefined>> {
    checkKeys(keys);
    readCallOptions('getMany', options);
    return this.#inPortions(keys, (key) => this.get(key, options));
  }

  /** Returns whether the value was stored, which is always true without `onlyIf`. */
  set(key: Key, value: Value, options: SetOptions = NO_OPTIONS): Promise<boolean> {
    return this.#keys.set(key, value, options);
  }

  /**
   * Not atomic: if it rejects, some entries may have been stored. Large batches are split, and the
   * timeout applies to each part.
   */
  async setMany(
    entries: Iterable<readonly [key: Key, value: Value]>,
    options: Omit<SetOptions, 'onlyIf'> = NO_OPTIONS,
  ): Promise<void> {
    const pairs = pairsOf(entries);
    readOwnOptions('set', options);
    conditionsOf(options);
    await this.#inPortions(pairs, ([key, value]) => this.set(key, value, options));
  }

  /** Returns whether the key existed. */
  delete(key: Key, options: DeleteOptions = NO_OPTIONS): Promise<boolean> {
    return this.#keys.delete(key, options);
  }

  /** Returns how many of the keys existed. If it rejects, some may have been deleted. */
  async deleteMany(keys: readonly Key[], options: DeleteOptions = NO_OPTIONS): Promise<number> {
    checkKeys(keys);
    const { keepTrying } = readDeleteOptions(options);
    if (keepTrying) for (const key of keys) checkText('key', key);
    let sent = 0;
    try {
      const deleted = await this.#inPortions(keys, (key) => {
        sent++;
        return this.delete(key, options);
      });
      return deleted.filter(Boolean).length;
    } catch (error) {
      if (keepTrying) for (const key of keys.slice(sent)) this.#writes.removeLater(String(key));
      throw error;
    }
  }

  /** Increments an integer value and returns the result. A missing key counts as 0. */
  incr(key: Key, options: IncrOptions = NO_OPTIONS): Promise<number> {
    return this.#keys.incr(key, options);
  }

  /** Returns milliseconds: `Infinity` if the key has no TTL, `undefined` if it is missing. */
  ttl(key: Key, options: CallOptions = NO_OPTIONS): Promise<number | undefined> {
    return this.#keys.ttl(key, options);
  }

  /**
   * Returns the cached value, or loads and caches it. Prevents stampedes: among concurrent callers
   * in all processes, only one loads. If the cache is unavailable, each process loads once.
   *
   *     const user = await cache.getOrSet({ key: `user:${id}`, load: () => db.user(id), ttl: '5m' });
   *
   * Rejects with the error of `load`, unless a stale value is within its `grace`, with
   * `ERR_CACHECTL_TIMEOUT` after `loadTimeout`, and with `ERR_CACHECTL_OVERLOADED` at `loadsMax`.
   */
  getOrSet<Loaded>(
    options: ReadThroughOptions<Loaded> & { readonly codec: Codec<Exclude<Loaded, undefined>> },
  ): Promise<Loaded>;
  getOrSet<Loaded>(options: ReadThroughOptions<Loaded>): Promise<Jsonified<Loaded>>;
  async getOrSet(options: ReadThroughOptions<unknown>): Promise<unknown> {
    return this.#read('getOrSet', options);
  }

  /** Like `getOrSet`, but also returns where the value came from and how long it stays fresh. */
  read<Loaded>(
    options: ReadThroughOptions<Loaded> & { readonly codec: Codec<Exclude<Loaded, undefined>> },
  ): Promise<ReadFacts & { readonly value: Loaded }>;
  read<Loaded>(
    options: ReadThroughOptions<Loaded>,
  ): Promise<ReadFacts & { readonly value: Jsonified<Loaded> }>;
  async read(
    options: ReadThroughOptions<unknown>,
  ): Promise<ReadFacts & { readonly value: unknown }> {
    let facts: ReadFacts = { from: 'source', isStale: false, freshMs: undefined };
    const value = await this.#read('read', options, (notified) => (facts = notified));
    return { value, ...facts };
  }

  async #read(
    verb: 'getOrSet' | 'read',
    options: ReadThroughOptions<unknown>,
    onFacts?: (facts: ReadFacts) => void,
  ): Promise<unknown> {
    const settings = readFillOptions(verb, options);
    const { key, load, refresh = false } = options;
    checkFunction('load', load);
    checkText('key', key);
    if (typeof refresh !== 'boolean') throw refuse('refresh', refresh, 'true or false');
    if (refresh) await this.#writes.removeSoon(key);
    return this.#reader.read(key, options, settings, undefined, onFacts);
  }

  /**
   * Returns the values of many keys in order, with `undefined` where the source has none. Missing
   * keys are loaded together, up to 1,000 at a time.
   *
   *     const load = async (ids) => new Map((await db.users(ids)).map((user) => [user.id, user]));
   *     const users = await cache.getOrSetMany({ keys: ids, load, ttl: '5m' });
   */
  getOrSetMany<Loaded>(
    options: ReadManyOptions<Loaded> & { readonly codec: Codec<Exclude<Loaded, undefined>> },
  ): Promise<Array<Loaded | undefined>>;
  getOrSetMany<Loaded>(
    options: ReadManyOptions<Loaded>,
  ): Promise<Array<Jsonified<Loaded> | undefined>>;
  async getOrSetMany(options: ReadManyOptions<unknown>): Promise<unknown[]> {
    const settings = readFillOptions('getOrSetMany', options);
    const { keys, load, ...shared } = options;
    checkFunction('load', load);
    checkTexts('keys', keys, 'a key');
    return this.#reader.readMany(keys, (key) => key, load, shared, settings);
  }

  /** Stores a value as `getOrSet` would, including its tags. */
  async put<Stored>(options: PutOptions<Stored>): Promise<void> {
    const settings = readFillOptions('put', options);
    const { key, value, codec } = options;
    checkText('key', key);
    if (value === undefined) {
      throw refuse('value', value, 'a value that can be stored', 'Use delete to remove a key.');
    }
    const used = codec ?? codecs.json<unknown>();
    const encoded = encodeWith<unknown>(used, value);
    this.#values.warnOfLoss(key, used, value, encoded);
    await this.#writes.put(key, encoded, settings);
  }

  /** Returns a cached version of the function `load`. */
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
    return wrapped(this.#reader, (message) => this.#runtime.warn?.(message), load, options);
  }

  /**
   * Creates a store that reads and writes a source through the cache. It closes with the client.
   */
  store<Stored>(options: StoreOptions<Stored>): CacheStore<Stored> {
    const store = this.#store(options);
    if (options.name !== undefined) this.#warnOfSeparator(options.name);
    return store;
  }

  #store<Stored>(options: StoreOptions<Stored>): CacheStore<Stored> {
    const settings = readFillOptions('store', options);
    checkFunction('load', options.load);
    checkFunction('save', options.save);
    if (options.loadMany !== undefined) checkFunction('loadMany', options.loadMany);
    if (options.name !== undefined) checkText('name', options.name);
    const store = new CacheStore<Stored>(
      this.#runtime,
      this.#reader,
      this.#writes,
      options,
      settings,
    );
    this.#stores.add(store);
    return store;
  }

  /**
   * Returns the cached state of a `getOrSet` key without loading it. Cache failures do not reject.
   */
  async lookup(key: string, options: LookupOptions = {}): Promise<Lookup> {
    checkText('key', key);
    checkNames('lookup', options, ['grace']);
    const { grace } = options;
    return this.#reader.lookup(key, grace === undefined ? 0 : readDuration('grace', grace));
  }

  /**
   * Invalidates all values stored with any of these tags, so that the next read reloads them. If it
   * rejects, the client keeps retrying in the background.
   */
  async invalidateTags(tags: readonly string[]): Promise<void> {
    checkTexts('tags', tags, 'a tag');
    await this.#writes.invalidateTags(tags);
  }

  /**
   * Returns a client that prefixes keys with `name:` and applies default read options. A name with
   * `:` causes a warning, because the keys of `a:b` are also keys of `a`.
   */
  namespace(name: string, defaults: FillDefaults = {}): CacheNamespace {
    const host: NamespaceHost = {
      clear: (prefix) => this.#clear(prefix),
      store: (options) => this.#store(options),
      warnOfSeparator: (given) => this.#warnOfSeparator(given),
    };
    return new CacheNamespace(this, host, '', {}).namespace(name, defaults);
  }

  stats(): CacheStats {
    const { attempts, near, router, count, failures } = this.#calls;
    const { hits, misses, ...reads } = this.#reader.stats;
    const stores = [...this.#stores];
    return {
      ...reads,
      hits: this.#keys.hits + hits,
      misses: this.#keys.misses + misses,
      fillsOutdated: this.#values.fillsOutdated,
      writesGivenUp: stores.reduce((sum, { givenUp }) => sum + givenUp, 0),
      writesRefused: stores.reduce((sum, { refused }) => sum + refused.length, 0),
      retries: attempts.retries,
      takeovers: attempts.takeovers,
      hedges: attempts.hedges,
      nearHits: near?.hits ?? 0,
      hotReads: router.hot?.count ?? 0,
      calls: count,
      failures,
      readsFailedAsMiss: this.#keys.readsFailedAsMiss,
      redirections: router.redirections,
    };
  }

  /** Rejects new calls, and waits for calls in flight, up to their timeouts. */
  async close(): Promise<void> {
    await Promise.all(Array.from(this.#stores, (store) => store.close()));
    await this.#writes.close();
    await this.#reader.close();
    await this.#calls.close();
    this.#isClosed = true;
    for (const done of this.#whenClosed.splice(0)) done();
  }

  /** Resolves once the client is closed. */
  get closed(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#isClosed) resolve();
      else this.#whenClosed.push(resolve);
    });
  }

  /** The nodes, and whether each is connected. */
  status(): NodeStatus[] {
    return this.#calls.router.status();
  }

  /**
   * Listens for nodes that are `lost` or `regained`.
   *
   * @returns a function that removes the listener
   */
  on(name: ClientEvent, listener: Listener): () => void {
    readChoice<ClientEvent>('the event', name, ['lost', 'regained']);
    checkFunction('the listener', listener);
    return this.#calls.events.on(name, listener);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #clear(prefix: string): Promise<number> {
    const host = {
      router: this.#calls.router,
      timers: this.#runtime.timers,
      timeoutMs: this.#settings.timeoutMs,
      deleteMany: (keys: readonly Key[]) => this.deleteMany(keys),
    };
    this.#reader.forgetAll(prefix);
    try {
      return await clearPrefix(host, prefix);
    } finally {
      this.#reader.forgetAll(prefix);
    }
  }

  /** Names cannot be escaped, since programs rely on the stored keys. Warns once per client. */
  #warnOfSeparator(name: string): void {
    if (this.#hasWarnedOfName || !name.includes(':')) return;
    this.#hasWarnedOfName = true;
    const outer = name.slice(0, name.indexOf(':'));
    this.#runtime.warn?.(
      `the name '${name}' contains ':', so a namespace '${outer}' can read, overwrite and clear its keys; escape the name with encodeURIComponent(), or nest namespace() calls if that is intended`,
    );
  }

  #inPortions<Item, Result>(
    items: readonly Item[],
    run: (item: Item) => Promise<Result>,
  ): Promise<Result[]> {
    return inPortions(items, Math.min(PORTION_MAX, this.#settings.callsPerNodeMax), run);
  }
}
