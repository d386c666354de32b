/** One read-through of a key, shared by concurrent callers. It executes the effects of `Fill`. */
import type { CachectlError } from '../../model/errors.ts';
import type { ClientRuntime, Timer } from '../../base/runtime/index.ts';
import { CHANNELS, type ReadOutcome } from '../channels.ts';
import { codecs, type Codec, encodeWith } from '../codecs.ts';
import { withResolvers } from '../promises.ts';
import type { CachedValues, TokenCheck } from './cached-values.ts';
import { Fill, type FillEffect, type FillInput } from './fill.ts';
import type { LoadTimes } from './load-times.ts';
import { Load } from './load.ts';
import { type TagVersions, unpack } from './packing.ts';
import type { Pauses } from './pauses.ts';
import type { FillOptions, FillSettings } from './read-options.ts';
import type { ReadStats } from './reader.ts';
import { decodeWith } from './stored-value.ts';

/** A result to be returned to the callers. */
export interface Payload {
  /** Undefined if the codec could not encode it; all callers then share the same object. */
  readonly bytes: Uint8Array | undefined;
  /** How long it stays fresh, if known. */
  readonly freshMs?: number | undefined;
  /** The decoded value, for the first caller. */
  value: unknown;
  isTaken: boolean;
}

/** State shared by all reads of a client. */
export interface FlightHost {
  readonly runtime: ClientRuntime;
  readonly values: CachedValues;
  readonly stats: ReadStats;
  /** Keys that are being loaded. */
  readonly loading: Set<string>;
  /** Keys that this client is writing through, with the number of such writes. */
  readonly saving: Map<string, number>;
  readonly loadTimes: LoadTimes;
  readonly pauses: Pauses;
  /** Called when its callers have their result. A load may continue in the background. */
  onSettled(flight: Flight): void;
  onOver(flight: Flight): void;
}

/** The result of a loader that cannot load its key. Nothing is stored, and other callers read again. */
export const WITHDRAWN = Symbol('withdrawn');

/** Limit for tags inherited from other callers, which could otherwise grow with every read. */
const FOREIGN_TAGS_MAX = 32;

export class Flight {
  readonly key: string;
  readonly settings: FillSettings;
  readonly codec: Codec<unknown>;
  isSettled = false;
  /** Whether the result came from the cache. */
  isHit = false;
  isStale = false;
  /** The options whose loader has returned `WITHDRAWN`. */
  withdrawn: FillOptions<unknown> | undefined;
  /** Queries sent to the cache. Each counts only after the synchronous code that started it. */
  queries = 0;
  readonly #host: FlightHost;
  readonly #options: FillOptions<unknown>;
  readonly #fill: Fill<Payload>;
  readonly #startedMs: number;
  readonly #result = withResolvers<Payload | undefined>();
  /** Versions of the tags before the load began. */
  #tags: TagVersions = {};
  /**
   * Tags of a value that this reader could not use. The new value keeps them, to suit both readers.
   */
  #foreignTags: TagVersions = {};
  /** The last value found, to be discarded if it is unusable. */
  #unusable: Uint8Array = new Uint8Array();
  #load: Load | undefined;
  /** The settings for storing the loaded value. */
  #kept: FillSettings;
  #alarm: Timer | undefined;
  #tokenCheck: TokenCheck | undefined;
  #isOutdated: Promise<boolean> | undefined;
  #onAsked: (() => void) | undefined;

  constructor(
    host: FlightHost,
    key: string,
    options: FillOptions<unknown>,
    settings: FillSettings,
  ) {
    this.#host = host;
    this.key = key;
    this.#options = options;
    this.settings = settings;
    this.#kept = settings;
    this.codec = options.codec ?? codecs.json<unknown>();
    const { graceMs, softTimeoutMs, loadTimeoutMs } = settings;
    const rules = { graceMs, softTimeoutMs, waitLimitMs: loadTimeoutMs * 2 };
    this.#startedMs = this.#nowMs();
    this.#fill = new Fill<Payload>(rules, this.#startedMs);
    // All of its callers may have aborted.
    this.#result.promise.catch(() => {});
  }

  get result(): Promise<Payload | undefined> {
    return this.#result.promise;
  }

  get hasBegunLoading(): boolean {
    return this.#load !== undefined;
  }

  /** Whether the key or a tag may have been invalidated during the load. Call after `result`. */
  isOutdated(): Promise<boolean> {
    this.#isOutdated ??= this.#checkOutdated();
    return this.#isOutdated;
  }

  async #checkOutdated(): Promise<boolean> {
    // A load without a token proves nothing. Its result is shared only while the cache is down.
    if (this.#tokenCheck === undefined) return this.#host.values.isReachable(this.key);
    const [isTokenValid, areTagsCurrent] = await Promise.all([
      this.#tokenCheck,
      this.#host.values.tags.areCurrent(this.#tags).catch(() => false),
    ]);
    return isTokenValid !== true || !areTagsCurrent;
  }

