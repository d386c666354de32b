/** Reads and writes consumer group state, converting the rows of `sorted-rows.ts` to objects. */
import { copyBytes, freeNow, POOLED_BYTES_MIN, viewOf } from '../../../base/runtime/index.ts';
import { copyId, ID_BYTES, idAt, increment } from './entry-ids.ts';
import type { RowDraft } from './row-draft.ts';
import {
  COMPARED_IN_LOOP_MAX,
  CONSUMER_VALUE_BYTES,
  GROUP_VALUE_BYTES,
  PENDING_NAME_BYTES,
  ROW,
  type SortedRows,
} from './sorted-rows.ts';
import type { Stream } from './stream.ts';

/** Sentinel for `entriesRead` and `activeMs`. */
export const UNKNOWN = -1;

export interface Group {
  readonly name: Uint8Array;
  readonly number: number;
  /** The id of the last delivered entry. */
  readonly lastId: Uint8Array;
  /** Entries ever added to the stream up to `lastId`, or `UNKNOWN`. */
  entriesRead: number;
  /** Entries delivered but not acknowledged. */
  pending: number;
  consumers: number;
}

export interface Consumer {
  readonly name: Uint8Array;
  /** When it last tried to read. */
  seenMs: number;
  /** When it last received an entry, or `UNKNOWN`. */
  activeMs: number;
  pending: number;
}

/** An entry that was delivered but not acknowledged. */
export interface Pending {
  readonly id: Uint8Array;
  /** The length of its consumer's name, which may be too long to copy for each lookup. */
  readonly ownerBytes: number;
  readonly deliveredMs: number;
  readonly times: number;
}

const WALKED_TOGETHER = 256;
/** Every 512 bytes of a row count as one more row. */
const ROW_BYTES_SHIFT = 9;
/** Offsets in a row: the group's number, and the rest of the row's name. */
const NUMBER_AT = 1;
export const NAME_AT = 5;
/** Offsets in the rows' values. */
const IN_GROUP = { number: 0, lastId: 4, entriesRead: 20, pending: 28, consumers: 32 } as const;
const IN_CONSUMER = { seenMs: 0, activeMs: 8, pending: 16 } as const;
const IN_PENDING = { deliveredMs: 0, times: 8, consumer: 16 } as const;
const OWNER_AT = PENDING_NAME_BYTES + IN_PENDING.consumer;

/** The result references `name` without copying it. */
export function findGroup({ rows }: Stream, name: Uint8Array): Group | undefined {
  rows.draft.begin(ROW.group).bytes(name);
  rows.seekDraft();
  return rows.isFound ? groupOf(rows, name) : undefined;
}

export function countGroups({ rows }: Stream): number {
  rows.draft.begin(ROW.consumer);
  return rows.seekDraft();
}

/**
 * In the order of their names. The stream must not change during the iteration, and a name is valid
 * only until the next group is read.
 */
export function groupsOf(stream: Stream): Generator<Group> {
  const { rows } = stream;
  const read = (): Group => groupOf(rows, copyOf(rows, NUMBER_AT, GROUP_VALUE_BYTES));
  return readRows(rows, 0, countGroups(stream), read);
}

/** The result references `name` without copying it. */
export function findConsumer(
  { rows }: Stream,
  group: Group,
  name: Uint8Array,
): Consumer | undefined {
  draftOf(rows, ROW.consumer, group.number).bytes(name);
  rows.seekDraft();
  return rows.isFound ? consumerOf(rows, name) : undefined;
}

/** Like `groupsOf`. */
export function consumersOf({ rows }: Stream, { number, consumers }: Group): Generator<Consumer> {
  const first = rankOfGroup(rows, ROW.consumer, number);
  const read = (): Consumer => consumerOf(rows, copyOf(rows, NAME_AT, CONSUMER_VALUE_BYTES));
  return readRows(rows, first, first + consumers, read);
}

/**
 * Reads a few hundred rows ahead, so the caller may move the cursor. It frees long names, of which V8
 * would let a gigabyte pile up.
 */
function* readRows<Row extends { readonly name: Uint8Array }>(
  rows: SortedRows,
  first: number,
  end: number,
  read: () => Row,
): Generator<Row> {
  const ahead: Row[] = [];
  const walk = walkRows(rows, first, end, () => ahead.push(read()) > 0);
  for (let isDone = false; !isDone;) {
    isDone = walk.next().done === true;
    for (const row of ahead.splice(0)) {
      yield row;
      const { buffer, length } = row.name;
      if (length >= POOLED_BYTES_MIN && buffer instanceof ArrayBuffer) freeNow(buffer);
    }
  }
}

