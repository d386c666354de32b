/**
 * A pending write. It is a snapshot: later mutations by the writer do not affect it, and each
 * reader gets its own copy, as from the cache.
 */
import { type Codec, decodeCopy, encodeWith } from '../codecs.ts';
import type { StandardSchema } from '../reads/read-options.ts';
import { decodeWith } from '../reads/stored-value.ts';
import { haveSameContent, type WrittenBytes } from './newest-writes.ts';

export class KeptValue<Value> {
  /** The encoded value; undefined for a deletion. */
  bytes: WrittenBytes;
  /** When it was written, on the monotonic clock. */
  readonly sinceUs: number;
  /** The sequence number of its note, which orders it among the writes of other processes. */
  count: number | undefined;
  /** Ids of older notes: those seen before this value was cached, or made for earlier writes. */
  seen: readonly number[] = [];
  /** Whether it has been cached. */
  isPublished = false;
  /** Whether it was cached before the latest save began. */
  wasReportedBefore = false;
  /** Whether it was retried or restored, so that others may have written since it was cached. */
  isLate = false;
  #offered: Value | undefined;

  constructor(given: Value | undefined, bytes: WrittenBytes, sinceUs: number) {
    this.#offered = given;
    this.bytes = bytes;
    this.sinceUs = sinceUs;
  }

  /**
   * @param value undefined for a deletion
   * @throws what the codec throws
   */
  static of<Value>(
    value: Value | undefined,
    codec: Codec<Value>,
    sinceUs: number,
  ): KeptValue<Value> {
    const bytes = value === undefined ? undefined : bytesOf(value, codec);
    return new KeptValue(value, bytes, sinceUs);
  }

  /** Adopts a newer write of another process. Returns false if the content is the same. */
  async become(newest: WrittenBytes, codec: Codec<Value>): Promise<boolean> {
    if (haveSameContent(this.bytes, newest)) return false;
    const value = newest === undefined ? undefined : await decodeCopy(codec, newest);
    this.bytes = newest;
    this.isPublished = true;
    this.#offered = value;
    return true;
  }

  /** Returns the value to save: the original object, or a decoded copy if it was mutated. */
  async forSource(codec: Codec<Value>): Promise<Value | undefined> {
    this.wasReportedBefore = this.isPublished;
    this.isLate = true;
    if (this.bytes !== undefined && this.#isChanged(codec)) {
      this.#offered = await decodeCopy(codec, this.bytes);
    }
    return this.#offered;
  }

  /** The value last passed to the source. */
  get offered(): Value | undefined {
    return this.#offered;
  }

  /** Returns a copy for a reader, or the original value if decoding fails. */
  async forReader(
    codec: Codec<Value>,
    schema: StandardSchema | undefined,
  ): Promise<Value | undefined> {
    if (this.bytes === undefined) return undefined;
    try {
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- as the codec gives it back
      return (await decodeWith(codec, schema, this.bytes)) as Value;
    } catch {
      return this.#offered;
    }
  }

  #isChanged(codec: Codec<Value>): boolean {
    if (this.#offered === undefined) return false;
    try {
      return !haveSameContent(bytesOf(this.#offered, codec), this.bytes);
    } catch {
      return true;
    }
  }
}

function bytesOf<Value>(value: Value, codec: Codec<Value>): Buffer {
  return Buffer.from(encodeWith(codec, value));
}
