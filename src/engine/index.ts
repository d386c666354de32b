/**
 * The cache engine: a key-value store for byte ranges, off the V8 heap, with a memory limit. It is
 * synchronous and deterministic, and the caller supplies the time.
 *
 * Records live in an arena of fixed-size segments. Each keyspace is a domain, with its own hash
 * index, eviction policy (`policy/`) and memory account. Hashes, sets, sorted sets, lists and
 * streams (`collections/`) keep their elements in additional records.
 *
 * A write first asks the allocator for memory, which frees flushed and expired records before it
 * evicts. Everything else runs in bounded housekeeping turns: active expiry, compaction, lazy
 * flushes and policy changes. An expired record is never returned, and accounting is exact.
 *
 * Two terms recur. A deadline is an absolute expiry time. A copy is a replica record: its primary
 * decides when it is evicted.
 *
 * Memory is reserved up front, because V8 runs a full collection for about every 64 MiB of new buffers.
 * A `SharedArrayBuffer` is never released, and a `WebAssembly.Memory` is limited to 4 GiB. Tenants share
 * segments, or each small one would waste half a segment.
 *
 * Start with `engine.ts`, then `arena.ts` (the record layout) and `allocator.ts`.
 */
export {
  removedFirst,
  replacesWhole,
  compareIds,
  consumersOf,
  countGroups,
  copyId,
  decrement,
  distance,
  EDIT,
  elementsIn,
  findConsumer,
  findGroup,
  findPending,
  frontierAfter,
  GroupEdit,
  groupsOf,
  halfAt,
  ID_BYTES,
  increment,
  isOfOther,
  sourceOf,
  IS_LARGE,
  IS_OF_INTEGERS,
  IS_PARTIAL,
  type Snapshot,
  Journal,
  JournalReader,
  growthOfEdits,
  newId,
  ownedFrom,
  ownerBytesMax,
  pendingFrom,
  putHalf,
  SortedSet,
  TYPE,
  seekPendingEnd,
  UNKNOWN,
  walkOwnedIds,
  walkPending,
  type Collection,
  type CollectionLimits,
  type CollectionType,
  type Consumer,
  ElementRun,
  ExpiringFields,
  FieldTable,
  type Group,
  type List,
  type Pending,
  type Stream,
  BLOCK_BYTES_MAX,
} from './collections/index.ts';
export { averageTtlMs } from './average-ttl.ts';
export { DomainAccount } from './domain-account.ts';
export type { Domain } from './domain.ts';
export type { RecordObserver, RemovalReason } from './engine-options.ts';
export { Arena } from './arena.ts';
export { Engine } from './engine.ts';
export { PREFETCHED_MAX } from './prefetched-keys.ts';
export {
  fitsInPlace,
  isReplicatedInParts,
  OVERALLOCATED_BYTES_MIN,
  PATCHED_BYTES_MIN,
  resizedBytes,
} from './string-records.ts';
export { DOMAIN_MAX, KEY_LENGTH_MAX, VALUE_LENGTH_MAX } from './record-sizes.ts';
export { isOutdated, markOutdated, markRenewed } from './outdated-copies.ts';
export { lastFieldMs, nextFieldMs } from './timed-root.ts';
export { overwriteCopy } from './overwrite-copy.ts';
export { canRenameInPlace, grownByRename, renameInPlace } from './rename.ts';
export { KeyHash } from './hash.ts';
export { HashIndex, INDEXED_BYTES } from './hash-index.ts';
export { KeySet } from './key-set.ts';
export { GatheredRecords } from './key-search.ts';
export { OtherTables } from './other-tables.ts';
export { TURN_BYTES, type HousekeepingState } from './housekeeping.ts';
export { MEMORY_BYTES_MAX, MEMORY_BYTES_MIN, memoryBytesMinOf } from './memory-budget.ts';
export type { MemoryReport } from './memory-report.ts';
export { CHUNK_BYTES, CHUNK_WORDS, POLICY_NAMES, type PolicyName } from './policy/index.ts';
export { Xorshift } from './policy/xorshift.ts';
export { setInSteps } from './long-strings.ts';

export type { EngineContext } from './engine-options.ts';
export { headroomBytesOf } from './headroom.ts';
export { KeyPins, pinOf } from './key-pins.ts';
export { DEFERRED_BYTES_MAX, HEADROOM_TO_BEGIN } from './capacity.ts';
export { MemoryClaim } from './memory-claim.ts';
export { CAPACITY_FACTORS } from './ghost.ts';
export { expirePostponed } from './postponed-expiry.ts';
