/**
 * Copies and compares bytes, by the fastest method for the length.
 *
 * A native copy costs the same from 16 bytes to 1 KiB, and a byte loop costs as much at 24 bytes.
 * Copying eight bytes at a time beats both, but needs a `DataView`, which is expensive to create.
 * So hot-path arrays (requests, records, replies and streams) cache one.
 */

interface ViewedBytes extends Uint8Array {
  view?: DataView;
}

// oxlint-disable-next-line typescript/no-unsafe-type-assertion -- Node types the prototype as any
const nativeCopy = (Buffer.prototype as Buffer).copy;

/** Above this the native copy is faster (Node 26, EPYC: 61 and 95 ns for 100 bytes, 87 for 250). */
const WORDS_BYTES_MAX = 256;
/** The same for `copyWithin`. */
const MOVED_WORDS_BYTES_MAX = 192;
/** The same for a comparison. */
const COMPARED_WORDS_BYTES_MAX = 2048;
/** Without a view, a byte loop is fastest up to this length. */
const LOOP_BYTES_MAX = 24;

/** Attaches a cached view to a long-lived array. */
export function withView<Bytes extends Uint8Array>(bytes: Bytes): Bytes {
  viewOf(bytes);
  return bytes;
}

/** The array's cached view, created on first use. */
export function viewOf(bytes: Uint8Array): DataView {
  // Short enough for V8 to inline it everywhere.
  return (bytes as ViewedBytes).view ?? addView(bytes);
}

function addView(bytes: ViewedBytes): DataView {
  return (bytes.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length));
}

/** The array's cached view, if it has one. */
export function cachedView(bytes: Uint8Array): DataView | undefined {
  const { view }: ViewedBytes = bytes;
  return view;
}

/** Copies `count` bytes. The ranges may not overlap within one array. */
export function copyBytes(
  source: Uint8Array,
  sourceStart: number,
  target: Uint8Array,
  targetStart: number,
  count: number,
): void {
  const { view: from }: ViewedBytes = source;
  const { view: to }: ViewedBytes = target;
  if (count < 4 || count > WORDS_BYTES_MAX || from === undefined || to === undefined) {
    copyWithoutViews(source, sourceStart, target, targetStart, count);
  } else if (count < 8) {
    to.setInt32(targetStart, from.getInt32(sourceStart, true), true);
    to.setInt32(targetStart + count - 4, from.getInt32(sourceStart + count - 4, true), true);
  } else {
    copyWords(from, sourceStart, to, targetStart, count);
  }
}

function copyWithoutViews(
  source: Uint8Array,
  sourceStart: number,
  target: Uint8Array,
  targetStart: number,
  count: number,
): void {
  if (count <= LOOP_BYTES_MAX) {
    for (let i = 0; i < count; i++) target[targetStart + i] = source[sourceStart + i];
  } else {
    nativeCopy.call(source, target, targetStart, sourceStart, sourceStart + count);
  }
}

/** Copies `count` bytes within one array. The ranges may overlap. */
export function moveBytes(bytes: Uint8Array, from: number, to: number, count: number): void {
  if (count > MOVED_WORDS_BYTES_MAX) {
    bytes.copyWithin(to, from, from + count);
    return;
  }
  const view = viewOf(bytes);
  const shift = (to - from) | 0;
  let first = from | 0;
  let end = (from + count) | 0;
  if (shift < 0) {
    for (; end - first >= 8; first = (first + 8) | 0) {
      view.setBigInt64((first + shift) | 0, view.getBigInt64(first, true), true);
    }
    for (; first < end; first++) bytes[first + shift] = bytes[first];
  } else {
    while (end - first >= 8) {
      end = (end - 8) | 0;
      view.setBigInt64((end + shift) | 0, view.getBigInt64(end, true), true);
    }
    while (end-- > first) bytes[end + shift] = bytes[end];
  }
}

/**
 * Copies eight bytes or more; the last word may overlap the one before. Uses integers, because
 * floats do not preserve every bit pattern.
 */
function copyWords(
  from: DataView,
  fromStart: number,
  to: DataView,
  toStart: number,
  count: number,
): void {
  // `| 0` lets V8 use 32-bit arithmetic without overflow checks.
  const last = (fromStart + count - 8) | 0;
  const shift = (toStart - fromStart) | 0;
  for (let at = fromStart | 0; at < last; at = (at + 8) | 0) {
    to.setBigInt64((at + shift) | 0, from.getBigInt64(at, true), true);
  }
  to.setBigInt64((last + shift) | 0, from.getBigInt64(last, true), true);
}

/** Whether `count` bytes are equal. Compares from the end, where most keys differ. */
export function haveSameBytes(
  a: Uint8Array,
  aStart: number,
  b: Uint8Array,
  bStart: number,
  count: number,
): boolean {
  if (count > COMPARED_WORDS_BYTES_MAX) return haveSameLongBytes(a, aStart, b, bStart, count);
  const first = aStart | 0;
  const shift = (bStart - aStart) | 0;
  if (count >= 8) {
    const aView = viewOf(a);
    const bView = viewOf(b);
    for (let at = (first + count - 8) | 0; at > first; at = (at - 8) | 0) {
      if (aView.getBigInt64(at, true) !== bView.getBigInt64((at + shift) | 0, true)) return false;
    }
    return aView.getBigInt64(first, true) === bView.getBigInt64((first + shift) | 0, true);
  }
  for (let at = (first + count - 1) | 0; at >= first; at = (at - 1) | 0) {
    if (a[at] !== b[(at + shift) | 0]) return false;
  }
  return true;
}

/** Until V8 has optimized the loop over words, it takes 8 ms for each megabyte. */
function haveSameLongBytes(
  a: Uint8Array,
  aStart: number,
  b: Uint8Array,
  bStart: number,
  count: number,
): boolean {
  const [left, right] = [a.subarray(aStart, aStart + count), b.subarray(bStart, bStart + count)];
  return Buffer.compare(left, right) === 0;
}

/** Orders two ranges like `Buffer.compare`, without views of them. */
export function compareBytes(
  a: Uint8Array,
  aStart: number,
  aLength: number,
  b: Uint8Array,
  bStart: number,
  bLength: number,
): number {
  const common = Math.min(aLength, bLength);
  const aView = cachedView(a);
  const bView = cachedView(b);
  let at = 0;
  if (aView !== undefined && bView !== undefined) {
    while (
      at + 4 <= common &&
      aView.getInt32(aStart + at, true) === bView.getInt32(bStart + at, true)
    )
      at += 4;
  }
  for (; at < common; at++) {
    const difference = a[aStart + at] - b[bStart + at];
    if (difference !== 0) return difference;
  }
  return aLength - bLength;
}
