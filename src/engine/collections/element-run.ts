/** A batch of elements for bulk loading, such as a journal's `PUT`s. See `loaders.ts`. */
import { haveSameBytes } from '../../base/runtime/index.ts';
import type { KeyHash } from '../hash.ts';
import type { JournalReader } from './journal.ts';
import { tagOf } from './packed-fields.ts';

const COUNT_MAX = 4096;
/** Insertion sort is used up to this many hashes, and radix sort above. */
const INSERTED_MAX = 48;
const BYTE_VALUES = 256;

export class ElementRun {
  bytes: Uint8Array = new Uint8Array(0);
  count = 0;
  /** Total length of all names and values. */
  contentBytes = 0;
  /** By element. Its value follows its name. */
  readonly starts: Int32Array;
  readonly nameLengths: Int32Array;
  readonly valueLengths: Int32Array;
  /** By element, after `sortByHash`. */
  readonly hashes: Uint32Array;
  /** Element indexes in insertion order, or in hash order after `sortByHash`. */
  readonly order: Int32Array;
  /** By element: scratch space for loaders. */
  readonly notes: Int32Array;
  readonly #byByte = new Int32Array(BYTE_VALUES);

  constructor(countMax = COUNT_MAX) {
    this.starts = new Int32Array(countMax);
    this.nameLengths = new Int32Array(countMax);
    this.valueLengths = new Int32Array(countMax);
    this.hashes = new Uint32Array(countMax);
    this.order = new Int32Array(countMax);
    this.notes = new Int32Array(countMax);
  }

  /** Starts a new batch of elements located in `bytes`. */
  begin(bytes: Uint8Array): void {
    this.bytes = bytes;
    this.count = this.contentBytes = 0;
  }

  add(start: number, nameLength: number, valueLength: number): void {
    const element = this.count++;
    this.starts[element] = start;
    this.nameLengths[element] = nameLength;
    this.valueLengths[element] = valueLength;
    this.order[element] = element;
    this.contentBytes += nameLength + valueLength;
  }

  /** Reads the reader's current `PUT` and the consecutive ones after it. */
  read(reader: JournalReader, bytes: Uint8Array): void {
    this.begin(bytes);
    do this.add(reader.nameStart, reader.nameLength, reader.valueLength);
    while (this.count < this.starts.length && reader.nextIfPut());
  }

  /** Overwrites `notes`. */
  hasEqualNames(): boolean {
    const { bytes, starts, nameLengths, count, notes: earlier } = this;
    const lastOfTag = this.#byByte;
    for (let element = 0; element < count; element++) {
      this.hashes[element] = tagOf(bytes, starts[element], nameLengths[element]);
      lastOfTag[this.hashes[element]] = -1;
    }
    for (let element = 0; element < count; element++) {
      const tag = this.hashes[element];
      const length = nameLengths[element];
      for (let other = lastOfTag[tag]; other !== -1; other = earlier[other]) {
        if (nameLengths[other] !== length) continue;
        if (haveSameBytes(bytes, starts[element], bytes, starts[other], length)) return true;
      }
      earlier[element] = lastOfTag[tag];
      lastOfTag[tag] = element;
    }
    return false;
  }

  /** Returns whether all hashes differ. Overwrites `notes`. */
  sortByHash(hash: KeyHash): boolean {
    const { bytes, starts, nameLengths, count, hashes, order, notes } = this;
    for (let element = 0; element < count; element++) {
      hashes[element] = hash.of(bytes, starts[element], nameLengths[element]);
    }
    if (count <= INSERTED_MAX) {
      this.#sortByInsertion();
    } else {
      for (let shift = 0; shift < 32; shift += 16) {
        this.#sortByByte(order, notes, shift);
        this.#sortByByte(notes, order, shift + 8);
      }
    }
    for (let at = 1; at < count; at++) {
      if (hashes[order[at]] === hashes[order[at - 1]]) return false;
    }
    return true;
  }

  #sortByInsertion(): void {
    const { count, hashes, order } = this;
    for (let element = 1; element < count; element++) {
      let at = element;
      for (; at > 0 && hashes[order[at - 1]] > hashes[element]; at--) order[at] = order[at - 1];
      order[at] = element;
    }
  }

  /** One pass of a radix sort. */
  #sortByByte(from: Int32Array, to: Int32Array, shift: number): void {
    const { count, hashes } = this;
    const places = this.#byByte.fill(0);
    for (let element = 0; element < count; element++) places[(hashes[element] >>> shift) & 0xff]++;
    for (let byte = 0, place = 0; byte < BYTE_VALUES; byte++) {
      const size = places[byte];
      places[byte] = place;
      place += size;
    }
    for (let at = 0; at < count; at++) to[places[(hashes[from[at]] >>> shift) & 0xff]++] = from[at];
  }
}
