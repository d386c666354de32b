/** Finds what a `DUMP` payload expands to, from its declared lengths. Nothing is allocated. */
import { formOf, skipCollection } from './collection-forms.ts';
import { hasCrc64 } from './crc64.ts';
import { CODES, FOOTER_BYTES, isOfValkey, VERSION_BYTES } from './dump-format.ts';
import { RdbReader, STRING_OVERHEAD_BYTES } from './rdb-reader.ts';
import { isStreamCode, skipStreamState } from './stream-format.ts';

export interface DumpSize {
  readonly kind: 'string' | 'stream' | 'other';
  /** Decompressed. A string's length is exact, unless it is stored as an integer. */
  readonly bytes: number;
  /** The largest string that decoding must allocate: a compressed value or a stream's listpack. */
  readonly allocatedBytes: number;
  /** For a stream: where its metadata and groups begin, and their decompressed size. */
  readonly stateAt: number;
  readonly stateBytes: number;
}

const reader = new RdbReader();

/** Whether a dump's first byte indicates a string. */
export const isStringDump = (code: number): boolean => code === CODES.string;

/** Whether the dump in `bytes[start, end)` has the right checksum. */
export function isDumpSound(bytes: Uint8Array, start: number, end: number): boolean {
  const footer = end - FOOTER_BYTES;
  return footer > start && hasCrc64(bytes, start, footer + VERSION_BYTES);
}

/** Measures the dump in `bytes[start, end)`, up to the point where it is damaged. */
export function measureDump(bytes: Uint8Array, start: number, end: number): DumpSize {
  const code = bytes[start];
  reader.begin(bytes, start + 1, Math.max(start + 1, end - FOOTER_BYTES));
  let size: DumpSize = { kind: 'other', bytes: 0, allocatedBytes: 0, stateAt: 0, stateBytes: 0 };
  const form = formOf(code, isOfValkey(bytes, start, end));
  if (isStringDump(code)) {
    const isCompressed = reader.isAtCompressed;
    const length = reader.skipString() ? reader.expandedBytes - STRING_OVERHEAD_BYTES : 0;
    size = { ...size, kind: 'string', bytes: length, allocatedBytes: isCompressed ? length : 0 };
  } else if (form !== undefined) {
    skipCollection(reader, form);
    size = { ...size, bytes: reader.expandedBytes };
  } else if (isStreamCode(code)) {
    size = measureStream(code);
  }
  reader.release();
  return size;
}

function measureStream(code: number): DumpSize {
  let allocatedBytes = 0;
  let isSound = true;
  for (let left = reader.length(); isSound && left > 0; left--) {
    const before = reader.expandedBytes;
    isSound = reader.skipString() && reader.skipString();
    allocatedBytes = Math.max(allocatedBytes, reader.expandedBytes - before);
  }
  const { position: stateAt, expandedBytes: entriesBytes } = reader;
  skipStreamState(reader, code);
  const stateBytes = reader.size - stateAt + reader.expandedBytes - entriesBytes;
  return { kind: 'stream', bytes: entriesBytes + stateBytes, allocatedBytes, stateAt, stateBytes };
}
