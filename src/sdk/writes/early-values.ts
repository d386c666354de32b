/**
 * The cache's side of write-behind. A write is cached before it is saved; after the save, any other
 * cached value of the key is deleted. If another process has written the key since, the source gets
 * that newer write, however late this process saves.
 */
import { CachectlError } from '../../model/errors.ts';
import type { ClientRuntime } from '../../base/runtime/index.ts';
import { type Codec, decodeCopy } from '../codecs.ts';
import { inPortions, PORTION_MAX } from '../portions.ts';
import { withResolvers } from '../promises.ts';
import type { FillSettings } from '../reads/read-options.ts';
import type { CacheWrites } from './cache-writes.ts';
import { KeptValue } from './kept-value.ts';
import type { WrittenBytes } from './newest-writes.ts';
import { UntilDone } from './until-done.ts';
import type { Write } from './write-queue.ts';

type Writes<Value> = ReadonlyArray<Write<KeptValue<Value>>>;

export interface EarlyValuesOptions<Value> {
  readonly codec: Codec<Value>;
  readonly settings: FillSettings;
  /** Maps a store's key to its cache key. */
  readonly named: (key: string) => string;
  /** Returns the key's pending write, if any. */
  readonly find: (key: string) => KeptValue<Value> | undefined;
  /** Queues the write again. */
  readonly saveAgain: (key: string, kept: KeptValue<Value>) => Promise<void>;
  /** Reports a cache failure that no caller sees. */
  readonly onTrouble: (key: string, error: unknown) => void;
}

export class EarlyValues<Value> {
  readonly #clock: ClientRuntime['clock'];
  readonly #timers: ClientRuntime['timers'];
  readonly #cache: CacheWrites;
  readonly #options: EarlyValuesOptions<Value>;
  /** By key: the last of its serialized cache operations, and the update that has not started. */
  readonly #turns = new Map<string, Promise<unknown>>();
  readonly #tellings = new Map<string, Promise<void>>();
  /** Saved writes whose confirmation in the cache has failed. */
  readonly #unconfirmed: UntilDone<KeptValue<Value>>;

  constructor(
    { clock, timers }: ClientRuntime,
    cache: CacheWrites,
    options: EarlyValuesOptions<Value>,
  ) {
    this.#clock = clock;
    this.#timers = timers;
    this.#cache = cache;
    this.#options = options;
    this.#unconfirmed = new UntilDone(timers, (key, kept) => this.#confirmLate(key, kept));
  }

  /** @throws what the codec throws */
  keep(value: Value | undefined): KeptValue<Value> {
    return KeptValue.of(value, this.#options.codec, this.#clock.monotonicUs());
  }

  /** @param writtenUs when an earlier process accepted the write, in µs since the Unix epoch */
  async restore(bytes: WrittenBytes, writtenUs: number): Promise<KeptValue<Value>> {
    // A codec may return a promise despite its type; await it to catch its rejection.
    const value = bytes === undefined ? undefined : await decodeCopy(this.#options.codec, bytes);
    const ageUs = Math.max(0, this.#clock.wallUs() - writtenUs);
    const own = bytes === undefined ? undefined : Buffer.from(bytes);
    const kept = new KeptValue(value, own, this.#clock.monotonicUs() - ageUs);
    kept.isLate = true;
    return kept;
  }

  /**
   * Caches the key's latest pending write. Updates of one key are serialized, so that the cache
   * sees them in the same order as the source.
   */
  publish(key: string): Promise<void> {
    const waiting = this.#tellings.get(key);
    if (waiting !== undefined) return waiting;
    const { promise, resolve, reject } = withResolvers<void>();
    this.#tellings.set(key, promise);
    const { timeoutMs } = this.#cache;
    const untilUs = this.#clock.monotonicUs() + timeoutMs * 1000;
    /** Returns the write to cache, or undefined if it has been saved meanwhile. */
    const begin = (): KeptValue<Value> | undefined => {
      this.#tellings.delete(key);
      const kept = this.#options.find(key);
      if (kept !== undefined) kept.seen = this.#cache.newest.seen(this.#options.named(key));
      return kept;
    };
    // An earlier write may take many calls. Treat a timeout behind it like a cache outage.
    const giveUp = (): void => {
      begin();
      const message = `the cache has not confirmed an earlier write after ${timeoutMs} ms`;
      reject(new CachectlError('ERR_CACHECTL_TIMEOUT', message));
    };
    const timer = this.#turns.has(key) ? this.#timers.after(timeoutMs, giveUp) : undefined;
    this.#inTurn(key, async () => {
      if (this.#tellings.get(key) !== promise) return;
      timer?.cancel();
      const kept = begin();
      if (kept !== undefined) await this.#reportOn(key, kept, untilUs);
    }).then(resolve, reject);
    return promise;
  }

  /** Caches writes restored from the journal, unless other processes have superseded them. */
  async reportRestored(keys: readonly string[]): Promise<void> {
    await inPortions(keys, PORTION_MAX, async (key) => {
      await this.#inTurn(key, async () => {
        const kept = this.#options.find(key);
        if (kept === undefined) return;
        await this.#isOvertaken(key, kept);
        if (kept.isPublished) return;
        await this.#cache.put(this.#options.named(key), kept.bytes, this.#options.settings);
        kept.isPublished = true;
      }).catch((error: unknown) => this.#options.onTrouble(key, error));
    });
  }

  /** Returns the values to save, with newer writes of other processes in place of our own. */
  async forSource(writes: Writes<Value>): Promise<Array<Write<Value>>> {
    return Promise.all(
      writes.map(async ([key, kept]) => {
        // A value cached after its save might overwrite a newer one, and would have to be deleted.
        await this.#turns.get(key)?.catch(() => {});
        if (kept !== undefined && (kept.isLate || kept.count === undefined)) {
          await this.#isOvertaken(key, kept).catch((error: unknown) => {
            this.#options.onTrouble(key, error);
          });
        }
        return [key, await kept?.forSource(this.#options.codec)] as const;
      }),
    );
  }

  /**
   * Called after a save. Deletes any other cached value before this process reads the key again:
   * others may have loaded the previous value while the write was queued, or caching it failed.
   *
   * @returns concurrent writes of other processes, which this save may have overwritten
   */
  async confirm(writes: Writes<Value>): Promise<Writes<Value>> {
    const overtaken = await Promise.all(
      writes.map(async ([key, kept]) => {
        if (kept === undefined) return false;
        // An earlier unconfirmed write would be compared by age, and might be saved again.
        this.#unconfirmed.delete(key);
        try {
          return await this.#confirmOne(key, kept);
        } catch (error) {
          this.#options.onTrouble(key, error);
          this.#unconfirmed.add(key, kept);
          // Updating the note takes several calls, which may keep failing. Delete the stale value
          // independently.
          this.#cache.removeLater(this.#options.named(key));
          return false;
        }
      }),
    );
    return writes.filter((_write, at) => overtaken[at]);
  }

  close(): void {
    this.#unconfirmed.close();
  }

  /** Removes dropped writes from the cache, so that they are not read as if saved. */
  giveUp(writes: Writes<Value>): void {
    for (const [key, kept] of writes) {
      const name = this.#options.named(key);
      this.#cache.remove(name).catch(() => {});
      if (kept !== undefined) this.#cache.newest.forget(name, kept.bytes).catch(() => {});
    }
  }

  /** @param untilUs the deadline for retries of the note */
  async #reportOn(key: string, kept: KeptValue<Value>, untilUs: number): Promise<void> {
    const { named, settings, onTrouble } = this.#options;
    const name = named(key);
    const isLate = (): boolean => this.#clock.monotonicUs() > untilUs;
    const onNote = (id: number): void => this.#noted(key, kept, id);
    // The value matters more: if only the note fails, it is retried before the save.
    const noting = this.#cache.newest.add(name, kept.bytes, { isLate, onNote }).then(
      (count) => (kept.count = count),
      (error: unknown) => onTrouble(key, error),
    );
    const putting = this.#cache
      .put(name, kept.bytes, settings)
      .then(() => (kept.isPublished = true));
    // No call may be in flight when the next write starts, possibly in another process.
    await Promise.allSettled([noting, putting]);
    await putting;
  }

