/**
 * Advises Linux about large arrays.
 *
 * It may merge the engine's memory into transparent huge pages. A lookup in a large data set otherwise
 * misses the TLB several times. Their usual cost for a cache, copying after a `fork`, does not apply here.
 * Only memory that is already in use is marked, so `khugepaged` does the work in the background. A fault
 * on a new huge page would stall all clients: for 3 to 7 ms in a virtual machine.
 */
import type { Pages } from '../ports.ts';
import { native, signature } from './native-calls.ts';

const HUGE_BYTES = 2 * 1024 ** 2;
/** A multiple of the page size on every platform. */
const PAGE_BYTES = 64 * 1024;
const MADV_DONTNEED = 4;
const MADV_HUGEPAGE = 14;

/** Applies to the whole units between two offsets. A refusal changes nothing. */
type Advise = (buffer: ArrayBuffer, from: number, to: number, unit: number, advice: number) => void;

/** Undefined if the platform takes no advice. */
function adviser(): Advise | undefined {
  if (process.platform !== 'linux') return undefined;
  try {
    const { ffi, lib } = native();
    const madvise = lib.getFunction('madvise', signature('i32', 'u64', 'u64', 'i32'));
    return (buffer, from, to, unit, advice) => {
      const base = Number(ffi.getRawPointer(buffer));
      const start = Math.ceil((base + from) / unit) * unit;
      const end = Math.floor((base + Math.min(to, buffer.byteLength)) / unit) * unit;
      if (end > start) madvise(BigInt(start), BigInt(end - start), advice);
    };
  } catch {
    return undefined;
  }
}

let loaded: Advise | undefined;
const advise: Advise = (...args) => (loaded ??= adviser() ?? (() => {}))(...args);

export const pages: Pages = {
  filled(buffer, bytes) {
    // An empty node does not load `node:ffi` for this.
    if (bytes >= HUGE_BYTES) advise(buffer, 0, bytes, HUGE_BYTES, MADV_HUGEPAGE);
  },
  release(buffer, from, to) {
    advise(buffer, from, to, PAGE_BYTES, MADV_DONTNEED);
  },
};
