/**
 * Messages for several clients, as an immutable list. Clients that get the same messages have the same
 * list. A list for each would outlive the young generation, and lengthen the garbage collector's pauses.
 */
import { OutputBuffer } from '../../base/runtime/index.ts';

export class SharedMessages {
  /** It must not be modified. */
  readonly last: Uint8Array<ArrayBuffer>;
  readonly bytes: number;
  readonly #earlier: SharedMessages | undefined;
  /** The latest result of `followedBy`. */
  #longer: SharedMessages | undefined;

  constructor(last: Uint8Array<ArrayBuffer>, earlier?: SharedMessages) {
    this.last = last;
    this.bytes = (earlier?.bytes ?? 0) + last.length;
    this.#earlier = earlier;
  }

  /** @param bytes at least the length of the message */
  static encode(bytes: number, write: (out: OutputBuffer) => void): SharedMessages {
    const out = new OutputBuffer(bytes);
    write(out);
    return new SharedMessages(out.bytes.subarray(0, out.length));
  }

  get isSingle(): boolean {
    return this.#earlier === undefined;
  }

  followedBy(message: Uint8Array<ArrayBuffer>): SharedMessages {
    if (this.#longer?.last !== message) this.#longer = new SharedMessages(message, this);
    return this.#longer;
  }

  appendTo(output: OutputBuffer): void {
    output.reserve(this.bytes);
    this.#copyLast(output);
    for (let each = this.#earlier; each !== undefined; each = each.#earlier) each.#copyLast(output);
    output.length += this.bytes;
  }

  #copyLast({ bytes, length }: OutputBuffer): void {
    bytes.set(this.last, length + this.bytes - this.last.length);
  }
}
