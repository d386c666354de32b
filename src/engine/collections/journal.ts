/**
 * What has become of the elements of a collection, for those who hold copies of it:
 *
 *     BEGIN  0 | type | flags                          it is new, whatever there was before
 *     PUT    1 | length | length | name | value         an element is so from now on
 *     CUT    2 | length | name                          it is gone
 *     WHOLE  3                                          a copy in several pieces has all now
 *     TAKE   7 | length | key                           it is the one that was at that key, and is all there is
 *     SAME  16 | length | key                           it is as the one at that key is now
 *     TIME  15 | length | 8 | name | deadline           a hash's field that is there has this deadline; 0: none
 *
 * Each says how things are, not what was done: a field that was PUT has no deadline until it is given one.
 * A sorted set's value is the score, in eight bytes, as a deadline is. Elements
 * of lists have no names, and what was done counts, in order:
 *
 *     INSERT   4 | rank u32 | length | element          it is the one of this rank from now on
 *     REPLACE  5 | rank u32 | length | element
 *     REMOVE   6 | rank u32 | count u32
 *
 * A copy of which elements are still to come has the first ones. What is done beyond them is not for it:
 * that comes with its piece. Who sends the pieces counts alike; see `frontierAfter`.
 */
import { OutputBuffer, viewOf, withView } from '../../runtime/index.ts';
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
/** The one that is being noted. */
const deadline = withView(new Uint8Array(DEADLINE_BYTES));

export class Journal {
  /** Whether anybody wants to know. */
  isOn = false;
  readonly out: OutputBuffer;

  constructor(out = new OutputBuffer(1024)) {
    this.out = out;
  }

  begin(type: number, flags: number): void {
    if (!this.isOn) return;
    const { out } = this;
    // What was noted before is of no matter any more.
    out.length = 0;
    out.reserve(3);
    out.bytes[0] = EDIT.begin;
    out.bytes[1] = type;
    // A copy finds out by the first deadline that it is given.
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

  /** @param kind how it came to be what the one at that key was, or is */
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

/** Whether what was noted is about a new collection, from its beginning. */
export function beginsAnew({ bytes, length }: OutputBuffer): boolean {
  return length > 0 && bytes[0] === EDIT.begin;
}

/** Whether a change makes a collection what another is, or was. */
export function isOfOther(kind: number): boolean {
  return kind === EDIT.take || kind === EDIT.same;
}

/** Goes through what a journal has noted, without allocating. */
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

  /** Reads the next; false after the last, or where what follows makes no sense: `isSound` tells. */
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

  /** The same if a `PUT` follows; otherwise it stays where it is. */
  nextIfPut(): boolean {
    return this.#at < this.#end && this.#bytes[this.#at] === EDIT.put && this.next();
  }

  /** Whether all was read, to the last byte. */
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

/** What a deadline was noted as. */
export function deadlineOf({ valueStart }: JournalReader, bytes: Uint8Array): number {
  return viewOf(bytes).getFloat64(valueStart, true);
}

/**
 * How many of a list's first elements a copy has after such changes, that had so many before.
 *
 * @param edits what was noted, from its beginning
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

/** Where each element lies in what was noted of a collection, name and value together; and each deadline. */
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
