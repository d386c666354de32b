/**
 * Estimates the hit rate at other capacities. Miniature caches, one for each multiple of the
 * current capacity, run the same policy on a sample of the keys.
 *
 * A miniature for capacity C at sampling rate r holds r * C bytes of sampled keys, and so has about
 * the hit rate of a full cache of size C (Waldspurger et al., "Cache modeling and optimization
 * using miniature simulations", USENIX ATC 2017). Each uses the highest rate that keeps it below a
 * record limit. An unsampled key costs a multiplication and a comparison.
 *
 * A few hot keys make up much of the traffic, so the sample is noisy. The real cache's misses are
 * known for both the sample and all keys, so the ratio of the miniature's misses to the real misses
 * in the sample is applied to all misses. On the traces of `npm run bench -- traces` this halves
 * the error of the SHARDS-adj correction, which counts the sample's shortfall in reads as hits
 * (Waldspurger et al., "Efficient MRC construction with SHARDS", USENIX FAST 2015).
 *
 * Further miniatures run other policies at the current capacity. A quiet domain samples up to all
 * of its keys, because a small cache has too few for a representative sample.
 *
 * Miniatures honor TTLs, so a larger cache is not credited with values that would have expired.
 */
import {
  createPolicy,
  MiniatureCache,
  TinyLfuPolicy,
  type EvictionPolicy,
  type PolicyLinks,
  type PolicyName,
} from './policy/index.ts';

/** The reported multiples of the current capacity. Factor 1 is measured, not estimated. */
export const CAPACITY_FACTORS = [0.25, 0.5, 1, 2, 4] as const;
const OTHER_FACTORS = CAPACITY_FACTORS.filter((factor) => factor !== 1);
/** Range of a miniature's record limit, which depends on the available memory. */
const RECORDS_MIN = 1024;
const RECORDS_MAX = 16_384;
/** Approximate memory per record, summed over all miniatures. */
const RECORD_BYTES = 400;
/** Miniatures restart when their record limit changes by this factor. */
const RECORDS_CHANGE = 4;
/** A miniature targets this share of its record limit, because record sizes vary. */
const RECORDS_SHARE = 0.75;
/** Sampling slows requests, so at most 1 key in 16 is sampled, unless the domain is quiet. */
const SAMPLE_RATE_MAX = 1 / 16;
/** A domain is quiet after `QUIET_SECONDS` with at most this many requests per second. */
const QUIET_REQUESTS = 2000;
const QUIET_SECONDS = 60;
/** The counts are halved after this many reads per resident record. */
const READS_PER_RECORD = 8;
const READS_MIN = 65_536;
/** A quiet domain takes long to read that much, so it also halves them this often, given enough samples. */
const QUIET_HALVING = { seconds: 20, samples: 1000 } as const;
/**
 * A miniature restarts at a higher sampling rate if it could hold this many times more keys. A
 * restart causes cold misses, so it also requires few reads so far, or too few records.
 */
const TOO_EMPTY = 8;
const READS_LITTLE = 8192;
const RECORDS_ENOUGH = 128;
/** A capacity change by more than this factor resets the statistics. */
const CAPACITY_CHANGE = 1.5;
/** Outside the range of 32-bit hashes. */
const NO_HASH = 2 ** 32;
/** Arbitrary seed for the alternative policies. */
const SEED = 7;
/** The initial window of the W-TinyLFU reference implementations. */
const WINDOW_SHARE = 0.01;

export interface GhostEstimate {
  /** Multiple of the current capacity. */
  readonly capacityFactor: number;
  /** 0 to 1; undefined before the first sampled read. */
  readonly hitRate: number | undefined;
  /** How many sampled reads the estimate rests on. */
  readonly readsSampled: number;
}

/** The estimated hit rate of another policy with the same memory. */
export interface PolicyEstimate {
  readonly policy: PolicyName;
  readonly hitRate: number | undefined;
}

class Miniature {
  /** Undefined: the policy that is in use. */
  readonly policyName: PolicyName | undefined;
  readonly capacityFactor: number;
  capacityBytes = 0;
  /** Created on the first sampled key, because many tenants are never used. */
  cache: MiniatureCache | undefined;
  /** A key is sampled if `spreadOf(hash)` is below this. */
  sampleBelow = 0;
  /** Reads of sampled keys. All counts decay over time. */
  readsSampled = 0;
  /** Sampled reads that missed in the miniature, and in the real cache. */
  misses = 0;
  missesOfOwn = 0;
  /** The reads and real misses that an unbiased sample would contain. */
  readsExpected = 0;
  missesExpected = 0;

  constructor(capacityFactor: number, policyName?: PolicyName) {
    this.capacityFactor = capacityFactor;
    this.policyName = policyName;
  }
}

