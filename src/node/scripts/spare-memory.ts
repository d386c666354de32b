/**
 * The memory of the last machine whose script was ended, for a moment: the next machine takes it. Only the
 * garbage collector frees such memory. Where scripts are ended time and again, it would keep clients
 * waiting for tens of milliseconds more.
 *
 * It goes from one tenant to another, so a machine empties it before it begins.
 */
import type { LuaMemory } from '../../lua/index.ts';
import type { Timer, Timers } from '../../runtime/index.ts';

const KEPT_MS = 1000;
/** Bounds the time that it takes to empty it, in which clients wait. */
const BYTES_MAX = 128 * 1024 * 1024;

export class SpareMemory {
  #kept: { readonly memory: LuaMemory; readonly timer: Timer } | undefined;

  /** @param memory that no machine uses any more */
  keep(memory: LuaMemory, timers: Pick<Timers, 'after'>): void {
    this.forget();
    this.#kept = { memory, timer: timers.after(KEPT_MS, () => this.forget()) };
  }

  /** Undefined: there is none of this size or less. */
  take(bytesMax: number): LuaMemory | undefined {
    const memory = this.#kept?.memory;
    this.forget();
    if (memory === undefined) return undefined;
    return memory.buffer.byteLength <= Math.min(bytesMax, BYTES_MAX) ? memory : undefined;
  }

  forget(): void {
    this.#kept?.timer.cancel();
    this.#kept = undefined;
  }
}
