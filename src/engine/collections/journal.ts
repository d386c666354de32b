/**
 * Records the changes to a collection, for replication:
 *
 *     BEGIN  0 | type | flags                      replace the value with an empty collection
 *     PUT    1 | length | length | name | value    insert or replace an element
 *     CUT    2 | length | name                     remove an element
 *     WHOLE  3                                     a transfer in several pieces is complete; as a
 *                                                  command's only entry, it asks for such a transfer
 *     TAKE   7 | length | key                      renamed from that key; the only entry
 *     SAME  16 | length | key                      copied from that key
 *     TIME  15 | length | 8 | name | deadline      set a field's expiry time; 0 clears it
 *
 * These entries state results, not operations: `PUT` clears a field's TTL. A sorted set's value is
 * its 8-byte score. List elements have no names, so their operations are replayed in order:
 *
 *     INSERT   4 | rank u32 | length | element
 *     REPLACE  5 | rank u32 | length | element
 *     REMOVE   6 | rank u32 | count u32
 *
 * A replica that is still receiving a list has a prefix of it. It ignores changes beyond that
 * prefix, because later pieces include them. The sender tracks the prefix with `frontierAfter`.
 */
import { OutputBuffer, viewOf, withView } from '../../base/runtime/index.ts';
import { IS_TIMED } from '../timed-root.ts';
import { longLength, putLength, SHORT_MAX } from './lengths.ts';

export const EDIT = {
  begin: 0,
  put: 1,
  cut: 2,
  whole: 3,
  insert: 4,
  replace: 5,
  remove: 6,
  take: 7,
  time: 15,
  same: 16,
} as const;

const LENGTHS_BYTES_MAX = 9;
const RANK_BYTES = 4;
const DEADLINE_BYTES = 8;
/** Scratch buffer for encoding an expiry time. */
const deadline = withView(new Uint8Array(DEADLINE_BYTES));

export class Journal {
  /** Whether changes are being recorded. */
  isOn = false;
  readonly out: OutputBuffer;

  constructor(out = OutputBuffer.borrowing(1024, 4096)) {
    this.out = out;
  }

  begin(type: number, flags: number): void {
    if (!this.isOn) return;
    const { out } = this;
    // `BEGIN` supersedes all earlier entries.
    out.length = 0;
    out.reserve(3);
    out.bytes[0] = EDIT.begin;
    out.bytes[1] = type;
    // The replica sets `IS_TIMED` itself, at the first `TIME`.
    out.bytes[2] = flags & ~IS_TIMED;
    out.length = 3;
  }

  put(
    name: Uint8Array,
    start: number,
    length: number,
    value: Uint8Array,
    valueStart: number,
    valueLength: number,
  ): void {
    if (this.isOn) this.#noteValue(EDIT.put, name, start, length, value, valueStart, valueLength);
  }

  time(name: Uint8Array, start: number, length: number, deadlineMs: number): void {
    if (!this.isOn) return;
    viewOf(deadline).setFloat64(0, deadlineMs, true);
    this.#noteValue(EDIT.time, name, start, length, deadline, 0, DEADLINE_BYTES);
  }

