/** Stores a source's values in the cache, with their tags and TTLs, for both reads and writes. */
import type { ClientRuntime } from '../../base/runtime/index.ts';
import { CHANNELS } from '../channels.ts';
import { type Codec, lossOf } from '../codecs.ts';
import type { Ask } from '../nodes/call.ts';
import { deletionMarkerOf, MARKER_TTL_MS } from './call-names.ts';
import { type FoundPacked, LeaseProtocol } from './lease-protocol.ts';
import { pack, type TagVersions } from './packing.ts';
import type { FillSettings } from './read-options.ts';
import { Tags } from './tags.ts';

/** Enough time for another client to finish discarding a value. */
const DISCARD_TRIES = 10;
const DISCARD_PAUSE_MS = 5;
const WARNINGS_MAX = 20;

/** Whether a token was still valid after its load. Undefined if the cache failed; never rejects. */
export type TokenCheck = Promise<boolean | void>;

export class CachedValues {
  readonly leases: LeaseProtocol;
  readonly tags: Tags;
  /** Loaded values that were not stored, because the key was written or the token had expired. */
  fillsOutdated = 0;
  readonly #runtime: ClientRuntime;
  readonly #ask: Ask;
  /** Background stores in flight. */
  readonly #storing = new Set<Promise<unknown>>();
  readonly #warned = new Set<string>();

  /** @param callsMax limit for calls in flight to one node */
  constructor(runtime: ClientRuntime, ask: Ask, callsMax: number) {
    this.#runtime = runtime;
    this.#ask = ask;
    this.leases = new LeaseProtocol(runtime.clock, ask);
    this.tags = new Tags(runtime, ask, callsMax);
  }

  /** Deletes the key unconditionally. */
  async remove(key: string): Promise<void> {
    await this.#ask(key, ['DEL', key]);
  }

  /** Records that a wrapped call was deleted by name. */
  async markDeleted(key: string): Promise<void> {
    const marker = deletionMarkerOf(key);
    if (marker !== undefined)
      await this.#ask(marker, ['SET', marker, '', 'PX', `${MARKER_TTL_MS}`]);
  }

  /** Whether a wrapped call may have been deleted by name within the last `withinMs`. */
  async mayBeDeleted(key: string, withinMs: number): Promise<boolean> {
    const marker = deletionMarkerOf(key);
    if (marker === undefined || withinMs > MARKER_TTL_MS) return true;
    return (await this.peek(marker)) !== undefined;
  }

  /**
   * Deletes an unusable value. Only one of the readers that find it does so: a second deletion
   * would invalidate the faster reader's load, and no value would be stored.
   *
   * @returns the key's state, or undefined if it must be read again
   */
  async discard(
    key: string,
    unusable: Uint8Array,
    loadMs: number,
  ): Promise<Extract<FoundPacked, { state: 'miss-won' | 'miss-wait' }> | undefined> {
    for (let tries = 0; tries < DISCARD_TRIES; tries++) {
      const found = await this.leases.claim(key, loadMs);
      if (found.state === 'miss-won' || found.state === 'miss-wait') return found;
      const token = found.state === 'stale' ? found.token : undefined;
      const stored = found.state === 'negative' ? found.packed : found.value;
      if (Buffer.compare(stored, unusable) !== 0) {
        this.giveBack(key, token);
        return undefined;
      }
      if (found.state !== 'stale' || token !== undefined) break;
      await new Promise<void>((resolve) => {
        this.#runtime.timers.after(DISCARD_PAUSE_MS, resolve);
      });
    }
    await this.remove(key);
    return undefined;
  }

  /** Reads the stored bytes from the node. */
  async peek(key: string): Promise<Uint8Array | undefined> {
    // Not `GET`, which the near cache may answer.
    const stored = await this.#ask(key, ['GETEX', key]);
    return stored instanceof Uint8Array ? stored : undefined;
  }