export class Ghost {
  readonly #policy: EvictionPolicy;
  readonly #miniatures: Miniature[];
  #nowSeconds = 0;
  /** When the domain was last busy; undefined before the first `adjust`. */
  #busySeconds: number | undefined;
  /** Requests for sampled keys since the last `adjust`. */
  #sampled = 0;
  #sampleRateMax = SAMPLE_RATE_MAX;
  #recordsMax = RECORDS_MIN;
  #recordBytesMean = 1;
  /** The highest `sampleBelow` of all miniatures. */
  #sampleBelow = 0;
  /** Real reads and misses not yet added to the miniatures' expected counts. */
  #readsNew = 0;
  #missesNew = 0;
  /** Reads since the counts were last halved, and the threshold for halving. */
  #reads = 0;
  #readsMax = READS_MIN;
  #halvedAtSeconds = 0;
  /** All reads and misses of the real cache, with decay. */
  #ownReads = 0;
  #ownMisses = 0;
  /** The capacity when the statistics were last reset, and now. */
  #capacityBytes = 0;
  #capacityBytesNow = 0;
  /** The sampled key that was read last, and its consecutive repeat reads. */
  #hashLast = NO_HASH;
  #repeats = 0;
  #repeatsMissed = 0;
  /** The last sampled write, until another key is sampled. Repeating it changes no miniature's content. */
  readonly #written = { hash: NO_HASH, bytes: 0, deadlineSeconds: 0 };

