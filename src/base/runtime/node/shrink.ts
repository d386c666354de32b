/**
 * Returns the memory that start-up has left unused: gaps in V8's pages, and the compilers' scratch
 * space in the C heap. That is a fifth of an empty node. Compacting pauses the process for some tens of
 * milliseconds, so it happens once, and only when the process is idle.
 */
import { setFlagsFromString } from 'node:v8';
import { native, signature } from './native-calls.ts';

/** By then the process has joined its cluster and warmed up. */
const UPTIME_MS_MIN = 20_000;
/** The event loop utilization below which a process is idle. */
const WORK_SHARE_MAX = 0.1;
const EVACUATION_FLAG = '--compaction-max-evacuated-bytes-mb-for-reduce-memory';

export class Shrinking {
  readonly #flags: readonly string[];
  #state: 'waiting' | 'collecting' | 'collected' | 'done' = 'waiting';

  /**
   * @param dropsCode whether to discard all compiled code too. Most of it ran only at start-up, and the
   *   rest is compiled again at its next call, which would delay a cache's clients.
   */
  constructor(dropsCode: boolean) {
    this.#flags = dropsCode ? ['memory-saver-mode', 'stress-flush-code'] : ['memory-saver-mode'];
  }

  /** @returns whether to start a collection now, which will be the one that shrinks the heap */
  begin({ nowMs, workShare }: { readonly nowMs: number; readonly workShare: number }): boolean {
    if (this.#state !== 'waiting' || nowMs < UPTIME_MS_MIN || workShare >= WORK_SHARE_MAX)
      return false;
    this.#state = 'collecting';
    for (const flag of this.#flags) setFlagsFromString(`--${flag}`);
    setFlagsFromString(`${EVACUATION_FLAG}=12`);
    return true;
  }

  /** Call after each collection. */
  end(): void {
    if (this.#state !== 'collecting') return;
    this.#state = 'collected';
    for (const flag of this.#flags) setFlagsFromString(`--no-${flag}`);
    setFlagsFromString(`${EVACUATION_FLAG}=1`);
  }

  /** Call at each tick. Clients may have become busy during the collection. */
  trimIfIdle({ workShare }: { readonly workShare: number }): void {
    if (this.#state !== 'collected' || workShare >= WORK_SHARE_MAX) return;
    this.#state = 'done';
    trimNativeHeap();
  }
}

/** By itself, glibc returns only the free memory at the top of its heap. */
function trimNativeHeap(): void {
  try {
    native().lib.getFunction('malloc_trim', signature('i32', 'u64'))(0n);
  } catch {
    // Without glibc or `node:ffi`, the memory stays available for reuse.
  }
}
