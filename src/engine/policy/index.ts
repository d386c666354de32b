/**
 * Eviction policies, which choose the next record to evict when memory is full.
 *
 * A policy keeps its queues in link fields of the records, and its owner reports every insert,
 * access and removal. `VolatilePolicy` and `CopyAwarePolicy` wrap another policy to exclude keys
 * without a TTL and replica records. `MiniatureCache` runs any policy without values, for
 * self-tuning, hit rate estimates and trace benchmarks.
 *
 * Guarantees: every call takes a small, bounded number of steps and allocates nothing per record. A
 * policy is deterministic given its calls, its seed and `nowSeconds`. `victim` returns a resident
 * record whenever there is one (`noeviction`: never; `volatile-*`: one with a TTL).
 *
 * Start with `policy.ts`, then `lru.ts` and `tiny-lfu.ts`.
 */
export { CopyAwarePolicy, type CopyMarks } from './copy-aware.ts';
export { createPolicy } from './create-policy.ts';
export { Exclusion, UNDECIDED } from './exclusion.ts';
export { MiniatureCache } from './miniature-cache.ts';
export { POLICY_NAMES, type PolicyName } from './policy-names.ts';
export type { EvictionPolicy, PolicyLinks } from './policy.ts';
export { TinyLfuPolicy } from './tiny-lfu.ts';
export { CHUNK_BYTES, CHUNK_WORDS, UNPOOLED, type ChunkSource } from './table-chunks.ts';
