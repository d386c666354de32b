/**
 * Reads an RDB file key by key: Redis versions 1 to 14, and Valkey's 80. Later versions are read
 * up to the first unknown code. Memory use does not depend on the size of the file or its values.
 */
import { crc64 } from './crc64.ts';
import { KEY_METADATA, skipKeyMetadata, skipModuleValue } from './foreign-values.ts';
import { RdbEntry } from './rdb-entry.ts';
import { RdbReader, type ByteSource } from './rdb-reader.ts';

export const OPCODE = {
  slotInfo: 244,
  library: 245,
  moduleAux: 247,
  idle: 248,
  frequency: 249,
  aux: 250,
  sizes: 251,
  deadlineMs: 252,
  deadlineSeconds: 253,
  database: 254,
  end: 255,
} as const;

const HEADER = /^(?:REDIS(\d{4})|VALKEY(\d{3}))$/;
const HEADER_BYTES = 9;
const CHECKSUM_VERSION_MIN = 5;
const CHECKSUM_BYTES = 8;
const CHECKSUM_STEP_BYTES = 1024 * 1024;

/** The input is truncated or damaged, or has an unknown type. */
export class RdbError extends Error {
  override readonly name = 'RdbError';
}

export function isRdbFile(source: ByteSource): boolean {
  return /^(?:REDIS|VALKEY)/.test(source.read(0, HEADER_BYTES).toString('latin1'));
}

export class RdbFileReader {
  /** The key that `next` has found. */
  readonly entry = new RdbEntry();
  /** The source code of the function libraries read so far. */
  readonly libraries: Buffer[] = [];
  readonly version: number;
  readonly isValkey: boolean;
  /** Where the next record begins; after the last, where the RDB data ends. */
  position = HEADER_BYTES;
  readonly #reader: RdbReader;
  #database = 0;

  /** @throws {RdbError} */
  constructor(source: ByteSource) {
    this.#reader = new RdbReader(source);
    const header = HEADER.exec(this.#reader.take(HEADER_BYTES)?.toString('latin1') ?? '');
    if (header === null) throw new RdbError('the RDB header is incomplete or invalid');
    this.isValkey = header[0].startsWith('V');
    this.version = Number(header[this.isValkey ? 2 : 1]);
  }

  /**
   * Moves to the next key; false at the end.
   *
   * @throws {RdbError}
   */
  next(): boolean {
    const { entry } = this;
    const reader = this.#reader;
    reader.seek(this.position);
    entry.deadlineMs = 0;
    for (;;) {
      this.position = reader.position;
      const code = reader.byte();
      if (code === OPCODE.end) {
        this.#require(this.version < CHECKSUM_VERSION_MIN || reader.skip(CHECKSUM_BYTES));
        this.position = reader.position;
        return false;
      }
      if (code >= KEY_METADATA) {
        this.#require(this.#readOpcode(code));
        continue;
      }
      this.#require(code >= 0 && reader.locate(entry.key));
      const measured = entry.measure(reader, code, this.isValkey);
      if (measured === 'unknown') throw this.#unknown(code);
      this.#require(measured === 'sound');
      // Some releases saved collections without elements, which Redis does not load.
      if (entry.form?.isCounted === true && entry.end - entry.start === 1) {
        entry.deadlineMs = 0;
        continue;
      }
      entry.database = this.#database;
      this.position = entry.end;
      return true;
    }
  }

  /**
   * Compares the checksum, once `next` has returned false. Zero means that there is none.
   *
   * @throws {RdbError}
   */
  verifyChecksum(): void {
    if (this.version < CHECKSUM_VERSION_MIN) return;
    const reader = this.#reader;
    const end = this.position - CHECKSUM_BYTES;
    reader.seek(end);
    const expected = reader.take(CHECKSUM_BYTES)?.readBigUInt64LE();
    if (expected === 0n) return;
    let sum = 0n;
    for (reader.seek(0); reader.position < end;) {
      const bytes = reader.take(Math.min(CHECKSUM_STEP_BYTES, end - reader.position));
      if (bytes === undefined) break;
      sum = crc64(bytes, 0, bytes.length, sum);
    }
    if (sum !== expected) throw new RdbError('the file is damaged: its checksum is wrong');
  }

  #readOpcode(code: number): boolean {
    const reader = this.#reader;
    switch (code) {
      case OPCODE.database:
        this.#database = reader.length();
        return this.#database < 2 ** 31;
      case OPCODE.deadlineMs:
        return this.#expireAt(reader.time());
      case OPCODE.deadlineSeconds:
        return this.#expireAt((reader.take(4)?.readInt32LE() ?? NaN) * 1000);
      case OPCODE.sizes:
        return reader.skipLengths(2);
      case OPCODE.aux:
        return reader.skipString() && reader.skipString();
      case OPCODE.frequency:
        return reader.skip(1);
      case OPCODE.idle:
        return reader.skipLengths(1);
      case OPCODE.moduleAux:
        return skipModuleValue(reader) !== undefined;
      case OPCODE.library: {
        const library = reader.string();
        if (library !== undefined) this.libraries.push(Buffer.from(library));
        return library !== undefined;
      }
      case OPCODE.slotInfo:
        return reader.skipLengths(3);
      case KEY_METADATA:
        // For Valkey it is a slot import in progress: a name and slot ranges.
        if (!this.isValkey) return skipKeyMetadata(reader);
        return reader.skipString() && reader.skipLengths(reader.length() * 2);
      default:
        throw this.#unknown(code);
    }
  }

  #expireAt(deadlineMs: number): boolean {
    // Redis reads -1 as no deadline.
    if (deadlineMs !== -1) this.entry.expireAt(deadlineMs);
    return !Number.isNaN(deadlineMs);
  }

  #require(isSound: boolean): void {
    if (isSound) return;
    const { isCutOff, isTooLong, size } = this.#reader;
    const record = `the record at byte ${this.position}`;
    if (isTooLong) throw new RdbError(`${record} has a string of more than 512 MiB`);
    throw new RdbError(
      isCutOff
        ? `the file is truncated or damaged: ${record} extends beyond its end, at byte ${size}`
        : `the file is damaged: ${record} is invalid`,
    );
  }

  #unknown(code: number): RdbError {
    const format = `${this.isValkey ? 'Valkey' : 'Redis'} RDB version ${this.version}`;
    return new RdbError(
      `unknown type ${code} at byte ${this.position}: the file is damaged, or uses a feature of ${format} that is not supported`,
    );
  }
}