/** Leaves the cursor on the entry's row, for `ownerOf` and `isOwnedBy`. */
export function findPending(
  { rows }: Stream,
  { number }: Group,
  id: Uint8Array,
): Pending | undefined {
  draftOf(rows, ROW.pending, number).id(id);
  rows.seekDraft();
  return rows.isFound ? pendingOf(rows) : undefined;
}

/** Iterates over pending entries from an id on. Yielded entries may be changed or removed. */
export function* pendingFrom(
  { rows }: Stream,
  { number }: Group,
  first: Uint8Array,
): Generator<Pending> {
  const id = idAt(first, 0);
  do {
    draftOf(rows, ROW.pending, number).id(id);
    rows.seekDraft();
    if (!rows.beginsAsDraft(NAME_AT)) return;
    copyId(rows.octets, rows.nameStart + NAME_AT, id);
    yield pendingOf(rows);
  } while (increment(id));
}

/** Like `pendingFrom`, for one consumer. */
export function* ownedFrom(
  stream: Stream,
  group: Group,
  consumer: Uint8Array,
  first: Uint8Array,
): Generator<Pending> {
  const { rows } = stream;
  const id = idAt(first, 0);
  do {
    const idStart = draftOwned(rows, group, consumer).id(id).out.length - ID_BYTES;
    rows.seekDraft();
    if (!rows.beginsAsDraft(idStart)) return;
    copyId(rows.octets, rows.nameStart + idStart, id);
    const pending = findPending(stream, group, id);
    if (pending !== undefined) yield pending;
  } while (increment(id));
}

/** A zero-copy view of a pending entry, valid during one visit. */
export class PendingView {
  octets: Uint8Array = new Uint8Array(0);
  #start = 0;
  #length = 0;

  get idStart(): number {
    return this.#start + NAME_AT;
  }