  #noteValue(
    kind: number,
    name: Uint8Array,
    start: number,
    length: number,
    value: Uint8Array,
    valueStart: number,
    valueLength: number,
  ): void {
    const { out } = this;
    out.reserve(LENGTHS_BYTES_MAX + length + valueLength);
    out.bytes[out.length] = kind;
    out.length = putLength(out.bytes, out.length + 1, length);
    out.length = putLength(out.bytes, out.length, valueLength);
    out.append(name, start, start + length);
    out.append(value, valueStart, valueStart + valueLength);
  }

  cut(name: Uint8Array, start: number, length: number): void {
    if (!this.isOn) return;
    const { out } = this;
    out.reserve(LENGTHS_BYTES_MAX + length);
    out.bytes[out.length] = EDIT.cut;
    out.length = putLength(out.bytes, out.length + 1, length);
    out.append(name, start, start + length);
  }

  insert(rank: number, bytes: Uint8Array, start: number, length: number): void {
    if (this.isOn) this.#noteAt(EDIT.insert, rank, bytes, start, length);
  }

  replace(rank: number, bytes: Uint8Array, start: number, length: number): void {
    if (this.isOn) this.#noteAt(EDIT.replace, rank, bytes, start, length);
  }

  remove(rank: number, count: number): void {
    if (!this.isOn) return;
    const { out } = this;
    out.reserve(1 + 2 * RANK_BYTES);
    out.bytes[out.length] = EDIT.remove;
    const view = viewOf(out.bytes);
    view.setUint32(out.length + 1, rank, true);
    view.setUint32(out.length + 1 + RANK_BYTES, count, true);
    out.length += 1 + 2 * RANK_BYTES;
  }

  #noteAt(kind: number, rank: number, bytes: Uint8Array, start: number, length: number): void {
    const { out } = this;
    out.reserve(RANK_BYTES + LENGTHS_BYTES_MAX + length);
    out.bytes[out.length] = kind;
    viewOf(out.bytes).setUint32(out.length + 1, rank, true);
    out.length = putLength(out.bytes, out.length + 1 + RANK_BYTES, length);
    out.append(bytes, start, start + length);
  }

  /** @param kind whether the collection was renamed or copied from `key` */
  becomes(
    kind: typeof EDIT.take | typeof EDIT.same,
    key: Uint8Array,
    start: number,
    length: number,
  ): void {
    if (!this.isOn) return;
    const { out } = this;
    out.length = 0;
    out.reserve(LENGTHS_BYTES_MAX + length);
    out.bytes[0] = kind;
    out.length = putLength(out.bytes, 1, length);
    out.append(key, start, start + length);
  }

  whole(): void {
    if (!this.isOn) return;
    const { out } = this;
    out.reserve(1);
    out.bytes[out.length++] = EDIT.whole;
  }
}

/** Whether the journal starts with `BEGIN`, and so replaces the whole collection. */
export function replacesWhole({ bytes, length }: OutputBuffer): boolean {
  return length > 0 && bytes[0] === EDIT.begin;
}

/** Whether an entry renames or copies another collection. */
export function isOfOther(kind: number): boolean {
  return kind === EDIT.take || kind === EDIT.same;
}

/** The size of the range that the edits in `bytes[start, end)` remove first; 0 if they begin otherwise. */
export function removedFirst(bytes: Uint8Array, start: number, end: number): number {
  if (end - start < 1 + 2 * RANK_BYTES || bytes[start] !== EDIT.remove) return 0;
  return viewOf(bytes).getUint32(start + 1 + RANK_BYTES, true);
}

/** The key that the journal's collection is renamed or copied from, if it is. */
export function sourceOf({ bytes, length }: OutputBuffer): Uint8Array | undefined {
  if (length === 0 || !isOfOther(bytes[0])) return undefined;
  const reader = new JournalReader();
  reader.begin(bytes, 0, length);
  reader.next();
  return bytes.subarray(reader.nameStart, reader.position);
}

/** Iterates over a journal without allocating. */
export class JournalReader {
  /** One of `EDIT`. */
  kind = 0;
  type = 0;
  flags = 0;
  nameStart = 0;
  nameLength = 0;
  valueStart = 0;
  valueLength = 0;
  rank = 0;
  count = 0;
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;
  #end = 0;

  begin(bytes: Uint8Array, start: number, end: number): void {
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
  }

