/**
 * A string that a function reads where it is, in the machine's memory: to read a part of it costs no more
 * than that part. It must stay in its place on the stack meanwhile.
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

  /** To be asked for anew after anything was pushed. */
  get bytes(): Uint8Array {
    // What was seen before the memory grew has no length any more.
    if (this.#bytes.length === 0) this.#bytes = this.#lua.stringBytes(this.#index);
    return this.#bytes;
  }
}
