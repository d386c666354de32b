/** Remedies for a lack of memory: quotas, eviction policies and larger nodes. */
import { formatSize } from '../../../../model/index.ts';
import { capturedTenant, dataOf, evictsAnyKey, usedBytesOf } from '../../capture/index.ts';
import type { Raw } from '../../scenario-source.ts';
import { LIMITS } from '../../service/limits.ts';
import type { ServiceFile } from '../../service/schema.ts';
import { tenantOf } from '../../service/topology.ts';
import type { Finding } from '../findings.ts';
import { realLimitOf } from '../measured.ts';
import { groupsOf, peakRateOf, sumOf, tenantsOf, workloadsOf } from '../plan.ts';
import { capacityOf } from '../working-set.ts';
import { MIB, roundUpBytes, type Fix, type Trouble } from './remedy.ts';

/** Memory beyond the data, for overheads and growth. */
const HEADROOM = 1.5;
/** Nodes cannot use all of their memory for keys. */
const USABLE = 0.8;
/** Keys without a TTL are assumed to accumulate for this long. */
const GROWTH_MS_MAX = 3_600_000;

const realCapacityOf = (service: ServiceFile): number =>
  USABLE * capacityOf(service) * service.captured.scale.memory;

function realUsageOf(service: ServiceFile, tenant: string): number {
  const quota = realLimitOf(service, tenant, 'max-memory');
  return usedBytesOf(service, tenant) || Math.min(quota, dataOf(service, tenant));
}

const allTenants = (service: ServiceFile): string[] => tenantsOf(workloadsOf(service));

const usageOfOthers = (service: ServiceFile, tenant?: string): number =>
  sumOf(allTenants(service), (own) => (own === tenant ? 0 : realUsageOf(service, own)));

/** Removes a measurement that a remedy has made obsolete. */
export function forgetting(
  service: ServiceFile,
  tenant: string,
  limit: string,
  more: Raw = {},
): Raw {
  if (!Object.hasOwn(capturedTenant(service, tenant).limitsHit, limit)) return {};
  return { captured: { tenants: { [tenant]: { limitsHit: { [limit]: null }, ...more } } } };
}

/** @returns alternatives for a tenant whose writes are rejected, or whose keys are evicted */
export function memoryRemedies(
  { service, tenant }: Trouble,
  { symptom, limit = '' }: Finding,
): Fix[][] {
  const neededBytes = HEADROOM * neededBytesOf(service, tenant, limit);
  const totalBytes = usageOfOthers(service, tenant) + neededBytes;
  const more =
    limit === 'namespace-memory'
      ? []
      : [
          quota(tenant, neededBytes),
          largerNodes(totalBytes, limit === 'memory' ? tenant : undefined),
        ];
  const holdsOnlyCopies =
    groupsOf(service, tenant).every(({ data }) => data === 'strings') &&
    Object.values(service.queues).every((queue) => queue.tenant !== tenant);
  if (symptom === 'evictions' || !holdsOnlyCopies) return [more];
  const evicting = [evictKeys(tenant, limit)];
  return totalBytes <= realCapacityOf(service) ? [more, evicting] : [evicting, more];
}

/** At real scale. */
function neededBytesOf(service: ServiceFile, tenant: string, limit: string): number {
  const { calls, memory, limitsHit } = capturedTenant(service, tenant);
  const simulated = dataOf(service, tenant) * memory;
  const used = realUsageOf(service, tenant);
  if (!Object.hasOwn(limitsHit, limit)) return Math.max(simulated, used);
  const { evicts, needs = 0, rejected = 0 } = limitsHit[limit];
  if (evicts && limit === 'max-memory') return Math.max(simulated, needs);
  if (evicts)
    return used + (needs - realLimitOf(service, tenant, limit)) / (service.cluster.replicas + 1);
  const growth = sumOf(groupsOf(service, tenant), (group) => {
    const bytesPerMs = (rejected * peakRateOf(group) * calls * group.size.to) / 1000;
    return bytesPerMs * Math.min(GROWTH_MS_MAX, group.ttl || Infinity);
  });
  return used + growth;
}

