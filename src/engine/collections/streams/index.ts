/**
 * Streams and their consumer groups.
 *
 * A stream has two trees. Entries are delta-encoded in append-only blocks, searchable by id.
 * Groups, consumers and pending entries are rows in one sorted list. For replication, both form a
 * single sequence addressed by rank, rows first.
 *
 * Start with `stream.ts`, then `entry-blocks.ts` and `sorted-rows.ts` for the two formats.
 */
export {
  compareIds,
  copyId,
  decrement,
  distance,
  halfAt,
  ID_BYTES,
  increment,
  newId,
  putHalf,
} from './entry-ids.ts';
export { GroupEdit } from './group-edit.ts';
export {
  consumersOf,
  countGroups,
  findConsumer,
  findGroup,
  findPending,
  groupsOf,
  ownedFrom,
  ownerBytesMax,
  pendingFrom,
  seekPendingEnd,
  UNKNOWN,
  walkOwnedIds,
  walkPending,
  type Consumer,
  type Group,
  type Pending,
} from './groups.ts';
export { BLOCK_BYTES_MAX } from './entry-blocks.ts';
export { emptyStreamRoot, Stream } from './stream.ts';
