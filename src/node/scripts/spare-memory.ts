/**
 * Briefly keeps the memory of the last aborted machine, for the next one to reuse. Only the garbage
 * collector can free it, which stalls clients for tens of milliseconds if scripts are aborted
 * repeatedly.
 *
 * The memory can pass between tenants, so a machine clears it before use.
 */
import type { LuaMemory } from '../../base/lua/index.ts';
import type { Timer, Timers } from '../../base/runtime/index.ts';

const KEPT_MS = 1000;
/** Limits how long clearing it stalls clients. */
const BYTES_MAX = 128 * 1024 * 1024;

export class SpareMemory {
  #kept: { readonly memory: LuaMemory; readonly timer: Timer } | undefined;

  /** @param memory no longer used by any machine */
  keep(memory: LuaMemory, timers: Pick<Timers, 'after'>): void {
    this.forget();
    this.#kept = { memory, timer: timers.after(KEPT_MS, () => this.forget()) };
  }

  /** Returns undefined unless the kept memory is at most `bytesMax`. */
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
