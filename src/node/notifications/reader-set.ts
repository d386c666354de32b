/**
 * The readers of a key: a set of small integers, stored in a few words of a larger array. It is a
 * list or a bitmap, whichever is smaller, so a key that all clients read costs a bit for each.
 */

/** Marks the size of a bitmap set. The other bits are its number of words. */
const IS_BITS = 0x8000;
const WORDS_MASK = 0x7fff;

/** The result of adding a reader. */
export type Addition = 'added' | 'known' | 'full';

export function wordsOf(size: number): number {
  return size & WORDS_MASK;
}

/** The size of a set for `count` readers whose numbers are below `end`. */
export function sizeFor(count: number, end: number): number {
  const listed = 2 ** Math.ceil(Math.log2(count));
  const bits = Math.ceil(end / 32);
  return bits <= listed ? bits | IS_BITS : listed;
}

export function addTo(words: Uint32Array, from: number, size: number, reader: number): Addition {
  const end = from + wordsOf(size);
  if ((size & IS_BITS) !== 0) {
    const at = from + (reader >>> 5);
    if (at >= end) return 'full';
    const bit = 1 << (reader & 31);
    if ((words[at] & bit) !== 0) return 'known';
    words[at] |= bit;
    return 'added';
  }
  for (let at = from; at < end; at++) {
    if (words[at] === reader + 1) return 'known';
    if (words[at] !== 0) continue;
    words[at] = reader + 1;
    return 'added';
  }
  return 'full';
}

/** Removes a reader, if present. */
export function removeFrom(words: Uint32Array, from: number, size: number, reader: number): void {
  const count = wordsOf(size);
  if ((size & IS_BITS) !== 0) {
    if (reader >>> 5 < count) words[from + (reader >>> 5)] &= ~(1 << (reader & 31));
    return;
  }
  const list = words.subarray(from, from + count);
  const at = list.indexOf(reader + 1);
  if (at === -1) return;
  list.copyWithin(at, at + 1);
  list[count - 1] = 0;
}

/** It may stop once it has more than `enough`. */
export function readersIn(
  words: Uint32Array,
  from: number,
  size: number,
  enough: number,
): number[] {
  const readers: number[] = [];
  const count = wordsOf(size);
  for (let i = 0; i < count && readers.length <= enough; i++) {
    let word = words[from + i];
    if ((size & IS_BITS) === 0) {
      if (word !== 0) readers.push(word - 1);
      continue;
    }
    while (word !== 0) {
      const bit = 31 - Math.clz32(word);
      readers.push(i * 32 + bit);
      word = (word & ~(1 << bit)) >>> 0;
    }
  }
  return readers;
}
