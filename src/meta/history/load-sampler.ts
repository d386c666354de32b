/** Builds load samples from heartbeats. Pure. */
import {
  isProxy,
  LAG_UNKNOWN_MS,
  SAMPLED_NODES_MAX,
  type HeartbeatCall,
  type LoadSample,
  type NodeId,
} from '../../model/index.ts';
import { lagOf } from '../admin/format.ts';
import { opsOf } from '../admin/node-load.ts';
import type { Member } from '../fleet/index.ts';

const COUNTED = ['hits', 'misses', 'evicted'] as const;

type Counts = Record<(typeof COUNTED)[number], number>;

export class LoadSampler {
  /** Each node's previous counters. They are cumulative, so a sample has only their growth. */
  readonly #before = new Map<NodeId, Counts & { readonly bootId: string }>();

  /** @param heartbeats the last heartbeat of each live node */
  sample(atMs: number, heartbeats: readonly HeartbeatCall[]): LoadSample {
    const sum = { opsPerSecond: 0, hits: 0, misses: 0, evicted: 0, usedBytes: 0, lagMs: 0 };
    for (const { id, bootId, tenants, shards, usedBytes } of heartbeats) {
      sum.usedBytes += usedBytes;
      const counts: Counts = { hits: 0, misses: 0, evicted: 0 };
      for (const usage of tenants) {
        sum.opsPerSecond += usage.opsPerSecond;
        for (const name of COUNTED) counts[name] += usage[name];
      }
      const before = this.#before.get(id);
      this.#before.set(id, { ...counts, bootId });
      if (before?.bootId === bootId) {
        for (const name of COUNTED) sum[name] += Math.max(0, counts[name] - before[name]);
      }
      for (const shard of shards) {
        const isKnown = shard.role === 'replica' && shard.lagMs !== LAG_UNKNOWN_MS;
        if (isKnown) sum.lagMs = Math.max(sum.lagMs, lagOf(shard) ?? 0);
      }
    }
    return { atMs, ...sum };
  }
}

/** The part of a sample that describes single nodes. */
export function nodeLoads(members: readonly Member[]): Pick<LoadSample, 'nodes' | 'p99Us'> {
  const nodes = members.flatMap(({ record, heartbeat }) => {
    if (heartbeat === undefined || isProxy(record)) return [];
    const { usedBytes, measures } = heartbeat;
    const p99Us = measures?.p99Us ?? null;
    return [{ name: record.name, opsPerSecond: opsOf(heartbeat), usedBytes, p99Us }];
  });
  return { ...highestP99(nodes), ...(nodes.length > SAMPLED_NODES_MAX ? {} : { nodes }) };
}

function highestP99(
  all: ReadonlyArray<{ readonly p99Us?: number | null | undefined }>,
): Pick<LoadSample, 'p99Us'> {
  const known = all.flatMap(({ p99Us }) => p99Us ?? []);
  return known.length === 0 ? {} : { p99Us: Math.max(...known) };
}

/** Merges consecutive samples into one, without their nodes. `samples` must not be empty. */
export function merged(samples: readonly LoadSample[]): LoadSample {
  const [first] = samples;
  const last = samples[samples.length - 1];
  const sumOf = (name: 'opsPerSecond' | 'hits' | 'misses' | 'evicted'): number =>
    samples.reduce((sum, sample) => sum + sample[name], 0);
  return {
    atMs: first.atMs,
    opsPerSecond: Math.round(sumOf('opsPerSecond') / samples.length),
    hits: sumOf('hits'),
    misses: sumOf('misses'),
    evicted: sumOf('evicted'),
    usedBytes: last.usedBytes,
    lagMs: Math.max(...samples.map(({ lagMs }) => lagMs)),
    ...highestP99(samples),
  };
}
