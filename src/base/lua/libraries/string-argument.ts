/**
 * A zero-copy view of a string argument, so that reading a part of it costs only that part. The
 * string must stay at its stack index.
 */
import type { LuaMachine } from '../machine.ts';

export class StringArgument {
  readonly #lua: LuaMachine;
  readonly #index: number;
  #bytes: Uint8Array;

  constructor(lua: LuaMachine, index: number) {
    this.#lua = lua;
    this.#index = index;
    this.#bytes = lua.stringBytes(index);
  }

  /** Read this again after pushing anything. */
  get bytes(): Uint8Array {
    // Growing the memory detaches old views, whose length becomes 0.
    if (this.#bytes.length === 0) this.#bytes = this.#lua.stringBytes(this.#index);
    return this.#bytes;
  }
}
