/**
 * Updates the cache for writes to a source. Later reads never join a load from before the write.
 */
import { CachectlError } from '../../model/errors.ts';
import type { ClientRuntime, Timer } from '../../base/runtime/index.ts';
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
  /** Timeout of each cache call. */
  readonly timeoutMs: number;
  readonly #values: CachedValues;
  readonly #reader: Pick<Reader, 'forget' | 'invalidateTags' | 'whileSaving'>;
  readonly #removals: UntilDone;
  readonly #invalidations: UntilDone;
  readonly #markers: UntilDone;
  readonly #timers: ClientRuntime['timers'];
  /** Timers of the delayed second deletions, by key. */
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
    this.#removals = new UntilDone(runtime.timers, (key) => this.#removeAfter(undefined, key));
    this.#invalidations = new UntilDone(runtime.timers, (tag) => reader.invalidateTags([tag]));
    this.#markers = new UntilDone(runtime.timers, async (key) => {
      await values.markDeleted(key);
      await this.#remove(key);
    });
  }

  /** Deletes the key and invalidates its loads. A failure is also retried in the background. */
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
   * Keeps readers from the entry that 0.2.0 may have stored for a wrapped call. It does not reject: a
   * failure is retried in the background.
   */
  async markDeleted(key: string): Promise<void> {
    await this.#values.markDeleted(key).catch((error: unknown) => {
      this.#values.trouble(key, 'store', error);
      // An ACL user who cannot access the marker uses no such entry.
      const isDenied = error instanceof CachectlError && error.code === 'ERR_CACHECTL_AUTH';
      if (!isDenied) this.#markers.add(key, undefined);
    });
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

  /** The `deleteOverdue` that calls on the key are waiting for, if any. */
  awaitedDeletion(key: string | Uint8Array): Promise<void> | undefined {
    return typeof key === 'string' ? this.#removals.awaited(key) : undefined;
  }

  readonly #deleteKey = (key: string): Promise<void> => this.#values.remove(key);
  readonly #deleteTag = (tag: string): Promise<void> => this.#values.tags.invalidate([tag]);

  /** A failure is also retried in the background. */
  async invalidateTags(tags: readonly string[]): Promise<void> {
    try {
      await this.#reader.invalidateTags(tags);
    } catch (error) {
      for (const tag of tags) this.#invalidations.add(tag, undefined);
      throw error;
    }
  }

  /** Like `remove`, after a save: its error tells the caller not to repeat the write. */
  async removeSaved(key: string): Promise<void> {
    await this.remove(key).catch(failAfterSave);
  }

  /** Deletes the key again after a delay, to drop values loaded from a lagging source. */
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

  /** It does not overtake an earlier write that waits. */
  #remove(key: string): Promise<void> {
    return this.#removeAfter(this.awaitedDeletion(key), key);
  }

  async #removeAfter(first: Promise<void> | undefined, key: string): Promise<void> {
    this.#reader.forget(key);
    if (first !== undefined) await first;
    await this.#values.remove(key);
    this.#reader.forget(key);
  }

  /**
   * Called after a save: deletes the key unless it holds the saved value. If `encoded` is
   * undefined, it always deletes.
   */
  async confirm(key: string, encoded: Uint8Array | undefined): Promise<void> {
    if (encoded !== undefined) {
      const stored = await this.#values.peek(key).catch(() => undefined);
      if (stored !== undefined && isStoredAs(stored, encoded)) return;
    }
    await this.remove(key);
  }

  /** Stores an encoded value; undefined deletes the key. */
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
   * Stores the value after `save`, or deletes the key if it was written meanwhile. Readers in other
   * clients wait for it, as for a load.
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

  /** Warns if the codec has not preserved the value. */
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
      const request = { graceMs: 0, windowMs: 0, loadMs: settings.loadTimeoutMs, isLoading: false };
      const found = await values.leases.get(key, request);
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

  /** Runs delayed deletions and pending retries now. */
  async close(): Promise<void> {
    const keys = [...this.#again.keys()];
    for (const timer of this.#again.values()) timer.cancel();
    this.#again.clear();
    const retries = [this.#removals.flush(), this.#invalidations.flush(), this.#markers.flush()];
    await Promise.all([...retries, ...keys.map((key) => this.removeSoon(key))]);
    this.#removals.close();
    this.#invalidations.close();
    this.#markers.close();
  }
}

/** @throws the cache's error, reworded to say that the write was saved */
export function failAfterSave(error: unknown): never {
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
