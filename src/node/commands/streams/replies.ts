/** Writes stream entries to replies: an id, and an array of fields and values. */
import { BLOCK_BYTES_MAX, newId, type Stream } from '../../../engine/index.ts';
import { bulkBytes, writeArrayHeader, writeBulk } from '../../../base/resp/index.ts';
import type { OutputBuffer } from '../../../base/runtime/index.ts';
import { writeId } from './ids.ts';

/** Scratch buffer for the id of the entry being written. */
const ID = newId();

/** Writes the current entry. */
export function writeEntry(out: OutputBuffer, stream: Stream): void {
  writeArrayHeader(out, 2);
  stream.copyId(ID);
  writeId(out, ID);
  writeArrayHeader(out, stream.fieldCount * 2);
  while (stream.nextField()) {
    const { octets, nameStart, nameLength, valueStart, valueLength } = stream;
    writeBulk(out, octets, nameStart, nameStart + nameLength);
    writeBulk(out, octets, valueStart, valueStart + valueLength);
  }
}

/** The most that an entry's id and array headers take. */
export const ENTRY_FRAMING_BYTES = 64;

/** A field's name and value take one stored byte at least, and this many in a reply when both are empty. */
const EXPANSION_MAX = 12;

/** The most that this many entries of a stream take in a reply. A block stores their field names once. */
export function entriesBytesMax(streamBytes: number, count: number): number {
  const sharedBytes = Math.min(streamBytes, BLOCK_BYTES_MAX);
  return EXPANSION_MAX * streamBytes + count * (sharedBytes + ENTRY_FRAMING_BYTES);
}

/** The most that `writeEntry` writes for the current entry. */
export function writtenBytes(stream: Stream): number {
  let bytes = ENTRY_FRAMING_BYTES;
  while (stream.nextField()) bytes += bulkBytes(stream.nameLength) + bulkBytes(stream.valueLength);
  return bytes;
}
