/** How much of a tenant's keys its memory can hold. */
import { dataBytesOf, hottestShare } from '../capture/index.ts';
import type { Group, ServiceFile } from '../service/schema.ts';
import { tenantOf } from '../service/topology.ts';
import { groupsOf, peakRateOf, sumOf } from './plan.ts';

export const capacityOf = ({ cluster }: ServiceFile): number =>
  (cluster.nodes * cluster.memory) / (cluster.replicas + 1);

export const readRateOf = (group: Group): number => peakRateOf(group) * group.reads;

/**
 * The hit rate if the tenant's memory held its most popular keys. A run cannot measure that: it
 * starts with all keys loaded, and is over before a quota has evicted the excess.
 */
export function bestHitRateOf(service: ServiceFile, tenant: string): number {
  const densest = groupsOf(service, tenant).toSorted(
    (one, other) => readRateOf(other) / dataBytesOf(other) - readRateOf(one) / dataBytesOf(one),
  );
  let freeBytes = Math.min(tenantOf(service, tenant)?.maxMemory ?? Infinity, capacityOf(service));
  let hits = 0;
  for (const group of densest) {
    const { keys, skew = group.pick === 'zipf' ? 1 : 0 } = group;
    const held = Math.floor(keys * Math.min(1, freeBytes / dataBytesOf(group)));
    if (held > 0) hits += (readRateOf(group) * hottestShare(keys, skew)) / hottestShare(held, skew);
    freeBytes = Math.max(0, freeBytes - dataBytesOf(group));
  }
  const reads = sumOf(densest, readRateOf);
  return reads === 0 ? 1 : hits / reads;
}
