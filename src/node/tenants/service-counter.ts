/**
 * What a node counts of a tenant with objectives beyond what it counts of all. Pure.
 *
 * By the cluster's fault fails what the client could do nothing about: no primary, too few replicas
 * for what the tenant asks of a write, no memory though no limit of the tenant is reached. Whatever
 * the client did wrong, or a quota refused, was served as promised.
 */
import { LATENCY_BOUNDS_MS, type ServiceCounts } from '../../cluster/index.ts';
import type { TenantState } from './tenant-state.ts';

type Followed = 'operations' | 'hits' | 'misses';

export class ServiceCounter {
  /** When the objectives began that are counted for. */
  readonly since: number;
  readonly #tenant: TenantState;
  readonly #latencies = new Array<number>(LATENCY_BOUNDS_MS.length + 1).fill(0);
  /** What others count, as it was at the last look; and by how much it has grown in all. */
  #seen: Readonly<Record<Followed, number>>;
  readonly #grown: Record<Followed, number> = { operations: 0, hits: 0, misses: 0 };
  /** As of the last look: there may be thousands of refusals a second. */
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

  /** This many `GET` and `SET` took so long, until their replies were sent. */
  took(durationUs: number, requests: number): void {
    const bucket = LATENCY_BOUNDS_MS.findIndex((bound) => durationUs <= bound * 1000);
    this.#latencies[bucket === -1 ? LATENCY_BOUNDS_MS.length : bucket] += requests;
  }

  /** From the start of counting; to be called often, since others reset what they count. */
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