  /** Reads the next entry. False at the end or on malformed input; `isSound` distinguishes them. */
  next(): boolean {
    if (this.#at >= this.#end) return false;
    this.kind = this.#bytes[this.#at++];
    if (this.kind === EDIT.begin) {
      this.type = this.#bytes[this.#at];
      this.flags = this.#bytes[this.#at + 1];
      this.#at += 2;
    } else if (this.kind === EDIT.put || this.kind === EDIT.time) {
      this.nameLength = this.#length();
      this.valueLength = this.#length();
      this.nameStart = this.#at;
      this.valueStart = this.#at + this.nameLength;
      this.#at = this.valueStart + this.valueLength;
    } else if (this.kind === EDIT.cut || isOfOther(this.kind)) {
      this.nameLength = this.#length();
      this.nameStart = this.#at;
      this.#at += this.nameLength;
    } else if (this.kind === EDIT.insert || this.kind === EDIT.replace) {
      this.rank = this.#number();
      this.nameLength = this.#length();
      this.nameStart = this.#at;
      this.#at += this.nameLength;
    } else if (this.kind === EDIT.remove) {
      this.rank = this.#number();
      this.count = this.#number();
    } else if (this.kind !== EDIT.whole) {
      this.#at = Infinity;
    }
    return this.#at <= this.#end;
  }

  /** Like `next`, but advances only if a `PUT` follows. */
  nextIfPut(): boolean {
    return this.#at < this.#end && this.#bytes[this.#at] === EDIT.put && this.next();
  }

  /** Where the next entry begins. */
  get position(): number {
    return this.#at;
  }

  /** Whether the input was consumed exactly. */
  get isSound(): boolean {
    return this.#at === this.#end;
  }

  #number(): number {
    const at = this.#at;
    this.#at += RANK_BYTES;
    return this.#at <= this.#end ? viewOf(this.#bytes).getUint32(at, true) : 0;
  }

  #length(): number {
    const length = this.#bytes[this.#at];
    if (length <= SHORT_MAX) {
      this.#at++;
      return length;
    }
    this.#at += 4;
    return longLength(this.#bytes, this.#at - 4);
  }
}

/** The expiry time of a `TIME` entry. */
export function deadlineOf({ valueStart }: JournalReader, bytes: Uint8Array): number {
  return viewOf(bytes).getFloat64(valueStart, true);
}

/**
 * The length of a replica's list prefix after these changes, given its length before.
 *
 * @param edits the whole journal
 */
export function frontierAfter(first: number, { bytes, length }: OutputBuffer): number {
  const reader = new JournalReader();
  reader.begin(bytes, 0, length);
  let frontier = first;
  while (reader.next()) {
    if (reader.kind === EDIT.insert && reader.rank < frontier) frontier++;
    if (reader.kind !== EDIT.remove) continue;
    frontier -= Math.max(0, Math.min(frontier, reader.rank + reader.count) - reader.rank);
  }
  return frontier;
}

/** The byte range of name and value of each `PUT` and `TIME` entry in a journal. */
export function* elementsIn({
  bytes,
  length,
}: OutputBuffer): Generator<{ start: number; end: number }> {
  const reader = new JournalReader();
  reader.begin(bytes, 0, length);
  while (reader.next()) {
    if (reader.kind !== EDIT.put && reader.kind !== EDIT.time) continue;
    yield { start: reader.nameStart, end: reader.valueStart + reader.valueLength };
  }
}

/** Shorter entries are not worth reading twice. */
const UNREAD_BYTES_MAX = 64 * 1024;

/** The bytes of the entries in `[start, end)`, without names that they only look up. */
function storedBytesOf(bytes: Uint8Array, start: number, end: number): number {
  let stored = end - start;
  if (stored <= UNREAD_BYTES_MAX) return stored;
  const edits = new JournalReader();
  for (edits.begin(bytes, start, end); edits.next();) {
    const isLookup = edits.kind === EDIT.cut || edits.kind === EDIT.time;
    // A deadline takes more than its entry without the name.
    if (isLookup) stored -= Math.max(0, edits.nameLength - DEADLINE_BYTES);
  }
  return stored;
}

/** Many short elements take about twice their length. */
const SHORT_ONES_BYTES_MAX = 256 * 1024;
const SPARE_SHARE = 1 / 8;

/** The memory that the entries in `[start, end)` may add to a collection. */
export function growthOfEdits(bytes: Uint8Array, start: number, end: number): number {
  const stored = storedBytesOf(bytes, start, end);
  return Math.ceil(stored + Math.min(stored, SHORT_ONES_BYTES_MAX) + stored * SPARE_SHARE);
}
