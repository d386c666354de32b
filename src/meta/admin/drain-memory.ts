/** Predicts whether the other nodes have memory for the shards of a drained one. */
import { plural, roleOf, type NodeRecord, type Shard } from '../../model/index.ts';
import type { Fleet } from '../fleet/index.ts';
import { roughSize } from './format.ts';

/**
 * As in the controller, a node takes a copy if it can make room for all of it.
 *
 * @param drainedBytes what the drained node uses, which bounds a shard whose size is not reported
 */
export function memoryWarnings(
  fleet: Fleet,
  shards: readonly Shard[],
  others: readonly NodeRecord[],
  drainedBytes: number,
): string[] {
  const targets = others.map(({ id, memoryBytes }) => {
    const { usedBytes = 0, evictableBytes = 0 } = fleet.members.get(id)?.heartbeat ?? {};
    return { id, freeBytes: memoryBytes - usedBytes, evictableBytes };
  });
  let [staying, stayingBytes, evictedBytes] = [0, 0, 0];
  for (const shard of shards) {
    const { id, primary } = shard;
    const bytes = (primary === null ? undefined : fleet.copyOf(primary, id)?.bytes) ?? drainedBytes;
    const target = targets
      .filter((it) => roleOf(shard, it.id) === undefined)
      .filter((it) => it.freeBytes + it.evictableBytes >= bytes)
      .toSorted((one, other) => other.freeBytes - one.freeBytes)
      .at(0);
    if (target === undefined) {
      staying++;
      stayingBytes += bytes;
      continue;
    }
    evictedBytes += Math.max(0, bytes - Math.max(0, target.freeBytes));
    target.freeBytes -= bytes;
  }
  const warnings: string[] = [];
  if (evictedBytes > 0) {
    const lacking = roughSize(evictedBytes);
    warnings.push(`the other nodes lack ${lacking} of free memory: keys will be evicted`);
  }
  if (staying > 0) {
    const what = `${plural(staying, 'shard')} (${roughSize(stayingBytes)})`;
    warnings.push(`no other node has memory for ${what}; they stay until one has`);
  }
  return warnings;
}
