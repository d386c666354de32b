/** Writes an RDB file. Its values are copied from `DUMP` payloads, so each key is written whole. */
import { OutputBuffer } from '../runtime/index.ts';
import { piecesOf } from './collection-forms.ts';
import { crc64 } from './crc64.ts';
import { CODES, RdbWriter, VALKEY_TIMED_CODE } from './dump-format.ts';
import { OPCODE, RdbError } from './file-reader.ts';
import type { RdbEntry } from './rdb-entry.ts';
import { Span } from './rdb-reader.ts';

/**
 * Headers, by the oldest server that loads the file. Redis 7.0 and later and Valkey all load the
 * first. It has no field TTLs, for which the two vendors have no common encoding.
 */
const HEADERS = { 'redis-7.0': 'REDIS0010', 'redis-7.4': 'REDIS0012', 'valkey-9': 'VALKEY080' };

export type RdbFormat = keyof typeof HEADERS;

/** The highest type code of RDB version 10. */
const VERSION_10_CODE_MAX = 19;
const CHUNK_BYTES = 256 * 1024;

export class RdbFileWriter {
  readonly #format: RdbFormat;
  readonly #write: (bytes: Uint8Array) => void;
  readonly #out = new OutputBuffer(2 * CHUNK_BYTES);
  readonly #writer = new RdbWriter(this.#out);
  readonly #value = new Span();
  #database = -1;
  #sum = 0n;

  /** @param write takes the next bytes, which are valid only during the call */
  constructor(format: RdbFormat, write: (bytes: Uint8Array) => void) {
    this.#format = format;
    this.#write = write;
    this.#writer.raw(Buffer.from(HEADERS[format]));
  }

  library(code: Uint8Array): void {
    this.#writer.byte(OPCODE.library);
    this.#writer.string(code, 0, code.length);
  }

  /**
   * Keys must be unique in their database: servers refuse a file with a duplicate.
   *
   * @returns the reason, if the format cannot hold the value
   */
  put(entry: RdbEntry, database = entry.database): string | undefined {
    if (entry.type === 'unsupported') return entry.description;
    if (entry.type !== 'timed hash' && entry.code > VERSION_10_CODE_MAX) {
      return `RDB type ${entry.code}, which version 10 lacks`;
    }
    if (entry.type === 'timed hash' && this.#format === 'redis-7.0') {
      return 'hash with field TTLs, which needs --format redis-7.4 or valkey-9';
    }
    const writer = this.#writer;
    if (database !== this.#database) {
      writer.byte(OPCODE.database);
      writer.length((this.#database = database));
    }
    if (entry.deadlineMs !== 0) {
      writer.byte(OPCODE.deadlineMs);
      writer.time(entry.deadlineMs);
    }
    if (entry.type === 'timed hash') {
      this.#putTimedHash(entry);
    } else {
      const value = this.#value;
      if (!entry.open().locateRaw(value, entry.end - entry.start)) {
        throw new RdbError('a value is damaged');
      }
      this.#putKey(entry.code, entry);
      writer.raw(value.bytes, value.start, value.end);
    }
    if (this.#out.length >= CHUNK_BYTES) this.#flush();
    return undefined;
  }

  finish(): void {
    this.#writer.byte(OPCODE.end);
    this.#flush();
    const checksum = Buffer.alloc(8);
    checksum.writeBigUInt64LE(this.#sum);
    this.#write(checksum);
  }

  #putKey(code: number, { key }: RdbEntry): void {
    this.#writer.byte(code);
    this.#writer.string(key.bytes, key.start, key.end);
  }

  #putTimedHash(entry: RdbEntry): void {
    const writer = this.#writer;
    const format = this.#format;
    let count = 0;
    let earliestMs = Infinity;
    eachField(entry, (_name, _value, deadlineMs) => {
      count++;
      if (deadlineMs !== 0) earliestMs = Math.min(earliestMs, deadlineMs);
    });
    const isRedis = format === 'redis-7.4' && earliestMs !== Infinity;
    const isValkey = format === 'valkey-9';
    this.#putKey(isRedis ? CODES['timed hash'] : isValkey ? VALKEY_TIMED_CODE : CODES.hash, entry);
    if (isRedis) writer.time(earliestMs);
    writer.length(count);
    eachField(entry, (name, value, deadlineMs) => {
      if (isRedis) writer.length(deadlineMs === 0 ? 0 : deadlineMs - earliestMs + 1);
      writer.string(name, 0, name.length);
      writer.string(value, 0, value.length);
      if (isValkey) writer.time(deadlineMs === 0 ? -1 : deadlineMs);
      if (this.#out.length >= CHUNK_BYTES) this.#flush();
    });
  }

  #flush(): void {
    const out = this.#out;
    this.#sum = crc64(out.bytes, 0, out.length, this.#sum);
    this.#write(out.view());
    out.clear();
  }
}

function eachField(
  entry: RdbEntry,
  visit: (name: Buffer, value: Buffer, deadlineMs: number) => void,
): void {
  if (entry.form === undefined) return;
  for (const piece of piecesOf(entry.open(), entry.form, CHUNK_BYTES)) {
    if (piece === undefined) throw new RdbError('a hash is damaged');
    for (let at = 0; at < piece.length; at += 3) {
      visit(piece[at], piece[at + 1], Number(piece[at + 2].toString('latin1')));
    }
  }
}
