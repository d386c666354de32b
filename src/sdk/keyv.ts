/**
 * `cachectl/keyv`: a storage adapter for Keyv, and so for cache-manager and NestJS.
 *
 * Keyv duck-types its adapters, so this does not import it, and works with versions 5 and 6. Both
 * pass strings, and times in milliseconds. Version 6 requires methods to be declared `async`.
 *
 * An adapter holds the namespace of one Keyv: two would read and clear each other's keys.
 */
import { CachectlError } from '../model/errors.ts';
import type { CacheClient } from './client.ts';
import { codecs } from './codecs.ts';
import type { CacheNamespace } from './namespace.ts';
import { inPortions } from './portions.ts';
import { DURATION_MS_MAX, refuse } from './values.ts';

interface Entry {
  readonly key: string;
  readonly value: unknown;
  readonly ttl?: number | undefined;
}

const NAMESPACE = 'keyv';
/** Below a client's limit for calls in flight to one node, unless that is set very low. */
const ENTRIES_AT_ONCE = 100;
/** Keyv reports a failed deletion like that of a missing key, so its caller would not retry. */
const KEEP_TRYING = { keepTrying: true } as const;
const OUTAGES: ReadonlySet<string> = new Set([
  'ERR_CACHECTL_CONNECT',
  'ERR_CACHECTL_TIMEOUT',
  'ERR_CACHECTL_OVERLOADED',
]);
const text = codecs.text();

export class KeyvStorage {
  readonly #cache: Pick<CacheClient, 'namespace' | 'close'>;
  #name = NAMESPACE;
  #isOfVersion6 = false;
  #keys: CacheNamespace;
  #isClearOverdue = false;
  #retrying: Promise<boolean> | undefined;
  /** Emits an error on the owning Keyv; undefined until there is one. */
  #emit: ((error: unknown) => void) | undefined;

  /** @param cache is closed by `disconnect` */
  constructor(cache: Pick<CacheClient, 'namespace' | 'close'>) {
    const isClient = typeof cache?.namespace === 'function' && typeof cache.close === 'function';
    if (!isClient)
      throw refuse('the argument of KeyvStorage', cache, 'a client returned by connect()');
    this.#cache = cache;
    this.#keys = cache.namespace(NAMESPACE);
  }

  /** Only Keyv 6 reads this property, which tells the adapter which result types to return. */
  get capabilities(): undefined {
    this.#isOfVersion6 = true;
    return undefined;
  }

  get namespace(): string {
    return this.#name;
  }

  /** Set by Keyv. Default: `keyv`. */
  set namespace(name: string | undefined) {
    this.#name = name ?? NAMESPACE;
    // Keys of `a` must not be those of `a:b`.
    const prefix = this.#name.replaceAll('%', '%25').replaceAll(':', '%3A');
    this.#keys = this.#cache.namespace(prefix);
  }

  /** Called by Keyv to subscribe to errors. */
  on(_event: string, emit: (error: unknown) => void): this {
    if (this.#emit !== undefined) {
      const message = 'this KeyvStorage belongs to another Keyv, and has its namespace';
      throw new CachectlError('ERR_CACHECTL_VALUE', message, { hint: 'Create one for each Keyv.' });
    }
    this.#emit = emit;
    return this;
  }

  async get(key: string): Promise<string | undefined> {
    return textOf((await this.#read([key]))[0]);
  }

  async getMany(keys: readonly string[]): Promise<Array<string | undefined>> {
    return (await this.#read(keys)).map(textOf);
  }

  async has(key: string): Promise<boolean> {
    return (await this.#read([key]))[0] !== undefined;
  }

  async hasMany(keys: readonly string[]): Promise<boolean[]> {
    return (await this.#read(keys)).map((value) => value !== undefined);
  }

  async set(key: string, value: unknown, ttlMs?: number): Promise<boolean> {
    if (typeof value !== 'string') {
      throw refuse('the value', value, 'text', "Leave Keyv's serialization on.");
    }
    if (this.#isClearOverdue && !(await this.#retryClear())) return false;
    return this.#unlessAway(this.#keys.set(key, value, lifeOf(ttlMs)), false);
  }

  async setMany(entries: readonly Entry[]): Promise<boolean[]> {
    return inPortions(entries, ENTRIES_AT_ONCE, ({ key, value, ttl }) => this.set(key, value, ttl));
  }

  async delete(key: string): Promise<boolean> {
    return this.#unlessAway(this.#keys.delete(key, KEEP_TRYING), false);
  }

  /** For Keyv 6, whether each key existed; otherwise whether any did. */
  deleteMany(keys: readonly string[]): Promise<boolean>;
  async deleteMany(keys: readonly string[]): Promise<boolean | boolean[]> {
    let sent = 0;
    const deleting = inPortions(keys, ENTRIES_AT_ONCE, (key) => {
      sent++;
      return this.#keys.delete(key, KEEP_TRYING);
    }).catch(async (error: unknown) => {
      await this.#keys.deleteMany(keys.slice(sent), KEEP_TRYING);
      throw error;
    });
    const existed = await this.#unlessAway(
      deleting,
      keys.map(() => false),
    );
    return this.#isOfVersion6 ? existed : existed.includes(true);
  }

  /** Deletes only the keys of this namespace. After an outage, the next read or write repeats it. */
  async clear(): Promise<void> {
    const clearing = this.#keys.clear().then(
      () => void (this.#isClearOverdue = false),
      (error: unknown) => {
        // A server that refuses SCAN would refuse every retry.
        this.#isClearOverdue = error instanceof CachectlError && OUTAGES.has(error.code);
        throw error;
      },
    );
    await this.#unlessAway(clearing, undefined);
  }

  #retryClear(): Promise<boolean> {
    this.#retrying ??= this.clear()
      .then(() => !this.#isClearOverdue)
      .finally(() => (this.#retrying = undefined));
    return this.#retrying;
  }

  async #read(keys: readonly string[]): Promise<Array<Uint8Array | undefined>> {
    if (this.#isClearOverdue && !(await this.#retryClear())) return keys.map(() => undefined);
    return this.#keys.getMany(keys);
  }

  /** Closes the client, including for its other users. */
  async disconnect(): Promise<void> {
    await this.#cache.close();
  }

  /**
   * Emits a cache failure on Keyv, and resolves with `otherwise`. Keyv 6 throws errors that have no
   * listener, which would make a service fail with its cache.
   */
  async #unlessAway<Result>(writing: Promise<Result>, otherwise: Result): Promise<Result> {
    try {
      return await writing;
    } catch (error) {
      if (!(error instanceof CachectlError) || error.code === 'ERR_CACHECTL_VALUE') throw error;
      try {
        this.#emit?.(error);
      } catch {
        // There is no listener.
      }
      return otherwise;
    }
  }
}

function textOf(bytes: Uint8Array | undefined): string | undefined {
  return bytes === undefined ? undefined : text.decode(bytes);
}

/**
 * By Keyv's conventions, 0 and the largest number mean no expiry. A past expiry takes effect at
 * once.
 */
function lifeOf(ttlMs: number | undefined): { readonly ttl?: number } {
  if (ttlMs === undefined || ttlMs === 0) return {};
  return { ttl: Math.min(Math.max(ttlMs, 1), DURATION_MS_MAX) };
}
