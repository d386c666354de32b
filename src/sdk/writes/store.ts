/**
 * A store reads and writes a source through the cache, in one of three modes:
 *
 * - `aside`: saves, then deletes the key, so that the next read loads it.
 * - `through`: takes a fill lease, saves, then stores the value. If the key was written meanwhile,
 *   it is deleted instead, so concurrent writers never leave a stale value.
 * - `behind`: caches the value and resolves; it is saved later, in a batch (`write-behind.ts`).
 *
 * If the cache cannot be updated, a write rejects with `details.isSaved`: it is or will be saved,
 * and the cache may serve a stale value until the client reaches it.
 */
import { CachectlError } from '../../model/errors.ts';
import type { ClientRuntime } from '../../base/runtime/index.ts';
import { CHANNELS } from '../channels.ts';
import { type Codec, codecs } from '../codecs.ts';
import { notifyListener } from '../events.ts';
import type { LoadMany } from '../reads/load-many.ts';
import type { FillOptions, FillSettings, LoadContext } from '../reads/read-options.ts';
import type { Reader } from '../reads/reader.ts';
import { checkSignal, type Signal } from '../signals.ts';
import {
  checkFunction,
  checkNames,
  checkText,
  checkUnicode,
  definedOf,
  type Duration,
  readChoice,
  readCount,
  readDuration,
  refuse,
} from '../values.ts';
import { type CacheWrites, failAfterSave } from './cache-writes.ts';
import { EarlyValues } from './early-values.ts';
import type { KeptValue } from './kept-value.ts';
import { WriteBehind, type WriteBehindSettings } from './write-behind.ts';
import type { Write } from './write-queue.ts';

export interface BehindOptions<Value> {
  /** Limit for pending keys. Further writes are rejected. Default 10,000. */
  readonly queueMax?: number;
  /** Limit for the writes in one call of `save`. Default 100. */
  readonly batchMax?: number;
  /** How long to collect writes before saving. Default 100 ms. */
  readonly every?: Duration;
  /**
   * Attempts before a write is dropped. A failing batch is split first, so that only writes that
   * fail alone are dropped. Default 10; with a journal, unlimited.
   */
  readonly attemptsMax?: number;
  /**
   * A directory for the journal. Writes resolve once they are on disk, and the next process saves
   * any that remain. Default: pending writes are kept only in memory.
   */
  readonly journal?: string;
  /** Called with the dropped writes and the last error. */
  readonly onGivenUp?: (
    writes: ReadonlyArray<Write<Value>>,
    error: unknown,
  ) => Promise<void> | void;
}

export interface StoreOptions<Value> extends Omit<FillOptions<Value>, 'load' | 'signal'> {
  /** Prefixes the store's cache keys with `name:`. Unnamed stores share one keyspace. */
  readonly name?: string;
  readonly load: (
    key: string,
    context: LoadContext,
  ) => Promise<Value | undefined> | Value | undefined;
  /** Loads many keys in one call, for `getMany`. Default: `load` is called for each key. */
  readonly loadMany?: LoadMany<Value>;
  /**
   * Saves these writes to the source; `undefined` is a deletion. Must reject unless all were saved.
   */
  readonly save: (writes: ReadonlyArray<Write<Value>>) => Promise<void> | void;
  /** How writes reach the cache and the source. Default `aside`. */
  readonly write?: 'aside' | 'through' | 'behind';
  readonly behind?: BehindOptions<Value>;
}

export interface StoreReadOptions {
  /** Aborts this caller's wait. The load continues for others. */
  readonly signal?: Signal;
}

export const BEHIND_DEFAULTS = Object.freeze({
  queueMax: 10_000,
  batchMax: 100,
  every: 100,
  attemptsMax: 10,
} satisfies BehindOptions<unknown>);

export class CacheStore<Value> {
  readonly #reader: Reader;
  readonly #cache: CacheWrites;
  readonly #options: StoreOptions<Value>;
  readonly #settings: FillSettings;
  readonly #behind: WriteBehind<KeptValue<Value>>;
  readonly #early: EarlyValues<Value>;
  #isClosed = false;

