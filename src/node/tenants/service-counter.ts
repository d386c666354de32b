/**
 * The additional counters of a tenant with service level objectives. Pure.
 *
 * A failure is the cluster's fault if the client could not have avoided it: no primary, too few
 * replicas for the tenant's writes, or no memory although the tenant has no memory limit. Client
 * errors and quota refusals do not count as failures.
 */
import { LATENCY_BOUNDS_MS, type ServiceCounts } from '../../model/index.ts';
import type { TenantState } from './tenant-state.ts';

type Followed = 'operations' | 'hits' | 'misses';

export class ServiceCounter {
  /** The creation time of the objectives. */
  readonly since: number;
  readonly #tenant: TenantState;
  readonly #latencies = new Array<number>(LATENCY_BOUNDS_MS.length + 1).fill(0);
  /** The tenant's counters at the last read, and their total growth. */
  #seen: Readonly<Record<Followed, number>>;
  readonly #grown: Record<Followed, number> = { operations: 0, hits: 0, misses: 0 };
  /** Cached at the last read, since there may be thousands of refusals per second. */
  #hasMemoryLimit: boolean;
  #refused = 0;
  #failed = 0;
  #unserved = 0;

  constructor(tenant: TenantState, since: number) {
    this.since = since;
    this.#tenant = tenant;
    this.#seen = followed(tenant);
    this.#hasMemoryLimit = hasMemoryLimit(tenant);
  }

  /** An operation was answered with this error. */
  failed(text: string): void {
    if (text.startsWith('CLUSTERDOWN')) this.#unserved++;
    else if (text.startsWith('NOREPLICAS')) this.#refused++;
    else if (text.startsWith('OOM') && !this.#hasMemoryLimit) this.#failed++;
  }

  /** Records the latency of `requests` `GET` or `SET` commands, until their replies were sent. */
  took(durationUs: number, requests: number): void {
    const bucket = LATENCY_BOUNDS_MS.findIndex((bound) => durationUs <= bound * 1000);
    this.#latencies[bucket === -1 ? LATENCY_BOUNDS_MS.length : bucket] += requests;
  }

  /** The cumulative counts. To be called often, because the source counters can be reset. */
  read(): ServiceCounts {
    const now = followed(this.#tenant);
    for (const name of ['operations', 'hits', 'misses'] as const) {
      // A counter decreases after `CONFIG RESETSTAT`.
      this.#grown[name] += Math.max(0, now[name] - this.#seen[name]);
    }
    this.#seen = now;
    this.#hasMemoryLimit = hasMemoryLimit(this.#tenant);
    const { operations, hits, misses } = this.#grown;
    return {
      operations: operations + this.#refused,
      failed: this.#failed + this.#refused,
      unserved: this.#unserved,
      hits,
      misses,
      latencies: [...this.#latencies],
    };
  }
}

function followed(tenant: TenantState): Record<Followed, number> {
  const { hits, misses } = tenant.keyCounts();
  return { operations: tenant.operations, hits, misses };
}

export function hasMemoryLimit({ record, namespaces }: TenantState): boolean {
  if (record.maxMemoryBytes !== undefined) return true;
  for (const namespace of namespaces.values()) {
    if (namespace.record.maxMemoryBytes !== undefined) return true;
  }
  return false;
}