  /** Whether the key's node answers now. */
  isReachable(key: string): Promise<boolean> {
    return this.#ask(key, ['PTTL', key]).then(
      () => true,
      () => false,
    );
  }

  /** Stores a value unconditionally. */
  async put(key: string, encoded: Uint8Array | string, settings: FillSettings): Promise<void> {
    const tags = await this.tags.versions(settings.tags, settings);
    const packed = pack(encoded, tags, settings);
    this.#prolong(key, tags, settings);
    await this.#ask(key, ['SET', key, packed, 'PX', String(this.#livesMs(settings))]);
  }

  /** @returns whether it was stored; false if the key was written since the token was issued */
  fill(
    key: string,
    token: string,
    encoded: Uint8Array | string,
    tags: TagVersions,
    settings: FillSettings,
  ): Promise<boolean> {
    const packed = pack(encoded, tags, settings);
    this.#prolong(key, tags, settings);
    return this.leases.set(key, token, packed, this.#livesMs(settings));
  }

  /** Like `fill`, in the background. If the node refuses the value, the token is released. */
  fillSoon(
    key: string,
    token: string,
    encoded: Uint8Array,
    tags: TagVersions,
    settings: FillSettings,
  ): TokenCheck {
    return this.#inBackground(key, async () => {
      try {
        const isStored = await this.fill(key, token, encoded, tags, settings);
        if (!isStored) this.fillsOutdated++;
        return isStored;
      } catch (error) {
        this.giveBack(key, token);
        throw error;
      }
    });
  }

  /**
   * Records that the source has no value, for `negativeTtl`.
   *
   * @param isReplacing whether the cache has a stale value, which is deleted
   */
  forgetSoon(
    key: string,
    token: string,
    tags: TagVersions,
    settings: FillSettings,
    isReplacing: boolean,
  ): TokenCheck {
    const { negativeTtlMs } = settings;
    if (!isReplacing && (token === '' || negativeTtlMs === 0)) {
      return this.release(key, token);
    }
    return this.#inBackground(key, async () => {
      this.#prolong(key, tags, settings);
      const livesMs = Math.max(1, negativeTtlMs);
      const note = pack('', tags, { ...settings, graceMs: 0, compressAbove: Infinity });
      let isStored: boolean;
      try {
        isStored = await this.leases.setAbsent(key, token, note, livesMs);
      } catch (error) {
        // Nodes of earlier releases refuse the note. Then only delete the stale value.
        if (note.length === 0) throw error;
        isStored = await this.leases.setAbsent(key, token, new Uint8Array(), 1);
      }
      if (!isStored) this.fillsOutdated++;
      return isStored;
    });
  }

  /** Releases a token, so that others may load the key. */
  giveBack(key: string, token: string | undefined): void {
    if (token !== undefined && token !== '') void this.release(key, token);
  }

  /** Like `giveBack`, for a token that was used for a load. */
  release(key: string, token: string): TokenCheck {
    return this.#inBackground(key, () => this.leases.drop(key, token));
  }

  /** Reports a cache failure that no caller sees. */
  trouble(key: string, during: 'read' | 'store' | 'decode' | 'encode', error: unknown): void {
    if (CHANNELS.trouble.hasSubscribers) CHANNELS.trouble.publish({ key, during, error });
  }

  /** Warns if the codec has not preserved the value. */
  warnOfLoss(
    key: string,
    codec: Codec<unknown>,
    value: unknown,
    encoded: Uint8Array | string,
  ): void {
    const loss = lossOf(codec, value, encoded);
    if (loss !== undefined) this.warn(key, 'is not stored in full', new TypeError(loss));
  }

  /** Reports a value that could not be encoded: always as trouble, and once per cause as a warning. */
  warn(key: string, outcome: string, error: unknown): void {
    this.trouble(key, 'encode', error);
    const cause = error instanceof Error ? error.message : String(error);
    if (this.#warned.has(cause) || this.#warned.size >= WARNINGS_MAX) return;
    this.#warned.add(cause);
    this.#runtime.warn?.(`the value of '${key}' ${outcome}: ${cause}`);
  }

  /** Resolves once no background store is in flight. */
  async whenStored(): Promise<void> {
    while (this.#storing.size > 0) await Promise.all(this.#storing);
  }

  /** Extends the TTLs of the tag versions, since their expiry would invalidate the value. */
  #prolong(key: string, tags: TagVersions, settings: FillSettings): void {
    void this.#inBackground(key, () => this.tags.prolong(tags, settings));
  }

  #livesMs({ ttlMs, jitter, graceMs }: FillSettings): number {
    const draw = this.#runtime.random.uint32() / 2 ** 32;
    return Math.max(1, Math.round(ttlMs * (1 - jitter * draw)) + graceMs);
  }

  #inBackground<Result>(key: string, run: () => Promise<Result>): Promise<Result | void> {
    const storing = run()
      .catch((error: unknown) => this.trouble(key, 'store', error))
      .finally(() => this.#storing.delete(storing));
    this.#storing.add(storing);
    return storing;
  }
}
