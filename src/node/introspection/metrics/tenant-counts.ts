/**
 * Per-tenant metrics. The oldest tenants get their own label, and the rest are summed as one.
 *
 * A tenant never leaves the sum, and its counts stay in it after it is deleted. So no counter
 * decreases, except by `CONFIG RESETSTAT`.
 */
import { OTHER } from '../../../model/index.ts';
import type { Domain } from '../../../engine/index.ts';
import { KEY_COUNTERS, NO_KEY_COUNTS, sumKeyCounts } from '../../tenants/key-counts.ts';
import { familyCounts, type FamilyCounts, type TenantState } from '../../tenants/tenant-state.ts';
import type { NodeParts } from '../../node-parts.ts';

export const TENANTS_NAMED = 100;
/** Tenants read between two yields. */
const STEP_TENANTS = 200;

const COUNTERS = [...KEY_COUNTERS, 'bytesMoved', 'cpuUs'] as const;
const GAUGES = ['items', 'bytes', 'connections'] as const;
const BY_FAMILY = ['operations', 'errors', 'refused'] as const;

export interface TenantCounts extends Record<
  (typeof COUNTERS)[number] | (typeof GAUGES)[number],
  number
> {
  readonly byFamily: FamilyCounts;
}

const none = (byFamily = familyCounts()): TenantCounts => ({
  ...NO_KEY_COUNTS,
  bytesMoved: 0,
  cpuUs: 0,
  items: 0,
  bytes: 0,
  connections: 0,
  byFamily,
});

export class TenantMetrics {
  readonly #named = new Set<TenantState>();
  /** The counts of each summed tenant at the last scrape. */
  readonly #others = new Map<TenantState, TenantCounts>();
  /** The running total of the summed tenants, including deleted ones. */
  readonly #sum = none();
  /** Whether any tenant has ever been summed. */
  #hasSum = false;

  /**
   * Yields between short steps.
   *
   * @param tenants all current tenants, oldest first
   */
  *read(tenants: readonly TenantState[]): Generator<undefined, ReadonlyMap<string, TenantCounts>> {
    const counts = new Map<string, TenantCounts>();
    this.#forget(new Set(tenants));
    // Local, because scrapes can overlap.
    const others = none();
    for (const [index, tenant] of tenants.entries()) {
      if (index % STEP_TENANTS === STEP_TENANTS - 1) yield undefined;
      const now = countsOf(tenant);
      if (this.#isNamed(tenant)) counts.set(tenant.record.name, now);
      else this.#add(tenant, now, others);
    }
    this.#hasSum ||= this.#others.size > 0;
    if (!this.#hasSum) return counts;
    for (const name of COUNTERS) others[name] = this.#sum[name];
    for (const name of BY_FAMILY) others.byFamily[name].set(this.#sum.byFamily[name]);
    return counts.set(OTHER, others);
  }

  #isNamed(tenant: TenantState): boolean {
    if (this.#named.has(tenant)) return true;
    const isFull = this.#named.size >= TENANTS_NAMED;
    if (isFull || this.#others.has(tenant) || tenant.record.name === OTHER) return false;
    this.#named.add(tenant);
    return true;
  }

  #add(tenant: TenantState, now: TenantCounts, others: TenantCounts): void {
    const before = this.#others.get(tenant);
    for (const name of COUNTERS) this.#sum[name] += growth(now[name], before?.[name]);
    for (const name of BY_FAMILY) {
      for (const [family, count] of now.byFamily[name].entries()) {
        this.#sum.byFamily[name][family] += growth(count, before?.byFamily[name][family]);
      }
    }
    for (const name of GAUGES) others[name] += now[name];
    this.#others.set(tenant, now);
  }

  #forget(known: ReadonlySet<TenantState>): void {
    for (const tenant of this.#named) if (!known.has(tenant)) this.#named.delete(tenant);
    for (const tenant of this.#others.keys()) {
      if (!known.has(tenant)) this.#others.delete(tenant);
    }
  }
}

/** A counter that decreased was reset. */
function growth(now: number, before = 0): number {
  return now < before ? now : now - before;
}

function countsOf(tenant: TenantState): TenantCounts {
  const { byFamily, bytesMoved, cpuUs, connections, account } = tenant;
  const { operations, errors, refused } = byFamily;
  const counts = none({
    operations: operations.slice(),
    errors: errors.slice(),
    refused: refused.slice(),
  });
  counts.items = itemsOf(tenant.domains());
  const usage = { bytesMoved, cpuUs, connections, bytes: account.bytes };
  return Object.assign(counts, tenant.keyCounts(), usage);
}

/** A standalone node's counts, all attributed to one tenant. */
export function standaloneCounts({
  databases,
  table,
  stats,
  sessions,
  defaultDomain,
  processFacts,
}: NodeParts): TenantCounts {
  const counts = Object.assign(none(), sumKeyCounts(databases.default.values()));
  counts.items = itemsOf(databases.default.values());
  for (const { isOperation, family, calls, failed } of table.all()) {
    if (!isOperation) continue;
    counts.byFamily.operations[family] += calls;
    counts.byFamily.errors[family] += failed;
  }
  counts.bytesMoved = stats.inputBytes + stats.outputBytes;
  const { userCpuUs, systemCpuUs } = processFacts();
  counts.cpuUs = userCpuUs + systemCpuUs;
  counts.connections = sessions.size;
  counts.bytes = defaultDomain.account.bytes;
  return counts;
}

function itemsOf(domains: Iterable<Domain>): number {
  let items = 0;
  for (const domain of domains) items += domain.reportedItems;
  return items;
}
