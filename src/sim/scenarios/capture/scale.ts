/**
 * How much a cluster is scaled down. Calls, keys and memory each have one factor for all tenants, which
 * keeps the ratios between tenants, and between a tenant's use and its quotas.
 */
import type { Profile } from './observation.ts';

const MIB = 1024 ** 2;

/** A run of this size takes a few seconds. */
const BUDGET = { callsPerSecond: 400, bytesPerSecond: 2 * MIB, keys: 3000, bytes: 6 * MIB };
const NODE_MEMORY = { min: 4 * MIB, max: 16 * MIB };

/** Larger values do not fit the memory of a simulated node in any useful number. */
export const VALUE_BYTES_MAX = 64 * 1024;
/** The key and the header of a record. */
export const RECORD_OVERHEAD_BYTES = 56;

export interface Scale {
  readonly nodes: number;
  readonly calls: number;
  readonly keys: number;
  readonly memory: number;
}

export const rough = (value: number, digits = 3): number => Number(value.toPrecision(digits));

export const recordBytesOf = ({ valueBytes }: Profile): number =>
  Math.min(valueBytes, VALUE_BYTES_MAX) + RECORD_OVERHEAD_BYTES;

/** @param memories of the real nodes */
export function scaleOf(
  profiles: readonly Profile[],
  memories: readonly number[],
  nodes: number,
): { readonly scale: Scale; readonly nodeBytes: number } {
  const sum = (of: (profile: Profile) => number): number =>
    profiles.reduce((total, profile) => total + of(profile), 0);
  const calls = Math.max(
    1,
    sum((own) => own.callsPerSecond) / BUDGET.callsPerSecond,
    sum((own) => own.callsPerSecond * recordBytesOf(own)) / BUDGET.bytesPerSecond,
  );
  const bytes = sum((own) => own.keys * recordBytesOf(own));
  const total = memories.reduce((all, own) => all + own, 0);
  const keys = Math.max(
    1,
    sum((own) => own.keys) / BUDGET.keys,
    bytes / Math.min(BUDGET.bytes, (nodes * NODE_MEMORY.max) / 4),
  );
  const proportional = Math.round(total / keys / nodes / MIB) * MIB;
  const nodeBytes = Math.min(NODE_MEMORY.max, Math.max(NODE_MEMORY.min, proportional));
  const scale = {
    nodes: rough(memories.length / nodes),
    calls: rough(calls),
    keys: rough(keys),
    memory: rough(Math.max(1, total / nodes / nodeBytes)),
  };
  return { scale, nodeBytes };
}
