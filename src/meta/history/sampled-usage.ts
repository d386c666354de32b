/**
 * Usage before feature version 3: the growth of the counters in heartbeats. It misses what a tenant
 * does between two samples before it becomes idle, and around a change of leader.
 */
import type { NodeId, TenantDay, TenantUsage } from '../../model/index.ts';
import type { Fleet } from '../fleet/index.ts';

const EVERY_US = 5_000_000;
const HOUR_US = 3_600_000_000;

type Counts = Omit<TenantDay, 'tenant' | 'byteHours'>;

const NOTHING: Counts = { operations: 0, processorMs: 0, movedBytes: 0 };

interface Seen {
  readonly bootId: string;
  readonly counts: Map<string, Counts>;
}

export class SampledUsage {
  readonly #seen = new Map<NodeId, Seen>();
  /** Processes that ran before this peer led: another leader has counted their usage so far. */
  #inherited: ReadonlySet<string> | undefined;
  #sampledAtUs: number | undefined;

  /** The usage since the last sample, if one is due. */
  *sample({ state, leaseholders }: Fleet, nowUs: number): Iterable<TenantDay> {
    const elapsedUs = this.#sampledAtUs === undefined ? 0 : nowUs - this.#sampledAtUs;
    if (this.#sampledAtUs !== undefined && elapsedUs < EVERY_US) return;
    this.#sampledAtUs = nowUs;
    this.#inherited ??= new Set([
      ...leaseholders.map(({ heartbeat }) => heartbeat?.bootId ?? ''),
      ...[...state.nodes.values()].map(({ bootId }) => bootId),
    ]);
    for (const { record, heartbeat } of leaseholders) {
      if (heartbeat === undefined) continue;
      const { bootId, tenants } = heartbeat;
      let seen = this.#seen.get(record.id);
      if (seen?.bootId !== bootId) {
        seen = { bootId, counts: new Map() };
        this.#seen.set(record.id, seen);
      }
      for (const { tenant, bytes, used } of tenants) {
        if (!state.tenants.has(tenant)) continue;
        const growth = used === undefined ? NOTHING : this.#growthOf(tenant, seen, used);
        yield { tenant, ...growth, byteHours: (bytes * elapsedUs) / HOUR_US };
      }
    }
  }

  #growthOf(tenant: string, seen: Seen, used: NonNullable<TenantUsage['used']>): Counts {
    const { operations, processorMs: cpuMs, movedBytes } = used;
    const now = { operations, processorMs: cpuMs, movedBytes };
    const before = seen.counts.get(tenant);
    seen.counts.set(tenant, now);
    if (before === undefined) return this.#inherited?.has(seen.bootId) === true ? NOTHING : now;
    // Less than before: there is another tenant of that name.
    const growth = (name: keyof Counts): number =>
      now[name] < before[name] ? now[name] : now[name] - before[name];
    return {
      operations: growth('operations'),
      processorMs: growth('processorMs'),
      movedBytes: growth('movedBytes'),
    };
  }
}
