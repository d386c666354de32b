/**
 * Bulk loaders. They append whole leaves to a collection, which is several times faster than
 * inserting each element. Full syncs, dumps and results of set operations mostly arrive in leaf
 * order.
 *
 * A loader returns false without any change if the run does not qualify. Otherwise the collection
 * has the elements and flags that `put` would have produced. Nothing is journaled.
 */
import { compareBytes, copyBytes, viewOf } from '../../base/runtime/index.ts';
import { IS_LARGE, TYPE, type Collection } from './collection.ts';
import type { ElementRun } from './element-run.ts';
import { FIELD_PART_BYTES_MAX, FIELD_PART_ELEMENTS_MAX, type FieldTable } from './field-table.ts';
import { lengthBytes, putLength, SHORT_MAX } from './lengths.ts';
import { LIST_PART_BYTES_MAX, pack, packedBytes, type List } from './list.ts';
import { MEMBER_ENTRY_BYTES, MEMBER_PART_AT } from './member-index.ts';
import { nameHeadBytes, putNameHead, tagOf } from './packed-fields.ts';
import { MEMBER_HEAD_BYTES, putScore, SCORE_BYTES, scoreBytes } from './packed-scores.ts';
import { SORTED_PART_BYTES_MAX, type SortedSet } from './sorted-set.ts';
import type { CollectionStore } from './store.ts';

/** Shorter runs are not appended to a non-empty collection: their leaves would be too small. */
const APPENDED_MIN = 64;
/** Hashed leaves are filled to three quarters, so that the next inserts do not split them all. */
const FIELDS_A_LEAF = (FIELD_PART_ELEMENTS_MAX * 3) / 4;
const ENTRIES_A_LEAF = 96;

const mayAppend = ({ tree, isLarge }: Collection, { count }: ElementRun): boolean =>
  tree.top === 0 || (isLarge && count >= APPENDED_MIN);

export function putOne(collection: Collection, run: ElementRun, element: number): void {
  const { bytes } = run;
  const start = run.starts[element];
  const length = run.nameLengths[element];
  collection.put(bytes, start, length, bytes, start + length, run.valueLengths[element]);
}

export function loadList({ parts }: CollectionStore, list: List, run: ElementRun): boolean {
  const { bytes, starts, nameLengths, count } = run;
  if (list.tree.top !== 0 && count < APPENDED_MIN) return false;
  for (let first = 0, end = 0; first < count; first = end) {
    let used = packedBytes(nameLengths[end++]);
    while (end < count && used + packedBytes(nameLengths[end]) <= LIST_PART_BYTES_MAX) {
      used += packedBytes(nameLengths[end++]);
    }
    const leaf = parts.make(used);
    parts.select(leaf);
    for (let element = first, at = parts.start; element < end; element++) {
      pack(parts.octets, at, bytes, starts[element], nameLengths[element]);
      at += packedBytes(nameLengths[element]);
    }
    list.tree.append(leaf, end - first, 0);
  }
  return true;
}

export function loadFields(store: CollectionStore, table: FieldTable, run: ElementRun): boolean {
  if (!mayAppend(table, run)) return false;
  const { bytes, starts, nameLengths, valueLengths, count } = run;
  let { flags } = table;
  let total = 0;
  for (let at = 0, rank = table.tree.count; at < count; at++) {
    flags = table.flagsWith(flags, ++rank, bytes, starts[at], nameLengths[at], valueLengths[at]);
    total += fieldBytes(table, run, at);
  }
  const fitsOneLeaf = count <= FIELD_PART_ELEMENTS_MAX && total <= FIELD_PART_BYTES_MAX;
  const keepsOrder = (flags & IS_LARGE) === 0 || fitsOneLeaf;
  if (keepsOrder ? run.hasEqualNames() : !run.sortByHash(store.hash)) return false;
  if (keepsOrder) appendFields(store, table, run, 0, count, total);
  else addByHash(store, table, run);
  table.flags = flags;
  return true;
}

/** Elements whose hashes are above the table's are new, and get leaves of their own. */
function addByHash(store: CollectionStore, table: FieldTable, run: ElementRun): void {
  const { count, hashes, order } = run;
  const highest = table.highestHash();
  let end = 0;
  while (end < count && hashes[order[end]] <= highest) putOne(table, run, order[end++]);
  for (let first = end; first < count; first = end) {
    let used = fieldBytes(table, run, order[end++]);
    for (; end < count && end - first < FIELDS_A_LEAF; end++) {
      const more = fieldBytes(table, run, order[end]);
      if (used + more > FIELD_PART_BYTES_MAX) break;
      used += more;
    }
    appendFields(store, table, run, first, end, used);
  }
}

function fieldBytes({ type }: FieldTable, run: ElementRun, element: number): number {
  const nameLength = run.nameLengths[element];
  const valueLength = run.valueLengths[element];
  const valueBytes = type === TYPE.hash ? lengthBytes(valueLength) + valueLength : 0;
  return nameHeadBytes(nameLength) + nameLength + valueBytes;
}

/** Appends a leaf of `used` bytes with the elements `[first, end)` of the run's order. */
function appendFields(
  { parts, hash }: CollectionStore,
  table: FieldTable,
  { bytes, starts, nameLengths, valueLengths, order, hashes }: ElementRun,
  first: number,
  end: number,
  used: number,
): void {
  const hasValues = table.type === TYPE.hash;
  const leaf = parts.make(used);
  parts.select(leaf);
  const { octets } = parts;
  for (let place = first, at = parts.start; place < end; place++) {
    const element = order[place];
    const start = starts[element];
    const length = nameLengths[element];
    const valueLength = hasValues ? valueLengths[element] : 0;
    const nameHash = length > SHORT_MAX ? hash.of(bytes, start, length) : 0;
    at = putNameHead(octets, at, tagOf(bytes, start, length), length, nameHash);
    if (hasValues) at = putLength(octets, at, valueLength);
    copyBytes(bytes, start, octets, at, length + valueLength);
    at += length + valueLength;
  }
  table.tree.append(leaf, end - first, hashes[order[first]]);
}

