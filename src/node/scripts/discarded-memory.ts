/**
 * The memory of discarded Lua machines. Only the garbage collector can free it, whenever it next runs,
 * and in one stall: 30 ms for 256 MB. So its pages are released beforehand, in steps.
 *
 * The memory of the last aborted machine is first kept briefly for the next one to reuse, or scripts
 * that are aborted repeatedly would cause a collection each. It can pass between tenants, so a machine
 * clears it before use.
 */
import type { LuaMemory } from '../../base/lua/index.ts';
import type { Runtime, Timer } from '../../base/runtime/index.ts';

const KEPT_MS = 1000;
/** Limits how long clearing it stalls clients: about 12 ms. */
const REUSED_BYTES_MAX = 64 * 1024 * 1024;
/** About 1 ms of work, and more than a script can fill in a slice. */
const STEP_BYTES = 8 * 1024 * 1024;

interface Host {
  readonly runtime: Pick<Runtime, 'pages' | 'timers'>;
}

export class DiscardedMemory {
  readonly #node: Host;
  #kept: { readonly memory: LuaMemory; readonly timer: Timer } | undefined;

  constructor(node: Host) {
    this.#node = node;
  }

  /** @param memory no longer used by any machine */
  keep(memory: LuaMemory): void {
    if (memory.buffer.byteLength > REUSED_BYTES_MAX) return this.release(memory);
    this.releaseKept();
    this.#kept = {
      memory,
      timer: this.#node.runtime.timers.after(KEPT_MS, () => this.releaseKept()),
    };
  }

  /** Returns undefined unless the kept memory is at most `bytesMax`. */
  take(bytesMax: number): LuaMemory | undefined {
    const memory = this.#kept?.memory;
    this.#kept?.timer.cancel();
    this.#kept = undefined;
    if (memory === undefined || memory.buffer.byteLength <= bytesMax) return memory;
    this.release(memory);
    return undefined;
  }

  releaseKept(): void {
    this.take(0);
  }

  /** @param memory no longer used by any machine */
  release(memory: LuaMemory, from = 0): void {
    const { pages, timers } = this.#node.runtime;
    if (pages?.release === undefined || from >= memory.buffer.byteLength) return;
    timers.defer(() => {
      pages.release?.(memory.buffer, from, from + STEP_BYTES);
      this.release(memory, from + STEP_BYTES);
    });
  }
}
