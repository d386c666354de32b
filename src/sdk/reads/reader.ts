/**
 * Deduplicates read-throughs. Concurrent callers in this process share one read of a key, and the
 * node's fill lease lets only one process load it.
 *
 * Each caller gets its own value, decoded from the same bytes, so mutations are not shared.
 */
import { CachectlError } from '../../model/errors.ts';
import { type Reply, replyText, isList } from '../../base/resp/index.ts';
import type { ClientRuntime } from '../../base/runtime/index.ts';
import { codecs, decodeCopy } from '../codecs.ts';
import type { Argument } from '../nodes/call.ts';
import { PORTION_MAX } from '../portions.ts';
import { type Signal, untilAborted } from '../signals.ts';
import type { CachedValues } from './cached-values.ts';
import { Flight, type FlightHost, type Payload, payloadOf, WITHDRAWN } from './flight.ts';
import { tokenIn } from './lease-protocol.ts';
import { Load } from './load.ts';
import { type LoadLimit, LoadLimiter } from './load-limiter.ts';
import { type LoadMany, ManyLoads } from './load-many.ts';
import { LoadTimes } from './load-times.ts';
import { unpack } from './packing.ts';
import { Pauses } from './pauses.ts';
import type { FillOptions, FillSettings, LoadContext } from './read-options.ts';
import { decodeWith } from './stored-value.ts';

export interface ReadStats {
  /** Reads served by the cache, including negative entries, and all other reads. */
  hits: number;
  misses: number;
  /** Loads from the source, and those that failed. */
  loads: number;
  loadFailures: number;
  /** Loads that `loadsMax` kept from starting. They also count as failed loads. */
  loadsRejected: number;
  /** Reads that returned a stale value. */
  staleReads: number;
  /** Cached values that did not decode, failed their schema, or lacked the reader's tags. */
  valuesUnusable: number;
}

/** Metadata of a read, for headers such as `Cache-Status`. */
export interface ReadFacts {
  /** `source` also applies to a caller that shared another's load. */
  readonly from: 'cache' | 'source';
  /** Whether its TTL has expired. */
  readonly isStale: boolean;
  /** How long it stays fresh; undefined if that is unknown, or there is no value. */
  readonly freshMs: number | undefined;
}

/** The cached state of a key. */
export interface Lookup {
  readonly state: 'hit' | 'stale' | 'miss' | 'negative';
  /** The encoded value. */
  readonly value: Uint8Array | undefined;
}

export class Reader {
  readonly stats: ReadStats = {
    hits: 0,
    misses: 0,
    loads: 0,
    loadFailures: 0,
    loadsRejected: 0,
    staleReads: 0,
    valuesUnusable: 0,
  };
  readonly #values: CachedValues;
  readonly #host: FlightHost;
  readonly #flights = new Map<string, Flight>();
  /** All unfinished flights, including those that can no longer be joined. */
  readonly #working = new Set<Flight>();
  readonly #limiter: LoadLimiter | undefined;
  #isClosed = false;

