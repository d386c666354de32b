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

/**
 * A compiled pattern: a string of parts. A part is `*`, `?`, a literal byte, or `SET` followed by a bit
 * for each byte. A _section_ is a run of parts without a star.
 *
 * It is one string because a node may keep a million, and the garbage collector visits every object.
 * Most patterns compile to their own text, which then need not be kept twice.
 */
export type Glob = string;

/** Added to a literal `*` or `?`. */
const ESCAPED = 256;
const SET = 512;
const SET_CODES = 256 / 16;

const searched = { count: 0 };

/** The comparisons of all searches so far. A loop over many names uses the growth to bound its work. */
export const globWork = (): number => searched.count;

export function globMatcher(pattern: Uint8Array, options: GlobOptions = {}): GlobMatcher {
  const isStar = pattern.length === 1 && pattern[0] === STAR;
  if (isStar && options.isOfChannels !== true) return () => true;
  const glob = compileGlob(pattern, options.ignoreCase === true);
  return (bytes, start, end) => matchesGlob(glob, bytes, start, end);
}

/**
 * Even the worst pattern takes a small fraction of pattern length times text length: when the naive
 * search for a section gets slow, a linear or bit-parallel one takes over.
 */
export function matchesGlob(glob: Glob, bytes: Uint8Array, start = 0, end = bytes.length): boolean {
  // The empty string matches no part, not even a star.
  if (start === end) return glob.length === 0;
  let at = start;
  let part = 0;
  for (; isInSection(glob, part); part = after(glob, part)) {
    if (at === end || !accepts(glob, part, bytes[at++])) return false;
  }
  while (part < glob.length) {
    const first = ++part;
    let length = 0;
    for (; isInSection(glob, part); part = after(glob, part)) if (++length > end - at) return false;
    if (part === glob.length) return matched(glob, first, length, bytes, end - length) === length;
    at = find(glob, first, length, bytes, at, end);
    if (at === -1) return false;
    at += length;
  }
  return at === end;
}

const isInSection = (glob: Glob, part: number): boolean =>
  part < glob.length && glob.charCodeAt(part) !== STAR;

const after = (glob: Glob, part: number): number =>
  part + (glob.charCodeAt(part) === SET ? 1 + SET_CODES : 1);

function accepts(glob: Glob, part: number, byte: number): boolean {
  const code = glob.charCodeAt(part);
  if (code !== SET) return (code & 0xff) === byte || code === QUESTION;
  return ((glob.charCodeAt(part + 1 + (byte >> 4)) >> (byte & 15)) & 1) === 1;
}

/** How many of the `length` parts from `first` on match the bytes from `at` on, in a row. */
function matched(glob: Glob, first: number, length: number, bytes: Uint8Array, at: number): number {
  let count = 0;
  for (let part = first; count < length && accepts(glob, part, bytes[at + count]); count++) {
    part = after(glob, part);
  }
  return count;
}

/** Above this many comparisons per byte of text, the other searches are faster. */
const COMPARISONS_A_BYTE = 8;

/** The first match in `bytes[from, limit)` of the `length` parts from `first` on, or -1. */
function find(
  glob: Glob,
  first: number,
  length: number,
  bytes: Uint8Array,
  from: number,
  limit: number,
): number {
  const searchedMax = searched.count + (limit - from) * COMPARISONS_A_BYTE;
  for (let at = from; at + length <= limit; at++) {
    const count = matched(glob, first, length, bytes, at);
    if (count === length) return at;
    if (count === 0 || (searched.count += count) <= searchedMax) continue;
    const isLiteral = !WILDCARD.test(glob.slice(first, first + length));
    return (isLiteral ? findLiteral : findAtOnce)(glob, first, length, bytes, at + 1, limit);
  }
  return -1;
}

const WILDCARD = new RegExp(`[${String.fromCharCode(QUESTION, SET)}]`);

/**
 * Like `find`, in linear time, for a section of literal bytes.
 * Reference: Knuth, Morris and Pratt, "Fast pattern matching in strings".
 */
function findLiteral(
  glob: Glob,
  first: number,
  length: number,
  bytes: Uint8Array,
  from: number,
  limit: number,
): number {
  /** By the length of a partial match: that of the next shorter one. */
  const shorter = new Int32Array(length + 1);
  const extend = (count: number, byte: number): number => {
    let left = count;
    while (left > 0 && !accepts(glob, first + left, byte)) left = shorter[left];
    return accepts(glob, first + left, byte) ? left + 1 : 0;
  };
  for (let at = 1; at < length; at++)
    shorter[at + 1] = extend(shorter[at], glob.charCodeAt(first + at) & 0xff);
  for (let at = from, count = 0; at < limit; at++) {
    count = extend(count, bytes[at]);
    if (count === length) return at + 1 - length;
  }
  return -1;
}

