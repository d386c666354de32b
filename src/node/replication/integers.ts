/** Unsigned 64-bit big-endian integers in replication frames. */

const HIGH = 2 ** 32;

/** Exact up to 2^53. */
export function putUint64(view: DataView, at: number, value: number): void {
  // Avoids `%`, which on floats compiles to a function call.
  const high = Math.floor(value / HIGH);
  view.setUint32(at, high);
  view.setUint32(at + 4, value - high * HIGH);
}

export function uint64(view: DataView, at: number): number {
  return view.getUint32(at) * HIGH + view.getUint32(at + 4);
}
