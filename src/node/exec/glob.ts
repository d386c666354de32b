/**
 * Glob patterns over bytes, for `KEYS`, `SCAN` and `CONFIG GET`: `*`, `?`, `[abc]`, `[^a-z]`, and a
 * backslash that escapes the next byte.
 *
 * Edge cases follow Redis: a set without `]` ends with the pattern; `[]` matches nothing; the ends
 * of a range may be swapped; ranges compare signed bytes, so 128 to 255 come before 0.
 */

const STAR = 0x2a;
const QUESTION = 0x3f;
const OPEN = 0x5b;
const CLOSE = 0x5d;
const CARET = 0x5e;
const DASH = 0x2d;
const BACKSLASH = 0x5c;

export interface GlobOptions {
  /** Whether letters from A to Z match in either case. */
  ignoreCase?: boolean;
  /** Whether `*` rejects the empty string, as it does for channels but not for keys. */
  isOfChannels?: boolean;
}

/** Whether all of `bytes[start, end)` matches; by default all of `bytes`. */
export type GlobMatcher = (bytes: Uint8Array, start?: number, end?: number) => boolean;

/** Matches one byte (a literal, any byte, or a set), or is a star. */
type Part = number | 'any' | 'star' | Uint8Array;

/**
 * Compiles a pattern. Even the worst pattern takes a small fraction of pattern length times text
 * length: when the naive search for a section between stars gets slow, a bit-parallel one takes
 * over.
 */
export function globMatcher(pattern: Uint8Array, options: GlobOptions = {}): GlobMatcher {
  const isStar = pattern.length === 1 && pattern[0] === STAR;
  if (isStar && options.isOfChannels !== true) return () => true;
  const sections = sectionsOf(compile(pattern, options.ignoreCase === true));
  const lengthMin = sections.reduce((sum, { length }) => sum + length, 0);
  // The empty string matches no part, not even a star.
  const matchesEmpty = pattern.length === 0;
  return (bytes, start = 0, end = bytes.length) =>
    start === end ? matchesEmpty : end - start >= lengthMin && matches(sections, bytes, start, end);
}

/** A run of parts without a star. */
type Section = ReadonlyArray<Exclude<Part, 'star'>>;

/** Splits a pattern at its stars. */
function sectionsOf(parts: readonly Part[]): Section[] {
  const sections: Array<Array<Exclude<Part, 'star'>>> = [[]];
  for (const part of parts) {
    if (part === 'star') sections.push([]);
    else sections.at(-1)?.push(part);
  }
  return sections;
}

/** The text must be at least as long as all sections together. */
function matches(
  sections: readonly Section[],
  bytes: Uint8Array,
  start: number,
  end: number,
): boolean {
  const first = sections[0];
  if (!matchesAt(first, bytes, start)) return false;
  if (sections.length === 1) return first.length === end - start;
  const last = sections[sections.length - 1];
  const limit = end - last.length;
  if (!matchesAt(last, bytes, limit)) return false;
  let at = start + first.length;
  for (let index = 1; index < sections.length - 1; index++) {
    at = find(sections[index], bytes, at, limit);
    if (at === -1) return false;
    at += sections[index].length;
  }
  return true;
}

function matchesAt(section: Section, bytes: Uint8Array, at: number): boolean {
  for (let index = 0; index < section.length; index++) {
    if (!accepts(section[index], bytes[at + index])) return false;
  }
  return true;
}

/** Above this many comparisons per byte of text, the bit-parallel search is faster. */
const COMPARISONS_A_BYTE = 8;

/** The first match of the section in `bytes[from, limit)`, or -1. */
function find(section: Section, bytes: Uint8Array, from: number, limit: number): number {
  const { length } = section;
  let comparisons = (limit - from) * COMPARISONS_A_BYTE;
  for (let at = from; at + length <= limit; at++) {
    let index = 0;
    while (index < length && accepts(section[index], bytes[at + index])) index++;
    if (index === length) return at;
    comparisons -= index;
    if (comparisons < 0) return findAtOnce(section, bytes, at + 1, limit);
  }
  return -1;
}

