/**
 * The cache engine: byte ranges in, byte ranges out, in memory off the V8 heap that never exceeds
 * its limit. Pure and synchronous; time is told, never asked.
 *
 * Reading order:
 * - Memory: `slabs.ts`, `ready-memory.ts`, and `arena.ts` (records in segments) with `record-sizes.ts`,
 *   `string-records.ts`, `successor.ts` and `segment-walk.ts`.
 * - Finding records: `hash.ts`, `key-index.ts`, `key-search.ts`, `foreseen-keys.ts`.
 * - Which record goes first: `policy/`, `policy-change.ts`, and `ghost.ts` (hit rates at other sizes).
 * - A tenant's share: `domain.ts`, `domain-numbers.ts`, `domain-account.ts`, `domain-policies.ts`.
 * - How much there is for what: `memory-budget.ts`, `table-memory.ts`, `other-tables.ts`,
 *   `memory-report.ts`.
 * - Making room for more: `room.ts`, `headroom.ts` (beyond the limit), and `crowding.ts` (who gives way on a full node).
 * - Winning space back: `housekeeping.ts` with its jobs `domain-upkeep.ts`, `domain-removal.ts`,
 *   `policy-changes.ts`, `limit-eviction.ts`, `cleaner.ts`, and `expiry-sweep.ts` with
 *   `deadline-index.ts`; `field-sweep.ts` with `timed-root.ts` (fields of hashes).
 * - `collections/`: hashes, sets, sorted sets, lists and streams, whose elements lie in parts of their own.
 * - `engine-options.ts` and `engine.ts`, which ties all of it together.
 *
 * Beside them: `outdated-copies.ts` (for replicas), `overwrite-copy.ts` (a short cut),
 * `random-record.ts` and `average-ttl.ts` (for commands that ask).
 */
export {
  beginsAnew,
  compareIds,
  consumersOf,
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
  IS_LARGE,
  IS_OF_INTEGERS,
  IS_PARTIAL,
  type Snapshot,
  Journal,
  JournalReader,
  newId,
  ownedFrom,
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
} from './collections/index.ts';
export { averageTtlMs } from './average-ttl.ts';
export { DomainAccount } from './domain-account.ts';
export type { Domain } from './domain.ts';
export type {
  EngineOptions,
  RecordObserver,
  RemovalListener,
  RemovalReason,
} from './engine-options.ts';
export { Arena } from './arena.ts';
export { Engine } from './engine.ts';
export { FORESEEN_MAX } from './foreseen-keys.ts';
export { fitsInPlace, PATCHED_BYTES_MIN } from './string-records.ts';
export { DOMAIN_MAX, KEY_LENGTH_MAX, VALUE_LENGTH_MAX } from './record-sizes.ts';
export { isOutdated, markOutdated, markRenewed } from './outdated-copies.ts';
export { nextFieldMs } from './timed-root.ts';
export { overwriteCopy } from './overwrite-copy.ts';
export type { KeyHash } from './hash.ts';
export { GatheredRecords } from './key-search.ts';
export { OtherTables } from './other-tables.ts';
export { TURN_BYTES, type HousekeepingState } from './housekeeping.ts';
export { MEMORY_BYTES_MAX, MEMORY_BYTES_MIN, memoryBytesMinOf } from './memory-budget.ts';
export type { MemoryReport } from './memory-report.ts';
export { CHUNK_BYTES, CHUNK_WORDS, POLICY_NAMES, type PolicyName } from './policy/index.ts';
export { Xorshift } from './policy/xorshift.ts';
