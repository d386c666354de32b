/**
 * Lets Linux merge the engine's memory into transparent huge pages. A lookup in a large data set
 * otherwise misses the TLB several times. Their usual cost for a cache, copying after a `fork`, does not
 * apply here.
 *
 * Only memory that is already in use is marked, so `khugepaged` does the work in the background. A fault
 * on a new huge page would stall all clients: for 3 to 7 ms in a virtual machine.
 */
import type { Pages } from '../ports.ts';
import { native, signature } from './native-calls.ts';

const HUGE_BYTES = 2 * 1024 ** 2;
const MADV_HUGEPAGE = 14;

/** Undefined if huge pages cannot be requested. */
function adviser(): Pages['filled'] | undefined {
  if (process.platform !== 'linux') return undefined;
  try {
    const { ffi, lib } = native();
    const madvise = lib.getFunction('madvise', signature('i32', 'u64', 'u64', 'i32'));
    return (buffer, bytes) => {
      const base = Number(ffi.getRawPointer(buffer));
      const start = Math.ceil(base / HUGE_BYTES) * HUGE_BYTES;
      const end = Math.floor((base + bytes) / HUGE_BYTES) * HUGE_BYTES;
      // A refusal leaves the small pages.
      if (end > start) madvise(BigInt(start), BigInt(end - start), MADV_HUGEPAGE);
    };
  } catch {
    return undefined;
  }
}

let advise: Pages['filled'] | undefined;

export const pages: Pages = {
  filled(buffer, bytes) {
    // An empty node does not load `node:ffi` for this.
    if (bytes < HUGE_BYTES) return;
    advise ??= adviser() ?? (() => {});
    advise(buffer, bytes);
  },
};
