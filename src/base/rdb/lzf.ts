/** Decompresses one LZF string: literal runs, and back references of up to 8 KiB. */
export class Lzf {
  /** The declared length of the result. */
  readonly length: number;
  readonly #input: Uint8Array;
  readonly #end: number;
  #from: number;
  #to = 0;

  constructor(input: Uint8Array, start: number, end: number, length: number) {
    this.#input = input;
    this.#from = start;
    this.#end = end;
    this.length = length;
  }

  get isDone(): boolean {
    return this.#from === this.#end && this.#to === this.length;
  }

  /** Writes about `bytesMax` more bytes of the result; false if the input is damaged. */
  expand(output: Uint8Array, bytesMax = this.length): boolean {
    const { length } = this;
    const input = this.#input;
    const end = this.#end;
    const until = this.#to + bytesMax;
    let from = this.#from;
    let to = this.#to;
    while (from < end && to <= until) {
      const control = input[from++];
      if (control < 32) {
        if (from + control >= end || to + control >= length) return false;
        for (let left = control; left >= 0; left--) output[to++] = input[from++];
        continue;
      }
      let count = (control >>> 5) + 2;
      if (from + (count === 9 ? 2 : 1) > end) return false;
      if (count === 9) count += input[from++];
      let source = to - ((control & 0x1f) << 8) - input[from++] - 1;
      if (source < 0 || to + count > length) return false;
      for (; count > 0; count--) output[to++] = output[source++];
    }
    this.#from = from;
    this.#to = to;
    return from < end || to === length;
  }
}
