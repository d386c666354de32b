/**
 * Copying and comparing bytes, at the lowest price for the length.
 *
 * A native copy costs the same from 16 bytes to 1 KiB, and a loop over bytes as much from 24 on.
 * Eight at a time are cheaper than both, but take a `DataView`, which costs more to make than to use.
 * So the arrays of the hot path carry one: requests, records, replies and streams.
 */

interface ViewedBytes extends Uint8Array {
  view?: DataView;
}

// oxlint-disable-next-line typescript/no-unsafe-type-assertion -- Node types the prototype as any
const nativeCopy = (Buffer.prototype as Buffer).copy;

/** From here on the native copy is cheaper (Node 26, EPYC: 61 and 95 ns for 100 bytes, 87 for 250). */
const WORDS_BYTES_MAX = 256;
/** The same for `copyWithin`. */
const MOVED_WORDS_BYTES_MAX = 192;
/** Up to here a loop is, where there is no view. */
const LOOP_BYTES_MAX = 24;

/** Gives an array that is used again and again a view of itself. */
export function withView<Bytes extends Uint8Array>(bytes: Bytes): Bytes {
  viewOf(bytes);
  return bytes;
}

/** The view that an array carries; from now on, where it had none. */
export function viewOf(bytes: Uint8Array): DataView {
  // Short enough for V8 to inline it everywhere.
  return (bytes as ViewedBytes).view ?? addView(bytes);
}

function addView(bytes: ViewedBytes): DataView {
  return (bytes.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length));
}

/** The view that an array carries; undefined where it has none. */
export function carriedView(bytes: Uint8Array): DataView | undefined {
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
 * Eight bytes or more. The last eight may have been copied in part already. As integers: some
 * bytes would change on their way through a float.
 */
function copyWords(
  from: DataView,
  fromStart: number,
  to: DataView,
  toStart: number,
  count: number,
): void {
  // All seen to be 32-bit integers: no sum is checked for having become larger.
  const last = (fromStart + count - 8) | 0;
  const shift = (toStart - fromStart) | 0;
  for (let at = fromStart | 0; at < last; at = (at + 8) | 0) {
    to.setBigInt64((at + shift) | 0, from.getBigInt64(at, true), true);
  }
  to.setBigInt64((last + shift) | 0, from.getBigInt64(last, true), true);
}

/** Whether `count` bytes are the same. Looks at the last ones first: most keys differ there. */
export function haveSameBytes(
  a: Uint8Array,
  aStart: number,
  b: Uint8Array,
  bStart: number,
  count: number,
): boolean {
  const aView = viewOf(a);
  const bView = viewOf(b);
  const first = aStart | 0;
  const shift = (bStart - aStart) | 0;
  if (count >= 8) {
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
  const aView = carriedView(a);
  const bView = carriedView(b);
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
