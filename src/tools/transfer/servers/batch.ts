/** Encoded requests for one database, each with a key as its first argument. */
import { slotOfKey } from '../../../model/index.ts';
import { writeArrayHeader, writeBulk, writeBulkText } from '../../../base/resp/index.ts';
import { OutputBuffer, withView } from '../../../base/runtime/index.ts';
import type { Request } from './link.ts';

/** The integers from 0 to `count - 1`. Spreading `keys()` would go through an iterator. */
export function indexesBelow(count: number): number[] {
  const indexes = new Array<number>(count);
  for (let index = 0; index < count; index++) indexes[index] = index;
  return indexes;
}

export class Batch {
  readonly database: number;
  readonly out: OutputBuffer;
  /** For each request: where it starts, and where its key starts and ends. */
  readonly #marks: number[] = [];

  constructor(database: number, capacity = 16 * 1024) {
    this.database = database;
    this.out = new OutputBuffer(capacity);
  }

  /** The encoded start of a request with this many arguments after the key. A space precedes a subcommand. */
  static head(command: string, argumentCount: number): Uint8Array {
    const out = new OutputBuffer(64);
    const words = command.split(' ');
    writeArrayHeader(out, words.length + 1 + argumentCount);
    for (const word of words) writeBulkText(out, word);
    return withView(out.view());
  }

  get count(): number {
    return this.#marks.length / 3;
  }

  /** Starts a request. The caller writes its other arguments to `out`. */
  begin(head: Uint8Array, key: Uint8Array, start = 0, end = key.length): void {
    const { out } = this;
    const first = out.length;
    out.append(head);
    writeBulk(out, key, start, end);
    const keyEnd = out.length - 2;
    this.#marks.push(first, keyEnd - (end - start), keyEnd);
  }

  /** Starts a request with the same key as the one before. */
  beginAgain(head: Uint8Array): void {
    const marks = this.#marks;
    // Safe even if the buffer grows, since that leaves the old array intact.
    this.begin(head, this.out.bytes, marks[marks.length - 2], marks[marks.length - 1]);
  }

  add(command: string, key: Uint8Array, rest: Request = []): this {
    this.begin(Batch.head(command, rest.length), key);
    for (const argument of rest) {
      if (typeof argument === 'string') writeBulkText(this.out, argument);
      else writeBulk(this.out, argument);
    }
    return this;
  }

  keyAt(index: number): Buffer {
    const marks = this.#marks;
    return Buffer.from(this.out.bytes.subarray(marks[index * 3 + 1], marks[index * 3 + 2]));
  }

  slotAt(index: number): number {
    return slotOfKey(this.out.bytes, this.#marks[index * 3 + 1], this.#marks[index * 3 + 2]);
  }

  /** A batch of `count` requests from `first`; this batch itself if that is all of them. */
  slice(first: number, count: number): Batch {
    if (count === this.count) return this;
    const part = new Batch(this.database, 256);
    this.copyTo(part.out, first, count);
    const marks = this.#marks.slice(first * 3, (first + count) * 3);
    for (const mark of marks) part.#marks.push(mark - marks[0]);
    return part;
  }

  copyTo(out: OutputBuffer, first: number, count = 1): void {
    const marks = this.#marks;
    out.append(this.out.bytes, marks[first * 3], marks.at((first + count) * 3) ?? this.out.length);
  }
}
