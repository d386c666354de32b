/** The `FUNCTION DUMP` payload: each library's code as in an RDB file, then a dump footer. */
import { OutputBuffer } from '../runtime/index.ts';
import { crc64 } from './crc64.ts';
import { FOOTER_BYTES, RdbWriter } from './dump-format.ts';
import { RdbReader } from './rdb-reader.ts';

const LIBRARY = 245;
/** Written by release candidates of Redis 7.0. */
const PRERELEASE_LIBRARY = 246;
const VERSION = 10;
const CHECKSUM_BYTES = 8;

export function dumpLibraries(codes: readonly Uint8Array[]): Buffer {
  const out = new OutputBuffer(256);
  const writer = new RdbWriter(out);
  for (const code of codes) {
    writer.byte(LIBRARY);
    writer.string(code, 0, code.length);
  }
  const dump = Buffer.concat([out.view(), Buffer.alloc(FOOTER_BYTES)]);
  const end = dump.writeUInt16LE(VERSION, out.length);
  dump.writeBigUInt64LE(crc64(dump, 0, end), end);
  return dump;
}

/**
 * Returns each library's code, or the reason why the payload is invalid.
 *
 * @param bytesMax limit on their total decompressed size
 */
export function readLibraries(
  dump: Buffer,
  bytesMax: number,
): Buffer[] | 'damaged' | 'prerelease' | 'other' | 'unknown' | 'too long' {
  const end = dump.length - CHECKSUM_BYTES;
  if (dump.length < FOOTER_BYTES || dump.readBigUInt64LE(end) !== crc64(dump, 0, end)) {
    return 'damaged';
  }
  const reader = new RdbReader();
  reader.begin(dump, 0, dump.length - FOOTER_BYTES, bytesMax);
  const codes: Buffer[] = [];
  while (!reader.isAtEnd) {
    const type = reader.byte();
    if (type !== LIBRARY) return type === PRERELEASE_LIBRARY ? 'prerelease' : 'other';
    const code = reader.string();
    if (reader.isTooLong || reader.expandedBytes > bytesMax) return 'too long';
    if (code === undefined) return 'unknown';
    codes.push(code);
  }
  return codes;
}
