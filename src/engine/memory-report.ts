/** A breakdown of an engine's memory usage. */
import type { Arena } from './arena.ts';
import type { Domain } from './domain.ts';
import type { MemoryBudget } from './memory-budget.ts';
import type { Slabs } from './slabs.ts';

export interface MemoryReport {
  limitBytes: number;
  usedBytes: number;
  /** Reserved memory that was used at any time and may still be resident. */
  touchedBytes: number;
  /** Records that are live, with headers. */
  liveBytes: number;
  /** Flushed, or of a removed domain, and still in memory. */
  recordsToFree: number;
  /** Keys and values alone. */
  payloadBytes: number;
  indexBytes: number;
  policyBytes: number;
  /** Reserved record bytes divided by live bytes; 1 if the engine is empty. */
  fragmentation: number;
  /** Memory per item in addition to keys and values. */
  overheadBytesPerItem: number;
}

export function reportMemory(
  budget: MemoryBudget,
  slabs: Slabs,
  arena: Arena,
  domains: ReadonlyArray<Domain | undefined>,
): MemoryReport {
  let payloadBytes = 0;
  let items = 0;
  let recordsToFree = 0;
  let indexBytes = 0;
  let policyBytes = 0;
  for (const domain of domains) {
    if (domain === undefined) continue;
    payloadBytes += domain.payloadBytes;
    if (domain.isRemainder || domain.isLeaving) recordsToFree += domain.items;
    if (!domain.isRemainder) items += domain.items;
    indexBytes += domain.index.bytes;
    policyBytes += domain.policy.bytes + domain.ghost.bytes;
  }
  const { usedBytes } = budget;
  const liveBytes = arena.bytesLive;
  return {
    limitBytes: budget.memoryBytes,
    usedBytes,
    touchedBytes: slabs.bytesTouched,
    liveBytes,
    recordsToFree,
    payloadBytes,
    indexBytes,
    policyBytes,
    fragmentation: liveBytes === 0 ? 1 : arena.bytesReserved / liveBytes,
    overheadBytesPerItem: items === 0 ? 0 : (usedBytes - payloadBytes) / items,
  };
}

/** Bytes of a record's key, value and parts. */
export function payloadOf(arena: Arena, ref: number): number {
  const partBytes = arena.isCollection(ref) ? arena.partBytes(ref) : 0;
  return arena.keyLength(ref) + arena.valueLength(ref) + partBytes;
}
