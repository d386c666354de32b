/**
 * The top keys by operations and by bytes, for a node and for each tenant. Pure.
 *
 * Each tenant has its own counters, so that a busy one does not hide the keys of others. Tenants
 * beyond `TENANTS_MAX` share one set, until another has been idle for a minute.
 */
import type { Counter, Metric, Uses } from './key-counters.ts';
import { RECENT_MS, RecentKeys } from './recent-keys.ts';

/** Longer keys are truncated. */
export const KEY_BYTES_KEPT = 256;
const TENANTS_MAX = 32;
const COUNTERS = 256;
/** The limits of a report: the overall top keys, then those of each tenant. */
const LEADING_MAX = 128;
const REPORTED_BY = { operations: 50, bytes: 20 } as const;
const REPORTED_OF_TENANT = 3;

export interface TrackedKey {
  /** Only a prefix if `isCut`. */
  readonly bytes: Uint8Array;
  readonly isCut: boolean;
  /** Cached on first use. */
  text?: string;
  readonly tenant: string;
  /** The id of its engine domain. */
  readonly domain: number;
  readonly slot: number;
}

/** One key's per-second rates. */
export type KeyRate = Counter<TrackedKey>;

type Ranking = Exclude<Metric, 'microseconds'>;
type Keys = Readonly<Record<Ranking, RecentKeys<TrackedKey>>>;

export class HotKeyTracker {
  readonly #random: () => number;
  readonly #byTenant = new Map<string, Keys>();
  readonly #others: Keys;

  /** @param random gives numbers in [0, 1) */
  constructor(random: () => number) {
    this.#random = random;
    this.#others = this.#newKeys();
  }

  /**
   * @param id of the key and its domain
   * @param keyOf called if the key is new
   */
  add(
    nowMs: number,
    tenant: string,
    id: number,
    uses: Readonly<Uses>,
    keyOf: () => TrackedKey,
  ): void {
    let keys = this.#byTenant.get(tenant);
    if (keys === undefined && this.#byTenant.size < TENANTS_MAX) {
      keys = this.#newKeys();
      this.#byTenant.set(tenant, keys);
    }
    keys ??= this.#others;
    let key: TrackedKey | undefined;
    const sharedKey = (): TrackedKey => (key ??= keyOf());
    keys.operations.add(nowMs, id, uses, sharedKey);
    keys.bytes.add(nowMs, id, uses, sharedKey);
  }

  /** Whether any key may have reached this rate over the last few seconds. */
  mayReach(nowMs: number, perSecond: number): boolean {
    return [...this.#byTenant.values(), this.#others].some(
      ({ operations }) => operations.rateMax(nowMs) >= perSecond,
    );
  }

  /** Keys of all tenants, the highest first. */
  rates(nowMs: number, metric: Ranking, windowMs: number, count: number): KeyRate[] {
    return [...this.#byTenant.values(), this.#others]
      .flatMap((keys) => keys[metric].rates(nowMs, windowMs, count))
      .sort((one, other) => other[metric] - one[metric])
      .slice(0, count);
  }

  /** The keys to report for the last few seconds, by operations. */
  leading(nowMs: number): KeyRate[] {
    const found = new Map<number, KeyRate>();
    const take = (rates: readonly KeyRate[]): void => {
      for (const rate of rates) if (found.size < LEADING_MAX) addRate(found, rate);
    };
    for (const metric of ['operations', 'bytes'] as const) {
      take(this.rates(nowMs, metric, RECENT_MS, REPORTED_BY[metric]));
    }
    for (const { operations } of this.#byTenant.values()) {
      take(operations.rates(nowMs, RECENT_MS, REPORTED_OF_TENANT));
    }
    return [...found.values()].sort((one, other) => other.operations - one.operations);
  }

  /** Drops idle tenants. Call it periodically. */
  tidy(nowMs: number): void {
    for (const [tenant, { operations }] of this.#byTenant) {
      if (operations.isIdle(nowMs)) this.#byTenant.delete(tenant);
    }
  }

  #newKeys(): Keys {
    return {
      operations: new RecentKeys('operations', COUNTERS, this.#random),
      bytes: new RecentKeys('bytes', COUNTERS, this.#random),
    };
  }
}

/** Merges the rankings. The one by operations comes first; the other knows the bytes better. */
function addRate(found: Map<number, KeyRate>, rate: KeyRate): void {
  const known = found.get(rate.id);
  if (known === undefined) found.set(rate.id, rate);
  else known.bytes = Math.max(known.bytes, rate.bytes);
}
