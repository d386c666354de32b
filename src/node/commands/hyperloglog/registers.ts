/**
 * The 16,384 registers of a HyperLogLog: how elements update them, and the cardinality estimate.
 *
 * Reference: Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog sketches", 2017.
 */
import { countRanks } from './kernels.ts';
import { murmur64 } from './murmur.ts';

const INDEX_BITS = 14;
export const REGISTERS = 2 ** INDEX_BITS;
/** The bits of a hash that remain for the rank. */
const RANK_BITS = 64 - INDEX_BITS;
/** A register has six bits. */
export const RANKS = 64;
const SEED = 0xadc83b19 | 0;
const ALPHA = 0.5 / Math.LN2;

const hash = new Int32Array(2);

const trailingZeros = (word: number): number => 31 - Math.clz32(word & -word);

/** Hashes an element to its register and rank, encoded as `index * RANKS + rank`. */
export function observationOf(bytes: Uint8Array, start: number, end: number): number {
  murmur64(bytes, start, end, SEED, hash);
  const low = hash[0] >>> INDEX_BITS;
  const high = hash[1];
  let zeros = RANK_BITS;
  if (low !== 0) zeros = trailingZeros(low);
  else if (high !== 0) zeros = 32 - INDEX_BITS + trailingZeros(high);
  return (hash[0] & (REGISTERS - 1)) * RANKS + zeros + 1;
}

const histogram = new Int32Array(RANKS);

/** @param registers one per byte */
export function estimate(registers: Uint8Array): number {
  countRanks(registers, histogram);
  let sum = REGISTERS * tau(1 - histogram[RANK_BITS + 1] / REGISTERS);
  for (let rank = RANK_BITS; rank >= 1; rank--) sum = (sum + histogram[rank]) / 2;
  sum += REGISTERS * sigma(histogram[0] / REGISTERS);
  // Only a handmade value can reach the limit.
  return Math.min(Number.MAX_SAFE_INTEGER, Math.round((ALPHA * REGISTERS * REGISTERS) / sum));
}

/** The correction for the share of registers that are empty. */
function sigma(share: number): number {
  if (share === 1) return Infinity;
  let sum = share;
  for (let power = share * share, weight = 1; ; power *= power, weight *= 2) {
    if (sum + power * weight === sum) return sum;
    sum += power * weight;
  }
}

/** The correction for the share of registers that are not saturated. */
function tau(share: number): number {
  if (share === 0 || share === 1) return 0;
  let sum = 1 - share;
  for (let root = Math.sqrt(share), weight = 0.5; ; root = Math.sqrt(root), weight /= 2) {
    const term = (1 - root) ** 2 * weight;
    if (sum - term === sum) return sum / 3;
    sum -= term;
  }
}