  constructor(
    runtime: ClientRuntime,
    reader: Reader,
    cache: CacheWrites,
    options: StoreOptions<Value>,
    settings: FillSettings,
  ) {
    this.#reader = reader;
    this.#cache = cache;
    this.#options = options;
    this.#settings = settings;
    const write = readChoice('write', options.write ?? 'aside', ['aside', 'through', 'behind']);
    const behind = readBehind(options.behind ?? {});
    if (behind.journal !== undefined && write !== 'behind') {
      throw refuse('write', write, "'behind', the only mode with a journal");
    }
    this.#early = new EarlyValues<Value>(runtime, cache, {
      codec: this.#codec,
      settings,
      named: (key) => this.#named(key),
      find: (key) => this.#behind.find(key)?.value,
      saveAgain: (key, kept) => this.#behind.addAgain(key, kept),
      onTrouble: (key, trouble) =>
        CHANNELS.trouble.publish({ key, during: 'store', error: trouble }),
    });
    this.#behind = new WriteBehind<KeptValue<Value>>(runtime, behind, {
      encode: (kept) => kept.bytes,
      decode: (bytes, writtenUs) => this.#early.restore(bytes, writtenUs),
      save: async (writes) => options.save(await this.#early.forSource(writes)),
      onRestored: (keys) => void this.#early.reportRestored(keys),
      onSaved: (writes) => this.#early.confirm(writes),
      onGivenUp: (writes, error) => this.#onGivenUp(writes, error),
    });
  }

  /** Number of writes not yet saved to the source. */
  get waiting(): number {
    return this.#behind.length;
  }

  /**
   * Keys whose writes the source rejects while it accepts others. They are retried occasionally.
   */
  get refused(): readonly string[] {
    return this.#behind.refused;
  }

  /** Number of accepted writes that were later dropped. */
  get givenUp(): number {
    return this.#behind.givenUp;
  }

  /**
   * Resolves once writes can be accepted. Await it at startup if another process may still hold the
   * journal.
   *
   * @throws {CachectlError} `ERR_CACHECTL_CONFLICT` if the journal is locked, or another journal
   * error
   */
  ready(): Promise<void> {
    return this.#behind.ready();
  }

  /** Returns the value from the cache or the source, taking pending writes into account. */
  async get(key: string, options: StoreReadOptions = {}): Promise<Value | undefined> {
    checkText('key', key);
    // If the method is passed to `map`, its second argument is the index.
    if (typeof options !== 'number') checkNames('get', options, ['signal']);
    const { signal } = options;
    if (signal !== undefined) checkSignal(signal);
    await this.#behind.whenKnown();
    const pending = this.#behind.find(key);
    if (pending !== undefined) {
      return pending.value?.forReader(this.#codec, this.#options.schema);
    }
    const { load, ...own } = this.#options;
    const fill: FillOptions<unknown> = {
      ...own,
      ...(signal === undefined ? {} : { signal }),
      load: (context) => load(key, { ...context, key }),
    };
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- as the codec gives it back
    return (await this.#reader.read(this.#named(key), fill, this.#settings)) as Value | undefined;
  }

  /** Returns one result per key, in order. */
  async getMany(
    keys: readonly string[],
    options: StoreReadOptions = {},
  ): Promise<Array<Value | undefined>> {
    const isList: boolean = Array.isArray(keys);
    if (!isList) throw refuse('keys', keys, 'a list of keys');
    const { load: _load, loadMany, ...own } = this.#options;
    if (loadMany === undefined) return Promise.all(keys.map((key) => this.get(key, options)));
    for (const key of keys) checkText('a key', key);
    checkNames('getMany', options, ['signal']);
    const { signal } = options;
    if (signal !== undefined) checkSignal(signal);
    await this.#behind.whenKnown();
    const asked = keys.filter((key) => this.#behind.find(key) === undefined);
    const fill = { ...own, ...(signal === undefined ? {} : { signal }) };
    const named = (key: string): string => this.#named(key);
    const found = await this.#reader.readMany(asked, named, loadMany, fill, this.#settings);
    const byKey = new Map(asked.map((key, at) => [key, found[at]]));
    return Promise.all(
      keys.map(async (key) => {
        // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- as the codec gives it back
        if (byKey.has(key)) return byKey.get(key) as Value | undefined;
        return this.get(key, options);
      }),
    );
  }

  async set(key: string, value: Value): Promise<void> {
    const hint = 'Use delete to remove a key.';
    if (value === undefined) throw refuse('the value', value, 'a value that can be stored', hint);
    return this.#write(key, value);
  }

  delete(key: string): Promise<void> {
    return this.#write(key, undefined);
  }

  /** Resolves when every currently pending write is saved, set aside or dropped. */
  flush(): Promise<void> {
    return this.#behind.flush();
  }

  /** Stops accepting writes, and saves the pending ones. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#behind.close();
    this.#early.close();
  }

  async #write(key: string, value: Value | undefined): Promise<void> {
    checkText('key', key);
    if (this.#isClosed)
      throw new CachectlError('ERR_CACHECTL_CLOSED', 'the client has been closed');
    const { write = 'aside', save, behind } = this.#options;
    if (write === 'behind') {
      if (behind?.journal !== undefined) checkUnicode('key', key);
      // Reject a value that cannot be encoded before the cache or the source sees it.
      const kept = this.#early.keep(value);
      if (kept.bytes !== undefined) this.#cache.warnOfLoss(key, this.#codec, value, kept.bytes);
      await this.#behind.add(key, kept);
      // With a journal the write is durable, and the cache is updated once it is reachable.
      const onError = (error: unknown): void => {
        CHANNELS.trouble.publish({ key, during: 'store', error });
      };
      const publishing = this.#early.publish(key);
      await (behind?.journal === undefined
        ? publishing.catch(failAfterSave)
        : publishing.catch(onError));
    } else if (write === 'through' && value !== undefined) {
      await this.#cache.putAfter(this.#named(key), value, this.#codec, this.#settings, async () =>
        save([[key, value]]),
      );
    } else {
      await save([[key, value]]);
      await this.#cache.removeSaved(this.#named(key));
    }
  }

  #onGivenUp(writes: ReadonlyArray<Write<KeptValue<Value>>>, error: unknown): void {
    this.#early.giveUp(writes);
    const lost = writes.map(([key, kept]) => [key, kept?.offered] as const);
    void notifyListener(writes[0][0], () => this.#options.behind?.onGivenUp?.(lost, error));
  }

  /** Maps a store's key to its cache key. */
  #named(key: string): string {
    const { name } = this.#options;
    return name === undefined ? key : `${name}:${key}`;
  }

  get #codec(): Codec<Value> {
    return this.#options.codec ?? codecs.json<Value>();
  }
}

function readBehind(options: BehindOptions<never>): WriteBehindSettings {
  checkNames('behind', options, [...Object.keys(BEHIND_DEFAULTS), 'journal', 'onGivenUp']);
  const given = { ...BEHIND_DEFAULTS, ...definedOf(options) };
  const { journal, onGivenUp } = given;
  if (onGivenUp !== undefined) checkFunction('behind.onGivenUp', onGivenUp);
  if (journal !== undefined && (typeof journal !== 'string' || journal === '')) {
    throw refuse('behind.journal', journal, 'the path of a directory');
  }
  return {
    journal,
    queueMax: readCount('behind.queueMax', given.queueMax),
    batchMax: readCount('behind.batchMax', given.batchMax),
    everyMs: readDuration('behind.every', given.every),
    attemptsMax:
      journal !== undefined && options.attemptsMax === undefined
        ? Infinity
        : readCount('behind.attemptsMax', given.attemptsMax),
  };
}