/**
 * Like `find`, with one bit for each prefix of the section that the text so far ends with.
 * Reference: "shift-and" in Baeza-Yates and Gonnet, "A new approach to text searching".
 */
function findAtOnce(section: Section, bytes: Uint8Array, from: number, limit: number): number {
  const { length } = section;
  const words = Math.ceil(length / 32);
  /** By byte: which parts accept it. */
  const accepting = new Int32Array(256 * words);
  for (const [index, part] of section.entries()) {
    for (let byte = 0; byte < 256; byte++) {
      if (accepts(part, byte)) accepting[byte * words + (index >> 5)] |= 1 << (index & 31);
    }
  }
  const state = new Int32Array(words);
  const last = 1 << ((length - 1) & 31);
  for (let at = from; at < limit; at++) {
    const row = bytes[at] * words;
    let carried = 1;
    for (let word = 0; word < words; word++) {
      const before = state[word];
      state[word] = ((before << 1) | carried) & accepting[row + word];
      carried = before >>> 31;
    }
    if ((state[words - 1] & last) !== 0) return at + 1 - length;
  }
  return -1;
}

function accepts(part: Exclude<Part, 'star'>, byte: number): boolean {
  if (typeof part === 'number') return part === byte;
  return part === 'any' || part[byte] === 1;
}

function compile(pattern: Uint8Array, foldsCase: boolean): Part[] {
  const parts: Part[] = [];
  let at = 0;
  while (at < pattern.length) {
    const byte = pattern[at];
    if (byte === STAR) {
      if (parts.at(-1) !== 'star') parts.push('star');
      at++;
    } else if (byte === QUESTION) {
      parts.push('any');
      at++;
    } else if (byte === OPEN) {
      const members = new Uint8Array(256);
      at = readSet(pattern, at + 1, members, foldsCase);
      parts.push(members);
    } else {
      if (byte === BACKSLASH && at + 1 < pattern.length) at++;
      parts.push(foldsCase ? bothCases(pattern[at]) : pattern[at]);
      at++;
    }
  }
  return parts;
}

/** Reads a set whose `[` is before `from`; returns the position after it. */
function readSet(
  pattern: Uint8Array,
  from: number,
  members: Uint8Array,
  foldsCase: boolean,
): number {
  const { length } = pattern;
  const isNegated = from < length && pattern[from] === CARET;
  let at = isNegated ? from + 1 : from;
  while (at < length && pattern[at] !== CLOSE) {
    if (pattern[at] === BACKSLASH && at + 1 < length) {
      members[pattern[at + 1]] = 1;
      at += 2;
    } else if (at + 2 < length && pattern[at + 1] === DASH) {
      addRange(members, pattern[at], pattern[at + 2]);
      at += 3;
    } else {
      members[pattern[at++]] = 1;
    }
  }
  if (foldsCase) foldCase(members);
  if (isNegated) for (let byte = 0; byte < 256; byte++) members[byte] ^= 1;
  return at + 1;
}

function addRange(members: Uint8Array, one: number, other: number): void {
  const first = Math.min(signed(one), signed(other));
  const last = Math.max(signed(one), signed(other));
  for (let value = first; value <= last; value++) members[value & 0xff] = 1;
}

function signed(byte: number): number {
  return (byte << 24) >> 24;
}

function bothCases(byte: number): Uint8Array {
  const members = new Uint8Array(256);
  members[byte] = 1;
  foldCase(members);
  return members;
}

function foldCase(members: Uint8Array): void {
  for (let lower = 0x61; lower <= 0x7a; lower++) {
    const upper = lower ^ 0x20;
    members[lower] = members[upper] = members[lower] | members[upper];
  }
}
