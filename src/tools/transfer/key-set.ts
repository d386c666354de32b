/**
 * A set of keys in about 16 bytes each, whatever their length. It keeps 75 bits of a hash, so among a
 * billion keys the chance of any collision is 1 in 75,000.
 */
import { hash } from 'node:crypto';

/** Many tables, so that growth never doubles the memory of the whole set at once. */
const TABLE_BITS = 12;
const WORDS_FIRST = 16;

interface Table {
  /** Two words for each key, with linear probing. The second word of a key is never 0. */
  words: Uint32Array;
  count: number;
}

/** Identifies a key in a `Map` or `Set`. */
export const nameOf = (database: number, key: Buffer): string =>
  `${database} ${key.toString('latin1')}`;

export class KeySet {
  readonly #tables = new Map<number, Table>();

  /** Returns whether the key is new. */
  add(database: number, key: Uint8Array): boolean {
    const [number, first, second] = fingerprintOf(database, key);
    const table = this.#tables.get(number) ?? { words: new Uint32Array(WORDS_FIRST), count: 0 };
    if (table.count === 0) this.#tables.set(number, table);
    if (!insert(table.words, first, second)) return false;
    if (++table.count * 8 > table.words.length * 3) {
      const old = table.words;
      table.words = new Uint32Array(old.length * 2);
      for (let at = 0; at < old.length; at += 2) {
        if (old[at + 1] !== 0) insert(table.words, old[at], old[at + 1]);
      }
    }
    return true;
  }

  has(database: number, key: Uint8Array): boolean {
    const [number, first, second] = fingerprintOf(database, key);
    const words = this.#tables.get(number)?.words;
    return words !== undefined && words[find(words, first, second) + 1] !== 0;
  }

  delete(database: number, key: Uint8Array): void {
    if (this.#tables.size === 0) return;
    const [number, first, second] = fingerprintOf(database, key);
    const table = this.#tables.get(number);
    if (table === undefined) return;
    const { words } = table;
    const mask = words.length - 1;
    let at = find(words, first, second);
    if (words[at + 1] === 0) return;
    words[at + 1] = 0;
    table.count--;
    // A gap would hide the keys that were placed behind it.
    for (at = (at + 2) & mask; words[at + 1] !== 0; at = (at + 2) & mask) {
      const moved = words[at + 1];
      words[at + 1] = 0;
      insert(words, words[at], moved);
    }
  }

  /** The set as words, in pieces: the number of tables, then each one's number, count, length and words. */
  *encode(): Generator<Uint32Array> {
    yield Uint32Array.of(this.#tables.size);
    for (const [number, { words, count }] of this.#tables) {
      yield Uint32Array.of(number, count, words.length);
      yield words;
    }
  }

  /** @param take returns the next words of an encoded set */
  static decode(take: (count: number) => Uint32Array): KeySet {
    const set = new KeySet();
    for (let [tables] = take(1); tables > 0; tables--) {
      const [number, count, length] = take(3);
      set.#tables.set(number, { words: take(length), count });
    }
    return set;
  }
}

function fingerprintOf(database: number, key: Uint8Array): [number, number, number] {
  const digest = hash('sha1', key, 'buffer');
  const first = (digest.readUInt32LE(0) + database) >>> 0;
  return [digest.readUInt16LE(8) >>> (16 - TABLE_BITS), first, (digest.readUInt32LE(4) | 1) >>> 0];
}

/** The position of the key, or of the empty slot where it belongs. */
function find(words: Uint32Array, first: number, second: number): number {
  const mask = words.length - 1;
  let at = (first << 1) & mask;
  while (words[at + 1] !== 0 && (words[at] !== first || words[at + 1] !== second)) {
    at = (at + 2) & mask;
  }
  return at;
}

function insert(words: Uint32Array, first: number, second: number): boolean {
  const at = find(words, first, second);
  if (words[at + 1] !== 0) return false;
  words[at] = first;
  words[at + 1] = second;
  return true;
}
