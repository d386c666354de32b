/** Writes stream entries to replies: an id, and an array of fields and values. */
import { newId, type Stream } from '../../../engine/index.ts';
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

/** The most that `writeEntry` writes for the current entry. */
export function writtenBytes(stream: Stream): number {
  let bytes = ENTRY_FRAMING_BYTES;
  while (stream.nextField()) bytes += bulkBytes(stream.nameLength) + bulkBytes(stream.valueLength);
  return bytes;
}
