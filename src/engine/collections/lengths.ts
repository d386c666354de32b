/** Variable-size lengths: one byte below 128, else four bytes with the top bit set. */

export const SHORT_MAX = 127;

export function lengthBytes(length: number): number {
  return length <= SHORT_MAX ? 1 : 4;
}

/** @returns the offset after the length */
export function putLength(octets: Uint8Array, at: number, length: number): number {
  if (length <= SHORT_MAX) {
    octets[at] = length;
    return at + 1;
  }
  octets[at] = 0x80 | (length >>> 24);
  octets[at + 1] = length >>> 16;
  octets[at + 2] = length >>> 8;
  octets[at + 3] = length;
  return at + 4;
}

/** Decodes a four-byte length. */
export function longLength(octets: Uint8Array, at: number): number {
  return (
    ((octets[at] & SHORT_MAX) << 24) |
    (octets[at + 1] << 16) |
    (octets[at + 2] << 8) |
    octets[at + 3]
  );
}

/** Decodes a length of either size; `lengthBytes` gives its size. */
export function lengthAt(octets: Uint8Array, at: number): number {
  const length = octets[at];
  return length <= SHORT_MAX ? length : longLength(octets, at);
}

/** Writes a length that is read from its end: the bytes of `putLength` in reverse order. */
export function putLengthReversed(octets: Uint8Array, at: number, length: number): void {
  if (length <= SHORT_MAX) {
    octets[at] = length;
    return;
  }
  octets[at] = length;
  octets[at + 1] = length >>> 8;
  octets[at + 2] = length >>> 16;
  octets[at + 3] = 0x80 | (length >>> 24);
}

/** The reversed length that ends before `end`. */
export function lengthBefore(octets: Uint8Array, end: number): number {
  const last = octets[end - 1];
  if (last <= SHORT_MAX) return last;
  return (
    ((last & SHORT_MAX) << 24) | (octets[end - 2] << 16) | (octets[end - 3] << 8) | octets[end - 4]
  );
}
