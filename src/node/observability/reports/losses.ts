/**
 * Counts unintended data loss at this node, and reports it every few seconds. Counts that a leader
 * has not acknowledged are sent again. Pure.
 */
import { LOSSES_REPORTED_MAX, type ReportedLoss } from '../../../model/index.ts';
import type { TenantState } from '../../tenants/tenant-state.ts';

const PERIOD_US = 5_000_000;

type Counts = Omit<ReportedLoss, 'tenant'>;

const NONE: Counts = { crowdedOut: 0, overShare: 0, messages: 0 };

export class Losses {
  readonly #tenants: () => Iterable<TenantState>;
  readonly #messagesLost: (tenant: number) => number;
  /** The counts that the leader has acknowledged. */
  readonly #taken = new WeakMap<TenantState, Counts>();
  #dueAtUs = 0;

  /** @param messagesLost of the tenant with this number, since the node's start */
  constructor(tenants: () => Iterable<TenantState>, messagesLost: (tenant: number) => number) {
    this.#tenants = tenants;
    this.#messagesLost = messagesLost;
  }

  /** The report that is due now, if any. Call `taken` once a leader has acknowledged it. */
  due(nowUs: number): { readonly losses: ReportedLoss[]; readonly taken: () => void } | undefined {
    if (nowUs < this.#dueAtUs) return undefined;
    this.#dueAtUs = nowUs + PERIOD_US;
    const losses: ReportedLoss[] = [];
    const seen: Array<readonly [TenantState, Counts]> = [];
    for (const tenant of this.#tenants()) {
      if (losses.length === LOSSES_REPORTED_MAX) break;
      const counts = this.countsOf(tenant);
      const taken = lowerOf(this.#taken.get(tenant) ?? NONE, counts);
      this.#taken.set(tenant, taken);
      const changes = {
        crowdedOut: counts.crowdedOut - taken.crowdedOut,
        overShare: counts.overShare - taken.overShare,
        messages: counts.messages - taken.messages,
      };
      if (changes.crowdedOut + changes.overShare + changes.messages === 0) continue;
      losses.push({ tenant: tenant.record.name, ...changes });
      seen.push([tenant, counts]);
    }
    if (losses.length === 0) return undefined;
    const taken = (): void => {
      for (const [tenant, counts] of seen) this.#taken.set(tenant, counts);
    };
    return { losses, taken };
  }

  /** What the tenant has lost since the node's start. */
  countsOf(tenant: TenantState): Counts {
    const counts = { crowdedOut: 0, overShare: 0, messages: 0 };
    counts.messages = this.#messagesLost(tenant.record.number);
    for (const { databases, record } of tenant.namespaces.values()) {
      for (const { crowdedOut, evicted } of databases.values()) {
        counts.crowdedOut += crowdedOut;
        // A namespace with its own limit evicts for that limit, not for the tenant's share.
        if (record.maxMemoryBytes === undefined) counts.overShare += evicted - crowdedOut;
      }
    }
    return counts;
  }
}

/** Counts can decrease, when a database is deleted or after `CONFIG RESETSTAT`. */
function lowerOf(one: Counts, other: Counts): Counts {
  return {
    crowdedOut: Math.min(one.crowdedOut, other.crowdedOut),
    overShare: Math.min(one.overShare, other.overShare),
    messages: Math.min(one.messages, other.messages),
  };
}
