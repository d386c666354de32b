/**
 * Hashes, sets, sorted sets, lists and streams, stored in the arena as densely as strings.
 *
 * A collection's record is a small header that points to a counted B+ tree. The tree's nodes and
 * leaves are parts: keyless records, addressed by number so that the cleaner can move them.
 * Elements are packed into the leaves, and a small collection is a single leaf.
 *
 * Commands use one reusable cursor per type. Edits are recorded in a journal for replicas.
 * Copy-on-write snapshots let a command read a large collection over several turns, and deleted
 * trees are freed incrementally.
 *
 * Start with `collection.ts`, then `part-tree.ts` and `parts.ts`.
 */
export {
  IS_LARGE,
  IS_OF_INTEGERS,
  IS_PARTIAL,
  TYPE,
  type Collection,
  type CollectionType,
} from './collection.ts';
export { Collections } from './collections.ts';
export { ElementRun } from './element-run.ts';
export { ExpiringFields } from './expiring-fields.ts';
export { FieldTable } from './field-table.ts';
export type { List } from './list.ts';
export { SortedSet } from './sorted-set.ts';
export type { CollectionLimits } from './limits.ts';
export {
  removedFirst,
  replacesWhole,
  EDIT,
  elementsIn,
  frontierAfter,
  isOfOther,
  sourceOf,
  Journal,
  JournalReader,
  growthOfEdits,
} from './journal.ts';
export { Parts } from './parts.ts';
export type { Snapshot } from './snapshots.ts';
export { CollectionStore } from './store.ts';
export {
  compareIds,
  consumersOf,
  countGroups,
  copyId,
  decrement,
  distance,
  findConsumer,
  findGroup,
  findPending,
  GroupEdit,
  groupsOf,
  halfAt,
  ID_BYTES,
  increment,
  newId,
  ownedFrom,
  ownerBytesMax,
  pendingFrom,
  putHalf,
  seekPendingEnd,
  UNKNOWN,
  walkOwnedIds,
  walkPending,
  type Consumer,
  type Group,
  type Pending,
  type Stream,
  BLOCK_BYTES_MAX,
} from './streams/index.ts';
