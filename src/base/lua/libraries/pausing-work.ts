/**
 * Lets a recursive host function, such as `cjson.encode`, be suspended with its program.
 *
 * Each of its loops begins an iteration with `mustPause`. If that is set, it passes its rest to `add`
 * and returns, and so do the loops around it. A short call allocates nothing for this.
 */
import {
  Continuations,
  giveBytes,
  GROWTH_STEP_BYTES,
  POOLED_BYTES_MAX,
  reserveInSteps,
  SPARE_BYTES,
  type OutputBuffer,
} from '../../runtime/index.ts';
import { PIECE_BYTES } from '../long-calls.ts';
import type { LuaMachine } from '../machine.ts';
import type { HostSteps } from '../suspension/call-stack.ts';

/** A larger table takes long to grow. */
const ENTRIES_AT_ONCE = 1024;

export class PausingWork extends Continuations {
  readonly #lua: LuaMachine;
  readonly #out: OutputBuffer | undefined;
  #isUsed = false;

  /** @param out the buffer that the work writes to */
  constructor(lua: LuaMachine, out?: OutputBuffer) {
    super();
    this.#lua = lua;
    this.#out = out;
  }

  /** Drops the rest of an earlier call that has failed. */
  begin(): void {
    if (this.#isUsed) this.clear();
    this.#isUsed = false;
  }

  /**
   * Call when an exception ends the work. The handler of `xpcall` has run by then. If it is suspended, it
   * may be within another call of this function, and need the buffer.
   */
  failed(): void {
    if (this.#out !== undefined && !this.#lua.calls.isSuspended) empty(this.#out);
  }

  mustPause(): boolean {
    const { calls } = this.#lua;
    return this.isSuspended || (calls.isSuspensionDue && calls.canSuspend);
  }

  /**
   * Pops the value with this number, counted from 1, into the table below it. False if the work was
   * suspended while the table grew: the loop must then add what follows the store, and return.
   */
  setItem(number: number): boolean {
    const isGrowing = number > ENTRIES_AT_ONCE && ((number - 1) & (number - 2)) === 0;
    if (isGrowing) this.#lua.long.set(-2, number);
    else this.#lua.setItem(-2, number);
    return !isGrowing || !this.#lua.calls.isSuspended;
  }

  /** The same for a valid key and a value. */
  setPair(number: number): boolean {
    if (number > ENTRIES_AT_ONCE) this.#lua.long.set(-3);
    else this.#lua.setPair(-3);
    return !this.#lua.calls.isSuspended;
  }

  /** Calls `next` when the work is done. The host function must return what this returns. */
  andThen(next: () => number): number {
    return this.isSuspended ? this.#lua.calls.stepsThen(this.#rest(), next) : next();
  }

  *#rest(): HostSteps {
    const out = this.#out;
    this.#isUsed = true;
    try {
      for (; this.isSuspended; this.resume()) {
        if (out !== undefined && out.length > PIECE_BYTES) yield* this.#growAhead(out);
        yield;
      }
    } catch (error) {
      this.failed();
      throw error;
    }
  }

  *#growAhead(out: OutputBuffer): HostSteps {
    this.#lua.checkMemory(out.length);
    for (const _ of reserveInSteps(out, SPARE_BYTES)) {
      this.#lua.long.chargeCopy(GROWTH_STEP_BYTES);
      yield;
    }
  }

  /** Pushes the buffer's content as the host function's result, and empties the buffer. */
  returnBytes(out: OutputBuffer): number {
    const lua = this.#lua;
    if (out.length > PIECE_BYTES) return this.#returnLong(out);
    // Making a string may run the collector over a large table.
    lua.long.pushBytes(out.bytes, 0, out.length);
    out.clear();
    return lua.calls.isSuspended ? lua.calls.continueWith(() => 1) : 1;
  }

  #returnLong(out: OutputBuffer): number {
    return this.#lua.calls.stepsThen(this.#lua.long.push(out.view()), () => {
      empty(out);
      return 1;
    });
  }
}

/** A long array is freed now. It never enters the pool, which other tenants' scripts use too. */
function empty(out: OutputBuffer): void {
  const { bytes } = out;
  out.clear();
  if (bytes.length > POOLED_BYTES_MAX) giveBytes(bytes);
}