  /** @param onAsked is called once the cache has answered, before anything is loaded */
  start(onAsked: (() => void) | undefined): void {
    this.#onAsked = onAsked;
    this.#perform(this.#fill.start());
  }

  /** The load of another client may have ended. */
  wake(): void {
    this.#feed({ kind: 'woken', by: 'pause' });
  }

  abort(error: CachectlError): void {
    this.#load?.abort(error);
  }

  decode(bytes: Uint8Array): Promise<unknown> {
    return decodeWith(this.codec, this.#options.schema, bytes);
  }

  #feed(input: FillInput<Payload>): void {
    if (!this.#fill.isOver) this.#perform(this.#fill.step(input, this.#nowMs()));
  }

  #perform(effects: ReadonlyArray<FillEffect<Payload>>): void {
    for (const effect of effects) this.#performOne(effect);
    if (!this.#fill.isOver) return;
    this.#alarm?.cancel();
    this.#host.onOver(this);
  }

  #performOne(effect: FillEffect<Payload>): void {
    const { key } = this;
    const { runtime, values, stats, pauses } = this.#host;
    switch (effect.kind) {
      case 'ask':
        void this.#find().then((input) => this.#found(input));
        break;
      case 'discard':
        void values
          .discard(key, this.#unusable, this.settings.loadTimeoutMs)
          .then(
            (found) => (found === undefined ? this.#find() : { kind: 'found' as const, found }),
            (error: unknown) => this.#trouble('read', error),
          )
          .then((input) => this.#found(input));
        break;
      case 'load':
        void this.#loadFor(effect.stale);
        break;
      case 'wake':
        this.#alarm?.cancel();
        this.#alarm = runtime.timers.after(effect.afterMs, () =>
          this.#feed({ kind: 'woken', by: effect.by }),
        );
        break;
      case 'store':
        this.#tokenCheck =
          effect.value.bytes === undefined
            ? values.release(key, effect.token)
            : values.fillSoon(key, effect.token, effect.value.bytes, this.#tags, this.#kept);
        break;
      case 'negate':
        this.#tokenCheck = values.forgetSoon(
          key,
          effect.token,
          this.#tags,
          this.#kept,
          effect.isReplacing,
        );
        break;
      case 'drop':
        this.#tokenCheck = values.release(key, effect.token);
        break;
      case 'pause':
        if (effect.token !== '') pauses.add(key, effect.token);
        break;
      case 'settle': {
        this.isStale = effect.isStale;
        if (effect.isStale) stats.staleReads++;
        this.isHit = this.#load === undefined || effect.isStale;
        const source = this.isHit ? 'cached' : 'loaded';
        this.#settled(effect.value === undefined ? 'absent' : source, effect.isStale);
        this.#result.resolve(effect.value);
        break;
      }
      case 'fail':
        this.#settled('failed', false);
        this.#result.reject(effect.error);
        break;
    }
  }

  #found(input: FillInput<Payload>): void {
    this.#feed(input);
    if (this.#fill.isAsking) return;
    this.#onAsked?.();
    this.#onAsked = undefined;
  }

  #settled(outcome: ReadOutcome, isStale: boolean): void {
    this.isSettled = true;
    this.#host.onSettled(this);
    if (!CHANNELS.read.hasSubscribers) return;
    const durationMs = this.#nowMs() - this.#startedMs;
    CHANNELS.read.publish({ key: this.key, outcome, isStale, durationMs });
  }

  async #find(): Promise<FillInput<Payload>> {
    const { key, settings } = this;
    const { values, loading, saving } = this.#host;
    void Promise.resolve().then(() => this.queries++);
    const finding = values.leases.get(key, {
      graceMs: settings.graceMs,
      windowMs: this.#windowMs(),
      loadMs: settings.loadTimeoutMs,
      isLoading: loading.has(key),
    });
    try {
      const [found, tags] = await Promise.all([
        finding,
        values.tags.versions(settings.tags, settings),
      ]);
      this.#tags = { ...this.#foreignTags, ...tags };
      if (found.state === 'negative') {
        this.#unusable = found.packed;
        const note = unpack(found.packed);
        const isOfUse =
          note.identity === settings.identity && (await this.#hasTags(tags, note.tags));
        return isOfUse ? { kind: 'found', found: { state: 'negative' } } : { kind: 'unusable' };
      }
      // The write may be waiting for this read, so load without storing.
      if (found.state === 'miss-wait' && saving.has(key)) return { kind: 'trouble' };
      if (found.state !== 'hit' && found.state !== 'stale') return { kind: 'found', found };
      this.#unusable = found.value;
      const unpacked = await this.#unpacked(found.value, tags);
      if (unpacked !== undefined) {
        const freshMs = found.state === 'hit' ? found.freshMs : 0;
        const value = { ...unpacked, freshMs };
        return { kind: 'found', found: { ...found, value } };
      }
      return { kind: 'unusable' };
    } catch (error) {
      // Nothing can be stored without the tag versions, so let another client load the key.
      finding.then(
        (found) => values.giveBack(key, 'token' in found ? found.token : undefined),
        () => {},
      );
      return this.#trouble('read', error);
    }
  }

  /** Undefined if the value is unusable. */
  async #unpacked(packed: Uint8Array, wanted: TagVersions): Promise<Payload | undefined> {
    try {
      const { bytes, tags, identity } = unpack(packed);
      if (identity !== this.settings.identity) return undefined;
      if (!(await this.#hasTags(wanted, tags))) return undefined;
      return { bytes, value: await this.decode(bytes), isTaken: false };
    } catch (error) {
      this.#host.stats.valuesUnusable++;
      this.#trouble('decode', error);
      return undefined;
    }
  }

  /** Whether the cached value has all the reader's tags, and none that was invalidated. */
  async #hasTags(wanted: TagVersions, tags: TagVersions): Promise<boolean> {
    const others = Object.entries(tags).filter(([tag]) => !Object.hasOwn(wanted, tag));
    const areCurrent = await this.#host.values.tags.areCurrent(Object.fromEntries(others));
    if (!areCurrent) return false;
    const missing = Object.keys(wanted).filter((tag) => !Object.hasOwn(tags, tag));
    if (missing.length === 0) {
      return Object.entries(wanted).every(([tag, version]) => tags[tag] === version);
    }
    // Otherwise callers with different tags would keep discarding each other's values.
    this.#foreignTags = Object.fromEntries(others.slice(0, FOREIGN_TAGS_MAX));
    this.#host.stats.valuesUnusable++;
    const message = `the cached value of '${this.key}' lacks the requested tag '${missing[0]}'`;
    this.#trouble('read', new TypeError(message));
    return false;
  }

  /**
   * The TTL below which a value is reloaded: its grace, plus a random multiple of its load time
   * (probabilistic early expiration). A popular key is thus refreshed before it expires, usually by
   * one client, and an unpopular one is not.
   */
  #windowMs(): number {
    const { refreshAhead, graceMs, ttlMs } = this.settings;
    const draw = (this.#host.runtime.random.uint32() + 1) / 2 ** 32;
    const aheadMs = refreshAhead * this.#host.loadTimes.of(this.key) * -Math.log(draw);
    return Math.ceil(graceMs + Math.min(aheadMs, ttlMs / 2));
  }

  async #loadFor(stale: Payload | undefined): Promise<void> {
    const { key } = this;
    const { runtime, stats, loading, loadTimes } = this.#host;
    const load = new Load(key, this.settings, stale?.value);
    this.#load = load;
    // The loader may mutate it.
    if (stale !== undefined) stale.isTaken = true;
    const startedUs = runtime.clock.monotonicUs();
    const durationMs = (): number => (runtime.clock.monotonicUs() - startedUs) / 1000;
    stats.loads++;
    loading.add(key);
    let input: FillInput<Payload>;
    try {
      const { value, settings, isSkipped } = await load.run(runtime.timers, this.#options.load);
      if (value === WITHDRAWN) {
        this.withdrawn = this.#options;
        stats.loads--;
        input = { kind: 'loaded', value: undefined, isSkipped: true };
      } else {
        loadTimes.add(key, durationMs());
        this.#kept = settings;
        const payload = await payloadOf(this.#host.values, key, this.#options, value);
        input = {
          kind: 'loaded',
          value: payload && { ...payload, freshMs: payload.bytes && settings.ttlMs },
          isSkipped,
        };
      }
    } catch (error) {
      stats.loadFailures++;
      input = { kind: 'load-failed', error };
    }
    loading.delete(key);
    if (CHANNELS.load.hasSubscribers) {
      const error = input.kind === 'load-failed' ? input.error : undefined;
      CHANNELS.load.publish({ key, durationMs: durationMs(), error });
    }
    this.#feed(input);
  }

  #trouble(during: 'read' | 'decode', error: unknown): { readonly kind: 'trouble' } {
    this.#host.values.trouble(this.key, during, error);
    return { kind: 'trouble' };
  }

  #nowMs(): number {
    return this.#host.runtime.clock.monotonicUs() / 1000;
  }
}

/** A loaded value in the form that a cached one has. Undefined if the source has no value. */
export async function payloadOf(
  values: CachedValues,
  key: string,
  { codec = codecs.json<unknown>(), schema }: FillOptions<unknown>,
  value: unknown,
): Promise<Payload | undefined> {
  if (value === undefined) return undefined;
  try {
    const encoded = encodeWith(codec, value);
    values.warnOfLoss(key, codec, value, encoded);
    const bytes = typeof encoded === 'string' ? Buffer.from(encoded) : encoded;
    return { bytes, value: await decodeWith(codec, schema, bytes), isTaken: false };
  } catch (error) {
    values.warn(key, 'is not cached', error);
    return { bytes: undefined, value, isTaken: false };
  }
}
