/** A key with the position of its encoded value, in a file or in a `DUMP` payload. */
import { formOf, skipCollection, VENDOR_CODE_MIN, type Form } from './collection-forms.ts';
import { FOOTER_BYTES, isOfValkey, type DumpedType } from './dump-format.ts';
import {
  ARRAY_CODE,
  KEY_METADATA,
  MODULE_CODE,
  skipArray,
  skipKeyMetadata,
  skipModuleValue,
} from './foreign-values.ts';
import { bufferOf, RdbReader, Span } from './rdb-reader.ts';
import { isStreamCode, skipStreamNodes, skipStreamState } from './stream-format.ts';

/** `unknown`: values have no total length, so nothing after an unknown type can be read. */
export type Measured = 'sound' | 'damaged' | 'unknown';

/** Readers reuse one entry for all keys: use `keep` to hold on to it. */
export class RdbEntry {
  database = 0;
  readonly key = new Span();
  /** Milliseconds since 1970; 0: none. */
  deadlineMs = 0;
  type: DumpedType | 'unsupported' = 'string';
  /** What an unsupported value is, for messages. */
  description = '';
  code = 0;
  isValkey = false;
  /** The encoding of a collection. */
  form: Form | undefined;
  /** The encoded value, without its type code, is in `[start, end)` of the input. */
  start = 0;
  end = 0;
  /** Approximate size of the value once it is expanded. */
  size = 0;
  #reader = new RdbReader();

  /** Accepts any time, and clamps it to between 1 ms and 2^53 ms after 1970. */
  expireAt(deadlineMs: number): void {
    this.deadlineMs = Math.min(Math.max(1, deadlineMs), Number.MAX_SAFE_INTEGER);
  }

  /** Records the extent of the value at the reader's position, and leaves the reader at its end. */
  measure(reader: RdbReader, code: number, isValkey: boolean): Measured {
    this.#reader = reader;
    this.code = code;
    this.isValkey = isValkey;
    this.form = code === 0 ? undefined : formOf(code, isValkey);
    this.start = reader.position;
    const before = reader.expandedBytes;
    const isSound = this.#skip(reader);
    this.end = reader.position;
    this.size = Math.max(reader.expandedBytes - before, this.end - this.start);
    if (isSound === undefined) return 'unknown';
    return isSound ? 'sound' : 'damaged';
  }

  /** Like `measure`, for a `DUMP` reply. An unreadable value becomes `unsupported`. */
  measureDump(bytes: Uint8Array, start: number, end: number): void {
    const reader = this.#reader;
    reader.begin(bytes, start, end);
    const isValkey = isOfValkey(bytes, start, end);
    let code = reader.byte();
    if (code === KEY_METADATA && !isValkey && skipKeyMetadata(reader)) code = reader.byte();
    const measured = this.measure(reader, code, isValkey);
    if (measured === 'sound' && this.end === end - FOOTER_BYTES) return;
    this.refuse(measured === 'unknown' ? `unknown RDB type ${code}` : 'damaged value');
  }

  /** The key, valid as long as the entry. */
  keyBytes(): Buffer {
    const { bytes, start, end } = this.key;
    return bufferOf(bytes, start, end);
  }

  /** A reader at the start of the value. */
  open(): RdbReader {
    this.#reader.seek(this.start);
    return this.#reader;
  }

  /** A copy that stays valid. For a file, it holds at most one window in memory. */
  keep(): RdbEntry {
    const kept = new RdbEntry();
    Object.assign(kept, this, { key: kept.key });
    kept.key.set(Buffer.from(this.keyBytes()));
    kept.#reader = this.#reader.fork();
    return kept;
  }

  /** Undefined: the type is unknown. */
  #skip(reader: RdbReader): boolean | undefined {
    const { code, form } = this;
    if (code === 0) {
      this.type = 'string';
      return reader.skipString();
    }
    if (form !== undefined) {
      this.type = form.type;
      return skipCollection(reader, form);
    }
    if (this.isValkey && code >= VENDOR_CODE_MIN) return undefined;
    if (isStreamCode(code)) {
      this.type = 'stream';
      return skipStreamNodes(reader) && skipStreamState(reader, code);
    }
    if (code === ARRAY_CODE) {
      this.refuse('Redis array');
      return skipArray(reader);
    }
    if (code !== MODULE_CODE) return undefined;
    const name = skipModuleValue(reader);
    this.refuse(`module type ${name}`);
    return name !== undefined;
  }

  refuse(description: string): void {
    this.type = 'unsupported';
    this.form = undefined;
    this.description = description;
  }
}