  /**
   * @param policy the one to imitate
   * @param others to compare it with
   */
  constructor(policy: EvictionPolicy, others: readonly PolicyName[] = []) {
    this.#policy = policy;
    this.#miniatures = [
      ...OTHER_FACTORS.map((factor) => new Miniature(factor)),
      ...others.map((policyName) => new Miniature(1, policyName)),
    ];
  }

  /** Whether keys have been sampled since it was made. */
  get isUsed(): boolean {
    return this.#miniatures.some(({ cache }) => cache !== undefined);
  }

  /** Memory held, in bytes. */
  get bytes(): number {
    let bytes = 0;
    for (const { cache } of this.#miniatures) bytes += cache?.memoryBytes ?? 0;
    return bytes;
  }

  /**
   * Adapts the miniatures to the real cache. Call about once a second.
   *
   * @param capacityBytes the current capacity
   * @param recordBytesMean the actual or expected mean record size
   * @param bytesMax memory for the miniatures
   * @param isOverloaded whether the node is overloaded, in which case every domain counts as busy
   */
  adjust(
    capacityBytes: number,
    recordBytesMean: number,
    nowSeconds: number,
    bytesMax = 0,
    isOverloaded = false,
  ): void {
    this.#countReads();
    const growth = capacityBytes / this.#capacityBytes;
    if (growth > CAPACITY_CHANGE || growth < 1 / CAPACITY_CHANGE) {
      this.#capacityBytes = capacityBytes;
      for (const miniature of this.#miniatures) forget(miniature, 0);
      this.#ownReads = 0;
      this.#ownMisses = 0;
    }
    this.#sizeFor(bytesMax);
    this.#readsMax = Math.max(READS_MIN, (READS_PER_RECORD * capacityBytes) / recordBytesMean);
    this.#nowSeconds = nowSeconds;
    this.#capacityBytesNow = capacityBytes;
    this.#recordBytesMean = recordBytesMean;
    if (this.#isBusy() || isOverloaded) this.#busySeconds = nowSeconds;
    this.#busySeconds ??= nowSeconds;
    this.#sampled = 0;
    const isQuiet = nowSeconds - this.#busySeconds >= QUIET_SECONDS;
    this.#sampleRateMax = isQuiet ? 1 : SAMPLE_RATE_MAX;
    this.#setRates();
  }

  /** Restarts the miniatures if their record limit has changed enough. */
  #sizeFor(bytesMax: number): void {
    const wanted = 2 ** Math.floor(Math.log2(Math.max(1, bytesMax / RECORD_BYTES)));
    const recordsMax = Math.min(RECORDS_MAX, Math.max(RECORDS_MIN, wanted));
    const growth = recordsMax / this.#recordsMax;
    if (growth < RECORDS_CHANGE && growth > 1 / RECORDS_CHANGE) return;
    this.#recordsMax = recordsMax;
    for (const miniature of this.#miniatures) {
      miniature.cache = undefined;
      miniature.sampleBelow = 0;
      forget(miniature, 0);
    }
  }

  #setRates(): void {
    const nowSeconds = this.#nowSeconds;
    this.#sampleBelow = 0;
    this.#written.hash = NO_HASH;
    for (const miniature of this.#miniatures) {
      const bytes = this.#capacityBytesNow * miniature.capacityFactor;
      const recordsWhole = bytes / this.#recordBytesMean;
      const rateFitting = (this.#recordsMax * RECORDS_SHARE) / recordsWhole;
      const records = (recordsWhole * miniature.sampleBelow) / 2 ** 32;
      const mayBegin = this.#ownReads < READS_LITTLE || records < RECORDS_ENOUGH;
      setRate(miniature, Math.min(rateFitting, this.#sampleRateMax), mayBegin);
      miniature.capacityBytes = (bytes * miniature.sampleBelow) / 2 ** 32;
      if (miniature.cache !== undefined) {
        miniature.cache.nowSeconds = nowSeconds;
        miniature.cache.setCapacity(miniature.capacityBytes);
      }
      this.#sampleBelow = Math.max(this.#sampleBelow, miniature.sampleBelow);
    }
  }

  /** A key was read. @param recordBytes the size of its record; 0 where it missed */
  read(hash: number, recordBytes: number): void {
    this.#readsNew++;
    if (recordBytes === 0) this.#missesNew++;
    const spread = spreadOf(hash);
    if (spread >= this.#sampleBelow) return;
    if (hash !== this.#written.hash || recordBytes === 0) this.#written.hash = NO_HASH;
    if (hash === this.#hashLast) {
      this.#repeats++;
      if (recordBytes === 0) this.#repeatsMissed++;
      return;
    }
    this.#countRepeats();
    this.#hashLast = hash;
    for (const miniature of this.#miniatures) {
      if (spread >= miniature.sampleBelow) continue;
      miniature.readsSampled++;
      const cache = miniature.cache ?? this.#begin(miniature);
      const isHit =
        recordBytes > 0 ? cache.request(hash, recordBytes) : cache.requestMissedElsewhere(hash);
      if (!isHit) miniature.misses++;
      if (recordBytes === 0) miniature.missesOfOwn++;
    }
    this.#countSampled();
  }

  #isBusy(): boolean {
    return this.#sampled > QUIET_REQUESTS * this.#sampleRateMax;
  }

  /** Lowers the sampling rate as soon as a quiet domain gets busy, before the next `adjust`. */
  #countSampled(): void {
    this.#sampled++;
    if (this.#sampleRateMax < 1 || !this.#isBusy()) return;
    this.#countReads();
    this.#busySeconds = this.#nowSeconds;
    this.#sampleRateMax = SAMPLE_RATE_MAX;
    this.#setRates();
  }

  /** A key was written. @param deadlineMs 0: never expires */
  wrote(hash: number, recordBytes: number, deadlineMs: number): void {
    const spread = spreadOf(hash);
    if (spread >= this.#sampleBelow) return;
    const written = this.#written;
    const deadlineSeconds = Math.floor(deadlineMs / 1000);
    const isAlike = recordBytes === written.bytes && deadlineSeconds === written.deadlineSeconds;
    if (hash === written.hash && isAlike) return this.#countSampled();
    this.#countRepeats();
    for (const miniature of this.#miniatures) {
      if (spread >= miniature.sampleBelow) continue;
      const cache = miniature.cache ?? this.#begin(miniature);
      cache.write(hash, recordBytes, deadlineSeconds);
    }
    written.hash = hash;
    written.bytes = recordBytes;
    written.deadlineSeconds = deadlineSeconds;
    this.#countSampled();
  }

  /** A key was deleted; not to be called for evictions. */
  removed(hash: number): void {
    const spread = spreadOf(hash);
    if (spread >= this.#sampleBelow) return;
    this.#countRepeats();
    this.#written.hash = NO_HASH;
    for (const { cache } of this.#miniatures) cache?.remove(hash);
  }

  /** Empties the miniatures after a flush. Keeps the statistics. */
  clear(): void {
    this.#countRepeats();
    this.#written.hash = NO_HASH;
    for (const { cache } of this.#miniatures) cache?.clear();
  }

  /** By increasing capacity. */
  estimates(): GhostEstimate[] {
    this.#countReads();
    return CAPACITY_FACTORS.map((capacityFactor) => {
      const miniature = this.#miniatures.find((one) => one.capacityFactor === capacityFactor);
      if (capacityFactor === 1 || miniature === undefined) {
        const [reads, misses] = [this.#ownReads, this.#ownMisses];
        const hitRate = reads === 0 ? undefined : 1 - misses / reads;
        return { capacityFactor, hitRate, readsSampled: Math.floor(reads) };
      }
      const readsSampled = Math.floor(miniature.readsSampled);
      return { capacityFactor, hitRate: hitRateOf(miniature), readsSampled };
    });
  }

  /** Estimates for the other policies, at the current capacity. */
  otherPolicies(): PolicyEstimate[] {
    return this.#miniatures.flatMap((miniature) => {
      const { policyName: policy } = miniature;
      return policy === undefined ? [] : [{ policy, hitRate: hitRateOf(miniature) }];
    });
  }

  /**
   * Counts consecutive reads of one key in bulk, so that a sampled hot key stays cheap. The repeats
   * are hits if the first read left the key resident. The policy's frequency counts miss them,
   * which does not matter for a key that hot.
   */
  #countRepeats(): void {
    if (this.#repeats > 0) {
      const spread = spreadOf(this.#hashLast);
      for (const miniature of this.#miniatures) {
        if (spread >= miniature.sampleBelow) continue;
        miniature.readsSampled += this.#repeats;
        miniature.missesOfOwn += this.#repeatsMissed;
        if (miniature.cache?.has(this.#hashLast) !== true) miniature.misses += this.#repeats;
      }
      this.#repeats = 0;
      this.#repeatsMissed = 0;
    }
    this.#hashLast = NO_HASH;
  }

  #begin(miniature: Miniature): MiniatureCache {
    const { policyName } = miniature;
    const cache = new MiniatureCache(
      (links) =>
        policyName === undefined ? this.#policy.miniature(links) : plain(policyName, links),
      this.#recordsMax,
    );
    cache.nowSeconds = this.#nowSeconds;
    cache.setCapacity(miniature.capacityBytes);
    miniature.cache = cache;
    return cache;
  }

  #countReads(): void {
    this.#countRepeats();
    this.#reads += this.#readsNew;
    this.#ownReads += this.#readsNew;
    this.#ownMisses += this.#missesNew;
    const forgets = this.#reads >= this.#readsMax || this.#isQuietAndStale();
    for (const miniature of this.#miniatures) {
      const rate = miniature.sampleBelow / 2 ** 32;
      miniature.readsExpected += this.#readsNew * rate;
      miniature.missesExpected += this.#missesNew * rate;
      if (forgets) forget(miniature, 0.5);
    }
    this.#readsNew = 0;
    this.#missesNew = 0;
    if (!forgets) return;
    this.#reads = 0;
    this.#halvedAtSeconds = this.#nowSeconds;
    this.#ownReads /= 2;
    this.#ownMisses /= 2;
  }

  #isQuietAndStale(): boolean {
    const { seconds, samples } = QUIET_HALVING;
    const sinceSeconds = Math.max(
      this.#halvedAtSeconds,
      (this.#busySeconds ?? Infinity) + QUIET_SECONDS,
    );
    if (this.#nowSeconds < sinceSeconds + seconds) return false;
    return this.#miniatures.every(({ readsSampled }) => readsSampled >= samples);
  }
}

/** Creates a policy without self-tuning, which would need miniatures of its own. */
function plain(name: PolicyName, links: PolicyLinks): EvictionPolicy {
  return name === 'tinylfu'
    ? new TinyLfuPolicy(links, SEED, { share: WINDOW_SHARE })
    : createPolicy(name, links, SEED);
}

/** The policies to compare with: the other kinds that can evict any key. */
export function othersThan(name: PolicyName): PolicyName[] {
  const [kind] = name.replace('allkeys-', '').split('-', 1);
  return (['tinylfu', 'lru', 'lfu'] as const).filter((other) => other !== kind);
}

/** Remixes the hash, so that sampling is independent of the miniature's other uses of it. */
function spreadOf(hash: number): number {
  return Math.imul(hash, 0x85eb_ca6b) >>> 0;
}

function hitRateOf(miniature: Miniature): number | undefined {
  const { readsSampled, misses, missesOfOwn, readsExpected, missesExpected } = miniature;
  if (readsSampled === 0 || readsExpected === 0) return undefined;
  const missesOfAll = missesOfOwn === 0 ? misses : (misses / missesOfOwn) * missesExpected;
  return Math.min(1, Math.max(0, 1 - missesOfAll / readsExpected));
}

/** @param mayBegin whether the miniature may restart in order to sample more keys */
function setRate(miniature: Miniature, rate: number, mayBegin: boolean): void {
  const sampleBelow = 2 ** (32 + Math.floor(Math.log2(rate)));
  if (sampleBelow < miniature.sampleBelow) {
    miniature.cache?.removeWhere((hash) => spreadOf(hash) >= sampleBelow);
    // Scale the existing counts to the smaller sample.
    forget(miniature, sampleBelow / miniature.sampleBelow);
  } else if (mayBegin && sampleBelow >= miniature.sampleBelow * TOO_EMPTY) {
    miniature.cache?.clear();
    forget(miniature, 0);
  } else return;
  miniature.sampleBelow = sampleBelow;
}

function forget(miniature: Miniature, weight: number): void {
  miniature.readsSampled *= weight;
  miniature.misses *= weight;
  miniature.missesOfOwn *= weight;
  miniature.readsExpected *= weight;
  miniature.missesExpected *= weight;
}
