/** Writes a collection's elements to a reply. */
import type { Collection, FieldTable } from '../../../engine/index.ts';
import { writeBulk } from '../../../base/resp/index.ts';
import type { OutputBuffer } from '../../../base/runtime/index.ts';

/** Writes the name of the current element. */
export function writeName(out: OutputBuffer, { octets, nameStart, nameLength }: Collection): void {
  writeBulk(out, octets, nameStart, nameStart + nameLength);
}

/** Writes the value of the current hash field. */
export function writeValue(
  out: OutputBuffer,
  { octets, valueStart, valueLength }: FieldTable,
): void {
  writeBulk(out, octets, valueStart, valueStart + valueLength);
}

/** Replaces the bytes in `[start, end)` with those that `write` appends. */
export function replaceHeader(
  out: OutputBuffer,
  start: number,
  end: number,
  write: () => void,
): void {
  const { length } = out;
  write();
  const header = out.bytes.slice(length, out.length);
  out.bytes.copyWithin(start + header.length, end, length);
  out.bytes.set(header, start);
  out.length -= end - start;
}
