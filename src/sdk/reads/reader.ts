/**
 * Reads through to a source: who shares which read. All callers of this process that want a key at one
 * time share one, and the node's fill lease has one process load it.
 *
 * Each caller gets a value of its own, decoded from the same bytes: what one does to it, the others
 * do not see.
 */
import { CachectlError } from '../../cluster/errors.ts';
import { type Reply, replyText } from '../../resp/index.ts';
import type { ClientRuntime } from '../../runtime/index.ts';
import { codecs } from '../codecs.ts';
import type { Argument } from '../nodes/call.ts';
import { isArray } from '../nodes/topology.ts';
import { PORTION_MAX } from '../portions.ts';
import { type Signal, untilAborted } from '../signals.ts';
import type { CachedValues } from './cached-values.ts';
import { Flight, type FlightHost, type Payload } from './flight.ts';
import { tokenIn } from './lease-protocol.ts';
import { type LoadMany, ManyLoads } from './load-many.ts';
import { LoadTimes } from './load-times.ts';
import { unpack } from './packing.ts';
import { Pauses } from './pauses.ts';
import type { FillOptions, FillSettings, LoadContext } from './read-options.ts';

export interface ReadStats {
  /** Reads that the cache has answered, known absence included, and those that it has not. */
  hits: number;
  misses: number;
  /** Times that the source was asked, and that it failed. */
  loads: number;
  loadFailures: number;
  /** Reads that got a value past its time. */
  staleReads: number;
  /** Stored values that were of no use: they did not decode, satisfy their schema, or have the reader's tags. */
  valuesUnusable: number;
}

/** What there is to say of a value that was read, for headers such as `Cache-Status`. */
export interface ReadFacts {
  /** Who had it. Who shares the load of another has it from the source as well. */
  readonly from: 'cache' | 'source';
  /** Whether it is past its time. */
  readonly isStale: boolean;
  /** For how many milliseconds it stays fresh; undefined where that is not known, or there is no value. */
  readonly freshMs: number | undefined;
}

/** What the cache has of a key. */
export interface Lookup {
  readonly state: 'hit' | 'stale' | 'miss' | 'negative';
  /** The value as the codec wrote it. */
  readonly value: Uint8Array | undefined;
}

export class Reader {
  readonly stats: ReadStats = {
    hits: 0,
    misses: 0,
    loads: 0,
    loadFailures: 0,
    staleReads: 0,
    valuesUnusable: 0,
  };
  readonly #values: CachedValues;
  readonly #host: FlightHost;
  readonly #flights = new Map<string, Flight>();
  /** Those that are still at work, the ones that no caller can join any more included. */
  readonly #working = new Set<Flight>();
  #isClosed = false;

  constructor(runtime: ClientRuntime, values: CachedValues) {
    this.#values = values;
    this.#host = {
      runtime,
      values,
      stats: this.stats,
      loading: new Set(),
      saving: new Map(),
      loadTimes: new LoadTimes(),
      pauses: new Pauses(runtime.timers, (key, token) => values.giveBack(key, token)),
      // Who reads from then on is to see what others have written.
      onSettled: (flight) => this.#part(flight),
      onOver: (flight) => {
        this.#working.delete(flight);
        this.#part(flight);
      },
    };
  }

  /** @param onAsked is called once the cache has answered, before anything is loaded */
  async read(
    key: string,
    options: FillOptions<unknown>,
    settings: FillSettings,
    onAsked?: () => void,
    onFacts?: (facts: ReadFacts) => void,
  ): Promise<unknown> {
    if (this.#isClosed) throw closedError();
    let flight = this.#join(key, options, settings, onAsked);
    // Another process may have invalidated the key between the start of that load and this call.
    const isLate = flight.hasBegunLoading;
    let payload = await resultOf(flight, options.signal);
    if (isLate && (await flight.isOutdated()) && !this.#isClosed) {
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
   * The values of many keys, in their order.
   *
   * @param named what the cache calls a key
   */
  async readMany(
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
        return this.read(named(key), { ...options, load }, settings, loads.answered);
      });
      values.push(...(await Promise.all(reads)));
    }
    return values;
  }

  /** Who reads from now on joins no load that began before. */
  async invalidateTags(tags: readonly string[]): Promise<void> {
    const invalidated = new Set(tags);
    const part = (): void => {
      for (const [key, { settings }] of this.#flights) {
        // One that only reads may have found a value with tags that it does not name.
        const isOlder =
          !this.#host.loading.has(key) || settings.tags.some((tag) => invalidated.has(tag));
        if (isOlder) this.#flights.delete(key);
      }
    };
    part();
    await this.#values.tags.invalidate(tags);
    part();
  }

  /** What the cache has of a key, without any wish to load it. Where it is in trouble that is nothing. */
  async lookup(key: string, graceMs: number): Promise<Lookup> {
    if (this.#isClosed) throw closedError();
    const wish = { graceMs, windowMs: graceMs, loadMs: 0, isLoading: false };
    try {
      const found = await this.#values.leases.get(key, wish);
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

  /** The key was written or deleted by this client: who reads from now on joins no older read. */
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

  /** The same for all keys that begin so. */
  forgetAll(prefix: string): void {
    for (const key of this.#flights.keys()) if (key.startsWith(prefix)) this.#flights.delete(key);
  }

  /** Later reads of these keys do not join the loads in progress, which began before an outage ended. */
  forgetLoads(isAffected: (key: string) => boolean): void {
    for (const [key, flight] of this.#flights) {
      if (flight.hasBegunLoading && isAffected(key)) this.#flights.delete(key);
    }
  }

  /** On connections that know of pushes a node tells whoever was to wait for a key's load of its end. */
  onPush(push: Reply): void {
    const [kind = null, key = null] = isArray(push) ? push : [];
    if (kind === null || replyText(kind) !== 'lease' || key === null) return;
    this.#flights.get(replyText(key) ?? '')?.wake();
  }

  /** An answer has come after the time of its call: a token in it is given back, for others to load. */
  onLate(args: readonly Argument[], reply: Reply): void {
    const [, key] = args;
    if (typeof key === 'string') this.#values.giveBack(key, tokenIn(args, reply));
  }

  /** Waits for callers that are waiting; loads that only refresh are given up. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const error = closedError();
    for (const flight of this.#working) if (flight.isSettled) flight.abort(error);
    await Promise.allSettled(Array.from(this.#working, ({ result }) => result));
    this.#host.pauses.close();
    await this.#values.whenStored();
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
    if (shared?.codec === (options.codec ?? codecs.json<unknown>())) {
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

/** The outcome for one of its callers, who may not want to wait for it any more. */
function resultOf({ result }: Flight, signal: Signal | undefined): Promise<Payload | undefined> {
  if (signal === undefined) return result;
  return new Promise((resolve, reject) => {
    const caller = untilAborted<Payload | undefined, unknown>(signal, { resolve, reject });
    result.then(caller.resolve, caller.reject);
  });
}
