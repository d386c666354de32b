/** Buffers a connection's input, in order, until its owner is ready for it. */
export class EarlyInput {
  readonly #pieces: Array<{ readonly bytes: Uint8Array; readonly result: number }> = [];

  get isEmpty(): boolean {
    return this.#pieces.length === 0;
  }

  /**
   * @param result the byte count, or a negative errno
   * @param bytes copied
   */
  add(result: number, bytes: Uint8Array): void {
    this.#pieces.push({ bytes: bytes.slice(0, Math.max(0, result)), result });
  }

  /** The buffer must not be empty. */
  next(): { readonly bytes: Uint8Array; readonly result: number } {
    return this.#pieces.shift() ?? { bytes: new Uint8Array(0), result: 0 };
  }
}