export function loadSortedSet(store: CollectionStore, set: SortedSet, run: ElementRun): boolean {
  if (!mayAppend(set, run) || !isAscending(set, run)) return false;
  const { nameLengths, count } = run;
  const { sortedSetEntriesMax, sortedSetValueBytesMax } = store.limits;
  let isLarge = set.isLarge || count > sortedSetEntriesMax;
  for (let at = 0; at < count && !isLarge; at++) isLarge = nameLengths[at] > sortedSetValueBytesMax;
  if (!isLarge) {
    if (run.hasEqualNames()) return false;
    appendSmall(store, set, run);
    return true;
  }
  if (!run.sortByHash(store.hash) || hasAnyHash(set, run)) return false;
  set.flags |= IS_LARGE;
  appendLarge(store, set, run);
  addToIndex(store, set, run);
  return true;
}

const scoreOf = ({ bytes, starts, nameLengths }: ElementRun, element: number): number =>
  viewOf(bytes).getFloat64(starts[element] + nameLengths[element], true);

/** Whether the run is sorted, and starts after the set's last member. */
function isAscending(set: SortedSet, run: ElementRun): boolean {
  const { bytes, starts, nameLengths, count } = run;
  if (set.count > 0) {
    set.seek(set.count - 1);
    if (!isAfter(run, 0, set.score, set.octets, set.nameStart, set.nameLength)) return false;
  }
  for (let at = 0; at + 1 < count; at++) {
    if (!isAfter(run, at + 1, scoreOf(run, at), bytes, starts[at], nameLengths[at])) return false;
  }
  return true;
}

function isAfter(
  run: ElementRun,
  element: number,
  score: number,
  name: Uint8Array,
  start: number,
  length: number,
): boolean {
  const own = scoreOf(run, element);
  if (own !== score) return own > score;
  const { bytes, starts, nameLengths } = run;
  return compareBytes(bytes, starts[element], nameLengths[element], name, start, length) > 0;
}

function hasAnyHash({ index }: SortedSet, { count, hashes, order }: ElementRun): boolean {
  for (let place = 0; place < count && index.tree.top !== 0; place++) {
    index.seek(hashes[order[place]] | 0);
    if (index.next() !== 0) return true;
  }
  return false;
}

function appendSmall({ parts }: CollectionStore, set: SortedSet, run: ElementRun): void {
  const { bytes, starts, nameLengths, count } = run;
  let used = 0;
  for (let element = 0; element < count; element++) {
    const length = nameLengths[element];
    used += scoreBytes(scoreOf(run, element)) + lengthBytes(length) + length;
  }
  const leaf = parts.make(used);
  parts.select(leaf);
  const { octets } = parts;
  for (let element = 0, at = parts.start; element < count; element++) {
    const score = scoreOf(run, element);
    putScore(octets, at, score);
    at = putLength(octets, at + scoreBytes(score), nameLengths[element]);
    copyBytes(bytes, starts[element], octets, at, nameLengths[element]);
    at += nameLengths[element];
  }
  set.tree.append(leaf, count, 0);
}

const memberBytes = (length: number): number => MEMBER_HEAD_BYTES + lengthBytes(length) + length;

/** Stores each member's leaf in `run.notes`. */
function appendLarge({ parts }: CollectionStore, set: SortedSet, run: ElementRun): void {
  const { bytes, starts, nameLengths, count, hashes, notes } = run;
  for (let first = 0, end = 0; first < count; first = end) {
    let used = memberBytes(nameLengths[end++]);
    while (end < count && used + memberBytes(nameLengths[end]) <= SORTED_PART_BYTES_MAX) {
      used += memberBytes(nameLengths[end++]);
    }
    const leaf = parts.make(used);
    parts.select(leaf);
    const { octets, view } = parts;
    for (let element = first, at = parts.start; element < end; element++) {
      view.setFloat64(at, scoreOf(run, element), true);
      view.setUint32(at + SCORE_BYTES, hashes[element], true);
      at = putLength(octets, at + MEMBER_HEAD_BYTES, nameLengths[element]);
      copyBytes(bytes, starts[element], octets, at, nameLengths[element]);
      at += nameLengths[element];
      notes[element] = leaf;
    }
    set.tree.append(leaf, end - first, scoreOf(run, first));
  }
}

function addToIndex({ parts }: CollectionStore, { index }: SortedSet, run: ElementRun): void {
  const { count, hashes, order, notes } = run;
  if (index.tree.top !== 0) {
    for (let place = 0; place < count; place++) {
      index.add(hashes[order[place]] | 0, notes[order[place]]);
    }
    return;
  }
  for (let first = 0; first < count; first += ENTRIES_A_LEAF) {
    const end = Math.min(count, first + ENTRIES_A_LEAF);
    const leaf = parts.make((end - first) * MEMBER_ENTRY_BYTES);
    parts.select(leaf);
    const { view } = parts;
    for (let place = first, at = parts.start; place < end; place++, at += MEMBER_ENTRY_BYTES) {
      view.setUint32(at, hashes[order[place]], true);
      view.setInt32(at + MEMBER_PART_AT, notes[order[place]], true);
    }
    index.tree.append(leaf, end - first, hashes[order[first]]);
  }
}