  constructor(runtime: ClientRuntime, values: CachedValues, limit?: LoadLimit) {
    this.#values = values;
    this.#limiter = limit && new LoadLimiter(runtime.timers, limit);
    this.#host = {
      runtime,
      values,
      stats: this.stats,
      loading: new Set(),
      saving: new Map(),
      loadTimes: new LoadTimes(),
      pauses: new Pauses(runtime.timers, (key, token) => values.giveBack(key, token)),
      // Later reads must see the writes of other clients.
      onSettled: (flight) => this.#part(flight),
      onOver: (flight) => {
        this.#working.delete(flight);
        this.#part(flight);
      },
    };
  }

  /** @param onAsked is called once the cache has answered, before anything is loaded */
  read(
    key: string,
    options: FillOptions<unknown>,
    settings: FillSettings,
    onAsked?: () => void,
    onFacts?: (facts: ReadFacts) => void,
  ): Promise<unknown> {
    return this.#withinLimit(key, options, settings, (limited) =>
      this.#read(key, limited, settings, onAsked, onFacts),
    );
  }

  /** Loads a value for one caller, as a read does, but neither shares nor stores it. */
  loadUncached(
    key: string,
    options: FillOptions<unknown>,
    settings: FillSettings,
  ): Promise<unknown> {
    return this.#withinLimit(key, options, settings, async (limited) => {
      if (this.#isClosed) throw closedError();
      this.stats.loads++;
      const { value } = await new Load(key, settings, undefined)
        .run(this.#host.runtime.timers, limited.load)
        .catch((error: unknown) => {
          this.stats.loadFailures++;
          throw error;
        });
      this.stats.misses++;
      return (await payloadOf(this.#values, key, options, value))?.value;
    });
  }

  /**
   * Removes the fresh value that 0.2.0 stored under `key` for the call `name`, and returns it as its
   * loader did. A failure is a miss, and so is a value that fails the schema or may have been deleted.
   */
  async takeFormer(
    name: string,
    key: string,
    { codec = codecs.json<unknown>(), schema }: Pick<FillOptions<unknown>, 'codec' | 'schema'>,
    { graceMs, tags: wanted, ttlMs }: FillSettings,
  ): Promise<{ readonly value: unknown; readonly freshMs: number } | undefined> {
    const request = { graceMs, windowMs: graceMs, loadMs: 0, isLoading: false };
    try {
      const found = await this.#values.leases.get(key, request);
      if (found.state !== 'hit') return undefined;
      await this.#values.remove(key);
      const freshMs = found.freshMs ?? ttlMs;
      if (await this.#values.mayBeDeleted(name, Math.max(ttlMs, freshMs))) return undefined;
      const { bytes, tags } = unpack(found.value);
      const hasTags = wanted.every((tag) => Object.hasOwn(tags, tag));
      if (!hasTags || !(await this.#values.tags.areCurrent(tags))) return undefined;
      if (schema !== undefined) await decodeWith(codec, schema, bytes);
      return { value: await decodeCopy(codec, bytes), freshMs };
    } catch (error) {
      this.#values.trouble(key, 'read', error);
      return undefined;
    }
  }

  #withinLimit(
    key: string,
    options: FillOptions<unknown>,
    settings: FillSettings,
    run: (limited: FillOptions<unknown>) => Promise<unknown>,
  ): Promise<unknown> {
    const limiter = this.#limiter;
    if (limiter === undefined) return run(options);
    const load = (context: LoadContext): unknown =>
      this.#limited(`'${key}'`, 1, context.signal, settings, () => options.load(context));
    return limiter.yieldDuring(() => run({ ...options, load }));
  }

  async #read(
    key: string,
    options: FillOptions<unknown>,
    settings: FillSettings,
    onAsked?: () => void,
    onFacts?: (facts: ReadFacts) => void,
  ): Promise<unknown> {
    if (this.#isClosed) throw closedError();
    let flight = this.#join(key, options, settings, onAsked);
    const { queries, hasBegunLoading } = flight;
    let payload = await resultOf(flight, options.signal);
    // A query or load that began before this call may have missed another process's invalidation.
    // The next flight begins after this call, so one more is enough, and late callers share it.
    const isSuspect = flight.isHit
      ? flight.queries === queries
      : hasBegunLoading && flight.withdrawn === undefined && (await flight.isOutdated());
    if (isSuspect && !this.#isClosed) {
      flight = this.#join(key, options, settings, undefined);
      payload = await resultOf(flight, options.signal);
    }
    while (!flight.isHit && flight.withdrawn !== undefined) {
      if (flight.withdrawn === options) return WITHDRAWN;
      flight = this.#join(key, options, settings, undefined);
      payload = await resultOf(flight, options.signal);
    }
    if (flight.isHit) this.stats.hits++;
    else this.stats.misses++;
    onFacts?.({
      from: flight.isHit ? 'cache' : 'source',
      isStale: flight.isStale,
      freshMs: payload?.freshMs,
    });
    if (payload === undefined) return undefined;
    if (payload.bytes !== undefined && payload.isTaken) return flight.decode(payload.bytes);
    payload.isTaken = true;
    return payload.value;
  }

  /**
   * Returns the values in the order of the keys.
   *
   * @param named maps a key to its cache key
   */
  readMany(
    keys: readonly string[],
    named: (key: string) => string,
    loadMany: LoadMany<unknown>,
    options: Omit<FillOptions<unknown>, 'load'>,
    settings: FillSettings,
  ): Promise<unknown[]> {
    const limiter = this.#limiter;
    if (limiter === undefined) return this.#readMany(keys, named, loadMany, options, settings);
    // A batch is one request to the source, so it takes one slot.
    const load: LoadMany<unknown> = (missing, context) => {
      const subject = `the batch with '${named(missing[0])}'`;
      return this.#limited(subject, missing.length, context.signal, settings, () =>
        loadMany(missing, context),
      );
    };
    return limiter.yieldDuring(() => this.#readMany(keys, named, load, options, settings));
  }

  async #readMany(
    keys: readonly string[],
    named: (key: string) => string,
    loadMany: LoadMany<unknown>,
    options: Omit<FillOptions<unknown>, 'load'>,
    settings: FillSettings,
  ): Promise<unknown[]> {
    const values: unknown[] = [];
    for (let at = 0; at < keys.length; at += PORTION_MAX) {
      const portion = keys.slice(at, at + PORTION_MAX);
      const loads = new ManyLoads(portion.length, loadMany);
      const reads = portion.map((key) => {
        const load = (context: LoadContext) => loads.load(key, context);
        return this.#read(named(key), { ...options, load }, settings, loads.answered);
      });
      values.push(...(await Promise.all(reads)));
    }
    return values;
  }

  /** Later reads do not join a load that began before the invalidation. */
  async invalidateTags(tags: readonly string[]): Promise<void> {
    const invalidated = new Set(tags);
    const part = (): void => {
      for (const [key, { settings }] of this.#flights) {
        // A flight that is not loading may have found a value with tags that it did not request.
        const isOlder =
          !this.#host.loading.has(key) || settings.tags.some((tag) => invalidated.has(tag));
        if (isOlder) this.#flights.delete(key);
      }
    };
    part();
    await this.#values.tags.invalidate(tags);
    part();
  }

  /** Returns a key's cached state without loading it. A cache failure is a miss. */
  async lookup(key: string, graceMs: number): Promise<Lookup> {
    if (this.#isClosed) throw closedError();
    const request = { graceMs, windowMs: graceMs, loadMs: 0, isLoading: false };
    try {
      const found = await this.#values.leases.get(key, request);
      const isThere = found.state === 'hit' || found.state === 'stale';
      if (!isThere && found.state !== 'negative') return MISS;
      const { bytes, tags } = unpack(isThere ? found.value : found.packed);
      if (!(await this.#values.tags.areCurrent(tags))) return MISS;
      return { state: found.state, value: isThere ? bytes : undefined };
    } catch (error) {
      this.#values.trouble(key, 'read', error);
      return MISS;
    }
  }

  /** Call when this client writes or deletes the key: later reads do not join an older one. */
  forget(key: Argument): void {
    if (this.#flights.size === 0) return;
    this.#flights.delete(typeof key === 'string' ? key : Buffer.from(key).toString());
  }

  /** While `write` runs, this client's reads of the key wait for no fill lease: the write may hold it. */
  async whileSaving(key: string, write: () => Promise<void>): Promise<void> {
    const { saving } = this.#host;
    saving.set(key, (saving.get(key) ?? 0) + 1);
    try {
      await write();
    } finally {
      const others = (saving.get(key) ?? 1) - 1;
      if (others === 0) saving.delete(key);
      else saving.set(key, others);
      this.forget(key);
    }
  }

  /** Like `forget`, for all keys with a prefix. */
  forgetAll(prefix: string): void {
    for (const key of this.#flights.keys()) if (key.startsWith(prefix)) this.#flights.delete(key);
  }

  /** Later reads of these keys do not join loads that began before an outage ended. */
  forgetLoads(isAffected: (key: string) => boolean): void {
    for (const [key, flight] of this.#flights) {
      if (flight.hasBegunLoading && isAffected(key)) this.#flights.delete(key);
    }
  }

  /** Handles the push by which a node wakes clients that wait for another's load. */
  onPush(push: Reply): void {
    const [kind = null, key = null] = isList(push) ? push : [];
    if (kind === null || replyText(kind) !== 'lease' || key === null) return;
    this.#flights.get(replyText(key) ?? '')?.wake();
  }

  /** Releases the token in a reply that arrived after its timeout, so that others can load. */
  onLate(args: readonly Argument[], reply: Reply): void {
    const [, key] = args;
    if (typeof key === 'string') this.#values.giveBack(key, tokenIn(args, reply));
  }

  /** Waits for reads that have callers, and aborts background refreshes. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const error = closedError();
    for (const flight of this.#working) if (flight.isSettled) flight.abort(error);
    await Promise.allSettled(Array.from(this.#working, ({ result }) => result));
    this.#host.pauses.close();
    this.#limiter?.close();
    await this.#values.whenStored();
  }

  /** @param keys how many keys the loader loads */
  #limited<Value>(
    subject: string,
    keys: number,
    signal: Signal,
    { limitLoad, loadTimeoutMs: timeoutMs }: FillSettings,
    load: () => Promise<Value> | Value,
  ): Promise<Value> | Value {
    if (this.#limiter === undefined || !limitLoad) return load();
    const onRejected = (): void => void (this.stats.loadsRejected += keys);
    return this.#limiter.run(subject, { signal, timeoutMs, onRejected }, load);
  }

  #join(
    key: string,
    options: FillOptions<unknown>,
    settings: FillSettings,
    onAsked: (() => void) | undefined,
  ): Flight {
    // An aborted caller starts no load.
    if (options.signal?.aborted === true) throw options.signal.reason;
    const shared = this.#flights.get(key);
    const codec = options.codec ?? codecs.json<unknown>();
    if (shared?.codec === codec && shared.settings.identity === settings.identity) {
      onAsked?.();
      return shared;
    }
    const flight = new Flight(this.#host, key, options, settings);
    this.#flights.set(key, flight);
    this.#working.add(flight);
    flight.start(onAsked);
    return flight;
  }

  #part(flight: Flight): void {
    if (this.#flights.get(flight.key) === flight) this.#flights.delete(flight.key);
  }
}

const MISS: Lookup = Object.freeze({ state: 'miss', value: undefined });

function closedError(): CachectlError {
  return new CachectlError('ERR_CACHECTL_CLOSED', 'the client has been closed');
}

/** The flight's result for one caller, who may abort the wait. */
function resultOf({ result }: Flight, signal: Signal | undefined): Promise<Payload | undefined> {
  if (signal === undefined) return result;
  return new Promise((resolve, reject) => {
    const caller = untilAborted<Payload | undefined, unknown>(signal, { resolve, reject });
    result.then(caller.resolve, caller.reject);
  });
}
