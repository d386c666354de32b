/**
 * Returns the memory that start-up has left unused: gaps in V8's pages, and the compilers' scratch
 * space in the C heap. That is a fifth of an empty node. Compacting is not incremental: all at once it
 * pauses the process for 40 to 100 ms. So a few collections each do a part, while the process is idle.
 */
import { setFlagsFromString } from 'node:v8';
import { native, signature } from './native-calls.ts';

/** By then the process has joined its cluster and warmed up. */
const UPTIME_MS_MIN = 20_000;
/** The event loop utilization below which a process is idle. */
const WORK_SHARE_MAX = 0.1;
/** A shorter rest may be a client that is reading a long reply. */
const IDLE_MS_MIN = 3000;
/** Each moves up to a megabyte in each of V8's spaces. */
const COLLECTIONS = 4;

interface Load {
  readonly nowMs: number;
  readonly workShare: number;
}

export class Shrinking {
  readonly #flags: readonly string[];
  #collectionsLeft = COLLECTIONS;
  #isCollecting = false;
  #isTrimmed = false;
  #busyAtMs = 0;

  /**
   * @param dropsCode whether to discard all compiled code too. Most of it ran only at start-up, and the
   *   rest is compiled again at its next call, which would delay a cache's clients.
   */
  constructor(dropsCode: boolean) {
    this.#flags = dropsCode ? ['memory-saver-mode', 'stress-flush-code'] : ['memory-saver-mode'];
  }

  /**
   * Call at each tick that follows no collection.
   *
   * @returns whether to start a collection now, which will shrink the heap
   */
  begin({ nowMs, workShare }: Load): boolean {
    if (workShare >= WORK_SHARE_MAX) this.#busyAtMs = nowMs;
    if (nowMs < Math.max(UPTIME_MS_MIN, this.#busyAtMs + IDLE_MS_MIN)) return false;
    if (this.#collectionsLeft === 0) {
      if (!this.#isTrimmed) trimNativeHeap();
      this.#isTrimmed = true;
      return false;
    }
    this.#collectionsLeft--;
    this.#isCollecting = true;
    for (const flag of this.#flags) setFlagsFromString(`--${flag}`);
    return true;
  }

  /** Call after each collection. */
  end(): void {
    if (this.#isCollecting) for (const flag of this.#flags) setFlagsFromString(`--no-${flag}`);
    this.#isCollecting = false;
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
