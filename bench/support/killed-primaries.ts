/** Primaries of a real cluster that are killed, and how long their slots take no writes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { LEASE_TIMES, nodeIdOfName, slotOfKey } from '../../src/model/index.ts';
import type { ClusterProcesses, Part } from '../../test/harness/cluster-processes.ts';
import { untilWritten } from './first-write.ts';

const KEYS_A_KILL = 8;
const LIMIT_MS = 60_000;

/** A key for each slot. */
const keyOfSlot = keysBySlot();

function keysBySlot(): string[] {
  const keys: string[] = [];
  let found = 0;
  for (let number = 0; found < 16_384; number++) {
    const key = `probe:${number}`;
    const bytes = Buffer.from(key);
    const slot = slotOfKey(bytes, 0, bytes.length);
    if (keys[slot] !== undefined) continue;
    keys[slot] = key;
    found++;
  }
  return keys;
}

function some<T>(items: readonly T[], count: number): T[] {
  const step = Math.max(1, Math.floor(items.length / count));
  return items.filter((_, index) => index % step === 0).slice(0, count);
}

const shardsSchema = z.array(z.object({ slotFirst: z.number(), primary: z.string().nullable() }));

/**
 * Milliseconds from `kill -9` until each of some lost slots was written to.
 *
 * @param others are killed at the same time, and have no shards
 */
export async function killPrimaries(
  cluster: ClusterProcesses,
  victims: readonly Part[],
  others: readonly Part[] = [],
): Promise<readonly number[]> {
  const names = new Set(victims.map(({ name }) => name));
  const ids = new Set<string>(victims.map(({ name }) => nodeIdOfName(name)));
  const shards = shardsSchema.parse(await cluster.data('shard', 'list'));
  const lost = shards.filter(({ primary }) => ids.has(primary ?? ''));
  const keys = some(lost, KEYS_A_KILL).map(({ slotFirst }) => keyOfSlot[slotFirst]);
  if (keys.length === 0) throw new Error(`${[...names].join()} is the primary of nothing`);
  const ports = cluster.nodes.filter(({ name }) => !names.has(name)).map(({ port }) => port);
  // The result depends on the time since the last heartbeat, which the steps above would fix.
  await sleep(Math.random() * LEASE_TIMES.heartbeatMs);
  const startMs = performance.now();
  await Promise.all([...victims, ...others].map(async (victim) => cluster.kill(victim)));
  return untilWritten(keys, ports, startMs, LIMIT_MS);
}

/** Starts them again, and gives them shards. */
export async function bringBack(
  cluster: ClusterProcesses,
  victims: readonly Part[],
): Promise<void> {
  await Promise.all(victims.map(async (victim) => cluster.start(victim)));
  await cluster.untilHealthy();
  await cluster.cachectl('rebalance', '--wait', '--yes');
  await cluster.untilHealthy();
}

export function percentile(times: readonly number[], share: number): number {
  const sorted = [...times].sort((one, other) => one - other);
  return Math.round(sorted[Math.min(sorted.length - 1, Math.ceil(sorted.length * share) - 1)]);
}
