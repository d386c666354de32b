/**
 * Compares a ghost cache's estimated hit ratios with those of real caches of the same sizes.
 *
 * The cache has been up for a minute, has a node of 1 GB to itself, and gets the trace at a low
 * rate. Both sides decay their counts alike, because a ghost describes recent requests.
 */
import { CAPACITY_FACTORS, Ghost } from '../../src/engine/ghost.ts';
import {
  createPolicy,
  MiniatureCache,
  type EvictionPolicy,
  type PolicyName,
} from '../../src/engine/policy/index.ts';
import type { Capacity } from './trace-options.ts';
import type { Trace } from './trace-file.ts';

const WARM_SECONDS = 60;
const REQUESTS_A_SECOND = 1000;
/** The memory that such a node gives to its ghost. */
const GHOST_BYTES = 2 ** 24;
/** As in `Ghost`. */
const READS_PER_RECORD = 8;
const READS_MIN = 65_536;

export interface CurvePoint {
  readonly capacityFactor: number;
  readonly estimatedPercent: number;
  readonly hitPercent: number;
}

export function curveOf(
  trace: Trace,
  policyName: PolicyName,
  { amount, unit }: Capacity,
  seed: number,
): CurvePoint[] {
  const bytesOf = (at: number): number => (unit === 'bytes' ? trace.bytes[at] : 1);
  const caches = CAPACITY_FACTORS.map((factor) => {
    const policies: EvictionPolicy[] = [];
    const cache = new MiniatureCache((links) => {
      policies.push(createPolicy(policyName, links, seed));
      return policies[0];
    }, trace.keys);
    cache.setCapacity(amount * factor);
    return { factor, cache, policy: policies[0], hits: 0 };
  });
  const { cache: own, policy } = caches[CAPACITY_FACTORS.indexOf(1)];
  const ghost = new Ghost(policy);
  let second = 0;
  for (; second < WARM_SECONDS; second++) ghost.adjust(amount, bytesOf(0), second, GHOST_BYTES);
  let [reads, readsOfLate] = [0, 0];
  for (const [at, hash] of trace.hashes.entries()) {
    if (at % REQUESTS_A_SECOND === 0) {
      const bytesMean = own.records === 0 ? bytesOf(0) : own.bytes / own.records;
      for (const { cache } of caches) cache.nowSeconds = second;
      ghost.adjust(amount, bytesMean, second++, GHOST_BYTES);
      if (readsOfLate >= Math.max(READS_MIN, (READS_PER_RECORD * amount) / bytesMean)) {
        for (const one of caches) one.hits /= 2;
        reads /= 2;
        readsOfLate = 0;
      }
    }
    const isHit = own.has(hash);
    for (const one of caches) if (one.cache.request(hash, bytesOf(at))) one.hits++;
    ghost.read(hash, isHit ? bytesOf(at) : 0);
    if (!isHit) ghost.wrote(hash, bytesOf(at), 0);
    reads++;
    readsOfLate++;
  }
  return ghost.estimates().map(({ capacityFactor, hitRate = 0 }, which) => ({
    capacityFactor,
    estimatedPercent: 100 * hitRate,
    hitPercent: (100 * caches[which].hits) / reads,
  }));
}