function setQuota(service: ServiceFile, tenant: string, bytes: number) {
  const size = formatSize(bytes);
  const scaled = Math.max(MIB, Math.ceil(bytes / capturedTenant(service, tenant).memory));
  return {
    size,
    command: `cachectl tenant update ${tenant} --max-memory ${size}`,
    settings: { maxMemory: formatSize(scaled) },
  };
}

const quota =
  (tenant: string, bytes: number): Fix =>
  (service) => {
    if (realLimitOf(service, tenant, 'max-memory') >= bytes) return false;
    const { size, command, settings } = setQuota(service, tenant, roundUpBytes(bytes));
    return {
      text: `max-memory: ${size}`,
      commands: [command],
      overlay: {
        tenants: { [tenant]: settings },
        ...forgetting(service, tenant, 'max-memory', { misses: null }),
      },
    };
  };

const evictKeys =
  (tenant: string, limit: string): Fix =>
  (service) =>
    !evictsAnyKey(tenantOf(service, tenant)?.policy ?? '') && {
      text: 'policy: tinylfu, which evicts keys',
      commands: [`cachectl tenant update ${tenant} --policy tinylfu`],
      overlay: {
        tenants: { [tenant]: { policy: 'tinylfu' } },
        ...forgetting(service, tenant, limit),
      },
    };

/**
 * @param totalBytes the data of all tenants, at real scale
 * @param tenant one that has found the nodes full, which calls for more memory in any case
 */
const largerNodes =
  (totalBytes: number, tenant?: string): Fix =>
  (service) => {
    const ratio = totalBytes / realCapacityOf(service);
    if (ratio <= 1 && tenant === undefined) return false;
    const times = Math.max(2, Math.ceil(ratio));
    const { cluster, captured } = service;
    const realBytes = (times * cluster.memory * captured.scale.memory) / captured.scale.nodes;
    // The scale has three digits, so the nearest round size is the intended one.
    const unit = 2 ** (Math.floor(Math.log2(realBytes)) - 4);
    const size = formatSize(Math.round(realBytes / unit) * unit);
    return {
      text: `${size} of memory on each node`,
      commands: [`# Restart each node with --memory ${size}, one at a time.`],
      overlay: {
        cluster: { memory: formatSize(Math.min(LIMITS.memoryBytesMax, times * cluster.memory)) },
        ...(tenant !== undefined && forgetting(service, tenant, 'memory', { misses: null })),
      },
    };
  };

/** Further replicas must not displace the data that the cluster had before. */
export const memoryForCopies =
  (before: ServiceFile): Fix =>
  (service) =>
    capacityOf(service) < capacityOf(before) &&
    largerNodes(Math.min(usageOfOthers(before), realCapacityOf(before)))(service);

/** @returns alternatives: a quota for the tenant that floods, and quotas for all that could */
export function floodRemedies(service: ServiceFile, culprit: string): Fix[][] {
  const tenants = allTenants(service);
  const capacity = realCapacityOf(service);
  // The cluster refuses a quota below the usage, so each tenant gets that and a part of the rest.
  const limited =
    (names: readonly string[], spareBytes: number): Fix =>
    (current) => {
      const changes = names.flatMap((name) => {
        const used = realUsageOf(current, name);
        const bytes = Math.max(MIB, roundUpBytes(Math.max(1.1 * used, used + spareBytes)));
        const isLower = bytes < realLimitOf(current, name, 'max-memory');
        return isLower ? [{ name, ...setQuota(current, name, bytes) }] : [];
      });
      return (
        changes.length > 0 && {
          text: `max-memory for ${changes.map(({ name, size }) => `${name} (${size})`).join(', ')}`,
          commands: changes.map(({ command }) => command),
          overlay: {
            tenants: Object.fromEntries(changes.map(({ name, settings }) => [name, settings])),
          },
        }
      );
    };
  const used = usageOfOthers(service);
  const spareBytes = Math.max(0, capacity - used) / (tenants.length + 1);
  return [
    [limited([culprit], spareBytes)],
    [limited(tenants, spareBytes)],
    [limited(tenants, spareBytes), largerNodes(2 * Math.max(used, capacity))],
  ];
}