  /** The next write may already be queued. It must not mistake this note for a newer write. */
  #noted(key: string, kept: KeptValue<Value>, id: number): void {
    const next = this.#options.find(key);
    if (next !== undefined && next !== kept) next.seen = [...next.seen, id];
  }

  /** @returns whether the write, which may have been replaced, must be saved again */
  #confirmOne(key: string, kept: KeptValue<Value>): Promise<boolean> {
    return this.#inTurn(key, async () => {
      // A newer write is cached and confirmed separately.
      if ((this.#options.find(key) ?? kept) !== kept) return false;
      // Others may have updated the source and deleted the key before this value was cached.
      const bytes = kept.wasReportedBefore ? kept.bytes : undefined;
      const isOvertaken = await this.#isOvertaken(key, kept);
      if (!isOvertaken) await this.#cache.confirm(this.#options.named(key), bytes);
      return isOvertaken;
    });
  }

  /** Retries a confirmation that failed because the cache was unavailable. */
  async #confirmLate(key: string, kept: KeptValue<Value>): Promise<void> {
    if (await this.#confirmOne(key, kept)) await this.#options.saveAgain(key, kept);
  }

  /**
   * Whether another process has written the key since, or may have saved without seeing this write.
   * `kept` then holds the newer of the two.
   */
  async #isOvertaken(key: string, kept: KeptValue<Value>): Promise<boolean> {
    const { bytes, count, seen, sinceUs } = kept;
    const newest = await this.#cache.newest.compare(this.#options.named(key), {
      bytes,
      count,
      seen,
      ageMs: () => (this.#clock.monotonicUs() - sinceUs) / 1000,
      onNote: (id) => this.#noted(key, kept, id),
    });
    kept.count = newest.count;
    return (await this.#becomes(key, kept, newest.bytes)) || newest.hasOthers;
  }

  /** A value that this store's codec cannot decode is left for its writer to save. */
  async #becomes(key: string, kept: KeptValue<Value>, newest: WrittenBytes): Promise<boolean> {
    try {
      return await kept.become(newest, this.#options.codec);
    } catch (error) {
      this.#options.onTrouble(key, error);
      return false;
    }
  }

  #inTurn<Result>(key: string, run: () => Promise<Result>): Promise<Result> {
    const turn = (this.#turns.get(key) ?? Promise.resolve()).then(run, run);
    this.#turns.set(key, turn);
    const end = (): void => {
      if (this.#turns.get(key) === turn) this.#turns.delete(key);
    };
    turn.then(end, end);
    return turn;
  }
}