  get deliveredMs(): number {
    return viewOf(this.octets).getFloat64(this.#valueAt(IN_PENDING.deliveredMs));
  }

  get times(): number {
    return viewOf(this.octets).getFloat64(this.#valueAt(IN_PENDING.times));
  }

  get consumerStart(): number {
    return this.#valueAt(IN_PENDING.consumer);
  }

  get consumerEnd(): number {
    return this.#start + this.#length;
  }

  #valueAt(offset: number): number {
    return this.#start + PENDING_NAME_BYTES + offset;
  }

  show({ octets, nameStart, nameLength }: SortedRows): this {
    this.octets = octets;
    this.#start = nameStart;
    this.#length = nameLength;
    return this;
  }
}

/**
 * Visits the pending entries from an id on without allocating, until `visit` returns false. It
 * yields every few hundred entries. The stream must not change in between, as in a snapshot.
 */
export function* walkPending(
  { rows }: Stream,
  { number }: Group,
  first: Uint8Array,
  visit: (pending: PendingView) => boolean,
): Generator<undefined, void> {
  const view = new PendingView();
  const end = rankOfGroup(rows, ROW.pending, number + 1);
  draftOf(rows, ROW.pending, number).id(first);
  const rank = rows.seekDraft();
  yield* walkRows(rows, rank, end, () => visit(view.show(rows)));
}

/** Like `walkPending`, for the ids of one consumer's pending entries. */
export function* walkOwnedIds(
  { rows }: Stream,
  group: Group,
  { name, pending }: Consumer,
  visit: (octets: Uint8Array, idStart: number) => void,
): Generator<undefined, void> {
  draftOwned(rows, group, name);
  const rank = rows.seekDraft();
  yield* walkRows(rows, rank, rank + pending, () => {
    visit(rows.octets, rows.nameStart + rows.nameLength - ID_BYTES);
    return true;
  });
}

function* walkRows(
  rows: SortedRows,
  first: number,
  end: number,
  visit: () => boolean,
): Generator<undefined, void> {
  for (let rank = first; rank < end;) {
    if (rank > first) yield;
    rows.seek(rank);
    for (let left = WALKED_TOGETHER; ; rows.next()) {
      left -= 1 + (rows.nameLength >>> ROW_BYTES_SHIFT);
      if (!visit()) return;
      if (++rank === end || left <= 0) break;
    }
  }
}

/** Moves to a group's first or last pending entry, which must exist. Returns its id's offset. */
export function seekPendingEnd(
  { rows }: Stream,
  { number, pending }: Group,
  isLast: boolean,
): number {
  const first = rankOfGroup(rows, ROW.pending, number);
  if (isLast) rows.seek(first + pending - 1);
  return rows.nameStart + NAME_AT;
}

/** The length of the longest name among the consumers that have pending entries. */
export function ownerBytesMax({ rows }: Stream, { number, pending }: Group): number {
  if (pending === 0) return 0;
  // `owned` rows are sorted by the name's length.
  rows.seek(rankOfGroup(rows, ROW.owned, number + 1) - 1);
  return viewOf(rows.octets).getUint32(rows.nameStart + NAME_AT);
}

/** Starts a draft for a group's row. This prefix sorts before the group's rows of that kind. */
export function draftOf({ draft }: SortedRows, kind: number, group: number): RowDraft {
  return draft.begin(kind).integer(group);
}

/** Starts a draft for an `owned` row. The caller adds the id. */
export function draftOwned(rows: SortedRows, { number }: Group, consumer: Uint8Array): RowDraft {
  return draftOf(rows, ROW.owned, number).integer(consumer.length).bytes(consumer);
}

/** Finds where a group's rows of one kind begin. */
export function rankOfGroup(rows: SortedRows, kind: number, group: number): number {
  draftOf(rows, kind, group);
  return rows.seekDraft();
}

export function putGroup(rows: SortedRows, group: Group): void {
  const draft = rows.draft.begin(ROW.group).bytes(group.name);
  const rank = rows.seekDraft();
  draft.integer(group.number).id(group.lastId).double(group.entriesRead);
  draft.integer(group.pending).integer(group.consumers);
  rows.putDraft(rank);
}

export function putConsumer(rows: SortedRows, { number }: Group, consumer: Consumer): void {
  const draft = draftOf(rows, ROW.consumer, number).bytes(consumer.name);
  const rank = rows.seekDraft();
  draft.double(consumer.seenMs).double(consumer.activeMs).integer(consumer.pending);
  rows.putDraft(rank);
}

export function putPending(
  rows: SortedRows,
  { number }: Group,
  owner: Consumer,
  pending: Omit<Pending, 'ownerBytes'>,
): void {
  const draft = draftOf(rows, ROW.pending, number).id(pending.id);
  const rank = rows.seekDraft();
  draft.double(pending.deliveredMs).double(pending.times).bytes(owner.name);
  rows.putDraft(rank);
}

/** The consumer name in the current pending row. */
export function ownerOf(rows: SortedRows): Uint8Array {
  return copyOf(rows, OWNER_AT, 0);
}

/** Whether the current pending row belongs to this consumer. */
export function isOwnedBy(
  { octets, nameStart, nameLength }: SortedRows,
  name: Uint8Array,
): boolean {
  return nameLength === OWNER_AT + name.length && holdsName(octets, nameStart + OWNER_AT, name);
}

export function holdsName(bytes: Uint8Array, start: number, name: Uint8Array): boolean {
  if (name.length > COMPARED_IN_LOOP_MAX)
    return Buffer.compare(bytes.subarray(start, start + name.length), name) === 0;
  for (let at = 0; at < name.length; at++) if (bytes[start + at] !== name[at]) return false;
  return true;
}

function groupOf({ octets, nameStart, nameLength }: SortedRows, name: Uint8Array): Group {
  const view = viewOf(octets);
  const at = nameStart + nameLength - GROUP_VALUE_BYTES;
  return {
    name,
    number: view.getUint32(at + IN_GROUP.number),
    lastId: idAt(octets, at + IN_GROUP.lastId),
    entriesRead: view.getFloat64(at + IN_GROUP.entriesRead),
    pending: view.getUint32(at + IN_GROUP.pending),
    consumers: view.getUint32(at + IN_GROUP.consumers),
  };
}

function consumerOf({ octets, nameStart, nameLength }: SortedRows, name: Uint8Array): Consumer {
  const view = viewOf(octets);
  const at = nameStart + nameLength - CONSUMER_VALUE_BYTES;
  return {
    name,
    seenMs: view.getFloat64(at + IN_CONSUMER.seenMs),
    activeMs: view.getFloat64(at + IN_CONSUMER.activeMs),
    pending: view.getUint32(at + IN_CONSUMER.pending),
  };
}

function pendingOf({ octets, nameStart, nameLength }: SortedRows): Pending {
  const view = viewOf(octets);
  const at = nameStart + PENDING_NAME_BYTES;
  return {
    id: idAt(octets, nameStart + NAME_AT),
    ownerBytes: nameLength - OWNER_AT,
    deliveredMs: view.getFloat64(at + IN_PENDING.deliveredMs),
    times: view.getFloat64(at + IN_PENDING.times),
  };
}

/** A copy of the current row, without its first `before` and last `behind` bytes. */
function copyOf(
  { octets, nameStart, nameLength }: SortedRows,
  before: number,
  behind: number,
): Uint8Array {
  const copy = new Uint8Array(nameLength - before - behind);
  copyBytes(octets, nameStart + before, copy, 0, copy.length);
  return copy;
}
