/**
 * What the cache is told of writes to a source. Whoever reads from then on joins no load that began
 * before.
 */
import { CachectlError } from '../../cluster/errors.ts';
import type { ClientRuntime, Timer } from '../../runtime/index.ts';
import { type Codec, encodeWith } from '../codecs.ts';
import type { CachedValues } from '../reads/cached-values.ts';
import type { TagVersions } from '../reads/packing.ts';
import type { FillSettings } from '../reads/read-options.ts';
import type { Reader } from '../reads/reader.ts';
import { isStoredAs } from '../reads/stored-value.ts';
import { tagIn } from '../reads/tags.ts';
import { NewestWrites } from './newest-writes.ts';
import { UntilDone } from './until-done.ts';

export class CacheWrites {
  readonly newest: NewestWrites;
  /** Of each call to the cache. */
  readonly timeoutMs: number;
  readonly #values: CachedValues;
  readonly #reader: Pick<Reader, 'forget' | 'invalidateTags' | 'whileSaving'>;
  readonly #removals: UntilDone;
  readonly #invalidations: UntilDone;
  readonly #timers: ClientRuntime['timers'];
  /** Keys that are deleted again, by when. */
  readonly #again = new Map<string, Timer>();

  constructor(
    runtime: ClientRuntime,
    values: CachedValues,
    reader: Pick<Reader, 'forget' | 'invalidateTags' | 'whileSaving'>,
    timeoutMs: number,
  ) {
    this.timeoutMs = timeoutMs;
    this.newest = new NewestWrites(runtime, values.leases);
    this.#values = values;
    this.#reader = reader;
    this.#timers = runtime.timers;
    this.#removals = new UntilDone(runtime.timers, (key) => this.#remove(key));
    this.#invalidations = new UntilDone(runtime.timers, (tag) => reader.invalidateTags([tag]));
  }

  /** Deletes the key, and with it what is being loaded. Where it fails, it is tried again later. */
  async remove(key: string): Promise<void> {
    try {
      await this.#remove(key);
    } catch (error) {
      this.removeLater(key);
      throw error;
    }
  }

  /** Deletes the key as soon as the cache can be reached. */
  removeLater(key: string): void {
    this.#removals.add(key, undefined);
  }

  /**
   * Completes a failed deletion of a key or of a tag's version before the key is used again, so
   * that this client never reads what it has invalidated. Returns undefined if none is pending.
   */
  deleteOverdue(key: string | Uint8Array): Promise<void> | undefined {
    if (typeof key !== 'string') return undefined;
    const tag = tagIn(key);
    return tag === undefined
      ? this.#removals.runNow(key, this.#deleteKey)
      : this.#invalidations.runNow(tag, this.#deleteTag);
  }

  readonly #deleteKey = (key: string): Promise<void> => this.#values.remove(key);
  readonly #deleteTag = (tag: string): Promise<void> => this.#values.tags.invalidate([tag]);

  /** Where it fails, it is tried again later. */
  async invalidateTags(tags: readonly string[]): Promise<void> {
    try {
      await this.#reader.invalidateTags(tags);
    } catch (error) {
      for (const tag of tags) this.#invalidations.add(tag, undefined);
      throw error;
    }
  }

  /** The same, for a write that the source has: its caller is told so, and need not write again. */
  async removeSaved(key: string): Promise<void> {
    await this.remove(key).catch(untold);
  }

  /** Deletes the key after this time, with what was loaded from a source that was behind until then. */
  removeAgain(key: string, afterMs: number): void {
    this.#again.get(key)?.cancel();
    const timer = this.#timers.after(afterMs, () => {
      this.#again.delete(key);
      void this.removeSoon(key);
    });
    this.#again.set(key, timer);
  }

  /** Deletes the key, now or as soon as the cache can be reached. It does not reject. */
  async removeSoon(key: string): Promise<void> {
    await this.remove(key).catch((error: unknown) => this.#values.trouble(key, 'store', error));
  }

  async #remove(key: string): Promise<void> {
    this.#reader.forget(key);
    await this.#values.remove(key);
    this.#reader.forget(key);
  }

  /**
   * The source has got this value: anything else that the cache has of the key goes, and so does what
   * was loaded before. Undefined: all of it goes.
   */
  async confirm(key: string, encoded: Uint8Array | undefined): Promise<void> {
    if (encoded !== undefined) {
      const stored = await this.#values.peek(key).catch(() => undefined);
      if (stored !== undefined && isStoredAs(stored, encoded)) return;
    }
    await this.remove(key);
  }

  /** Stores what a codec has written; undefined deletes the key. */
  async put(
    key: string,
    encoded: Uint8Array | string | undefined,
    settings: FillSettings,
  ): Promise<void> {
    if (encoded === undefined) {
      await this.remove(key);
      return;
    }
    this.#reader.forget(key);
    await this.#values.put(key, encoded, settings);
    this.#reader.forget(key);
  }

  /**
   * Stores the value once `save` is done, if nobody has written the key since before; else deletes it.
   * Readers of other clients wait for it in the meantime, as for a load.
   */
  async putAfter(
    key: string,
    value: unknown,
    codec: Codec<unknown>,
    settings: FillSettings,
    save: () => Promise<void>,
  ): Promise<void> {
    const encoded = encodeWith(codec, value);
    this.warnOfLoss(key, codec, value, encoded);
    await this.#reader.whileSaving(key, () => this.#saveAndFill(key, encoded, settings, save));
  }

  /** Warns where the codec has not preserved the value. */
  warnOfLoss(
    key: string,
    codec: Codec<unknown>,
    value: unknown,
    encoded: Uint8Array | string,
  ): void {
    this.#values.warnOfLoss(key, codec, value, encoded);
  }

  async #saveAndFill(
    key: string,
    encoded: Uint8Array | string,
    settings: FillSettings,
    save: () => Promise<void>,
  ): Promise<void> {
    const values = this.#values;
    let token = '';
    let tags: TagVersions = {};
    try {
      await this.remove(key);
      tags = await values.tags.versions(settings.tags, settings);
      const wish = { graceMs: 0, windowMs: 0, loadMs: settings.loadTimeoutMs, isLoading: false };
      const found = await values.leases.get(key, wish);
      if (found.state === 'miss-won') token = found.token;
    } catch (error) {
      values.trouble(key, 'store', error);
    }
    try {
      await save();
    } catch (error) {
      values.giveBack(key, token);
      throw error;
    }
    if (token !== '') {
      const isStored = await values
        .fill(key, token, encoded, tags, settings)
        .catch((error: unknown) => values.trouble(key, 'store', error));
      if (isStored === true) return;
    }
    await this.removeSaved(key);
  }

  /** What was to be deleted later is deleted now. */
  async close(): Promise<void> {
    const keys = [...this.#again.keys()];
    for (const timer of this.#again.values()) timer.cancel();
    this.#again.clear();
    const retries = [this.#removals.flush(), this.#invalidations.flush()];
    await Promise.all([...retries, ...keys.map((key) => this.removeSoon(key))]);
    this.#removals.close();
    this.#invalidations.close();
  }
}

/** @throws the cache's error, which says that the write itself is safe */
export function untold(error: unknown): never {
  if (!(error instanceof CachectlError)) throw error;
  throw new CachectlError(
    error.code,
    `the write was saved, but the cache was not updated: ${error.message}`,
    {
      cause: error,
      hint: 'Do not retry the write. Other clients may read a stale value until this client reaches the cache.',
      details: { isSaved: true },
    },
  );
}