/**
 * Like `find`, with one bit for each prefix of the section that the text so far ends with.
 * Reference: "shift-and" in Baeza-Yates and Gonnet, "A new approach to text searching".
 */
function findAtOnce(
  glob: Glob,
  first: number,
  length: number,
  bytes: Uint8Array,
  from: number,
  limit: number,
): number {
  const words = Math.ceil(length / 32);
  searched.count += 256 * length + (limit - from) * words;
  /** By byte: which parts accept it. */
  const accepting = new Int32Array(256 * words);
  for (let index = 0, part = first; index < length; index++, part = after(glob, part)) {
    for (let byte = 0; byte < 256; byte++) {
      if (accepts(glob, part, byte)) accepting[byte * words + (index >> 5)] |= 1 << (index & 31);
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

/** Holds the codes of most patterns while they are compiled. */
const scratch = Buffer.alloc(16 * 1024);

/** An upper bound on the size of a compiled pattern. */
export function compiledBytesMax(pattern: Uint8Array, foldsCase = false): number {
  const sets = foldsCase
    ? pattern.length
    : pattern.reduce((sum, byte) => sum + Number(byte === OPEN), 0);
  return 2 * (pattern.length + sets * SET_CODES);
}

export function compileGlob(pattern: Uint8Array, foldsCase = false): Glob {
  const bytesMax = compiledBytesMax(pattern, foldsCase);
  const codes = bytesMax <= scratch.length ? scratch : Buffer.allocUnsafeSlow(bytesMax);
  let [at, end] = [0, 0];
  while (at < pattern.length) {
    const byte = pattern[at];
    if (byte === STAR) {
      end = codes.writeUInt16LE(STAR, end);
      while (at < pattern.length && pattern[at] === STAR) at++;
    } else if (byte === QUESTION) {
      end = codes.writeUInt16LE(QUESTION, end);
      at++;
    } else if (byte === OPEN) {
      at = readSet(pattern, at + 1, foldsCase);
      end = writeSet(codes, end);
    } else {
      if (byte === BACKSLASH && at + 1 < pattern.length) at++;
      const literal = pattern[at++];
      const isSpecial = literal === STAR || literal === QUESTION;
      if (foldsCase) add(literal, true);
      end = foldsCase
        ? writeSet(codes, end)
        : codes.writeUInt16LE(isSpecial ? ESCAPED + literal : literal, end);
    }
  }
  return codes.toString('utf16le', 0, end);
}

/** An upper bound on the memory of a compiled pattern besides its own text, which is Latin-1. */
export function compiledBytesOf(pattern: string): number {
  if (!/[[\\]|\*\*/.test(pattern)) return 0;
  let codes = pattern.length;
  for (let at = 0; at < pattern.length; at++)
    if (pattern.charCodeAt(at) === OPEN) codes += SET_CODES;
  return 2 * codes;
}

/** The set that is being compiled: a bit for each byte. */
const members = new Uint16Array(SET_CODES);

function add(byte: number, foldsCase: boolean): void {
  members[byte >> 4] |= 1 << (byte & 15);
  const isLetter = (byte | 0x20) >= 0x61 && (byte | 0x20) <= 0x7a;
  if (foldsCase && isLetter) members[(byte ^ 0x20) >> 4] |= 1 << (byte & 15);
}

/** Moves `members` to the codes, and returns their new end. */
function writeSet(codes: Buffer, start: number): number {
  let end = codes.writeUInt16LE(SET, start);
  for (let at = 0; at < SET_CODES; at++) {
    end = codes.writeUInt16LE(members[at], end);
    members[at] = 0;
  }
  return end;
}

/** Reads a set whose `[` is before `from` into `members`; returns the position after it. */
function readSet(pattern: Uint8Array, from: number, foldsCase: boolean): number {
  const { length } = pattern;
  const isNegated = from < length && pattern[from] === CARET;
  let at = isNegated ? from + 1 : from;
  while (at < length && pattern[at] !== CLOSE) {
    if (pattern[at] === BACKSLASH && at + 1 < length) {
      add(pattern[at + 1], foldsCase);
      at += 2;
    } else if (at + 2 < length && pattern[at + 1] === DASH) {
      const [one, other] = [signed(pattern[at]), signed(pattern[at + 2])];
      const last = Math.max(one, other);
      for (let value = Math.min(one, other); value <= last; value++) add(value & 0xff, foldsCase);
      at += 3;
    } else {
      add(pattern[at++], foldsCase);
    }
  }
  if (isNegated) for (let code = 0; code < SET_CODES; code++) members[code] ^= 0xffff;
  return at + 1;
}

function signed(byte: number): number {
  return (byte << 24) >> 24;
}
