/**
 * Hashes, sets, sorted sets, lists and streams in the engine: many elements under one key, as dense as
 * strings are.
 *
 * Reading order: `parts.ts` (what elements lie in), `part-tree.ts` (how they are found), `lengths.ts`
 * and `integer.ts` (how they are packed), `limits.ts`, `collection.ts` (what all types share) with
 * `root.ts`, `store.ts` and `root-extension.ts`, `field-table.ts` (hashes and sets) with `packed-fields.ts`,
 * `expiring-fields.ts` and `field-times.ts`, `sorted-set.ts` with `packed-scores.ts` and `member-index.ts`, `list.ts` with `sequence.ts`, `streams/`,
 * `snapshots.ts` (how large ones are read in several turns), `journal.ts` (what copies are told), `leftovers.ts` (how large ones are freed), `tree-copy.ts` (how they are
 * copied), `loaders.ts` with `element-run.ts` (how many elements are stored together), `member-window.ts` (how sets
 * are compared), and `collections.ts`, which ties them together.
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
  beginsAnew,
  EDIT,
  elementsIn,
  frontierAfter,
  isOfOther,
  Journal,
  JournalReader,
} from './journal.ts';
export { Parts } from './parts.ts';
export type { Snapshot } from './snapshots.ts';
export { CollectionStore } from './store.ts';
export {
  compareIds,
  consumersOf,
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
} from './streams/index.ts';
