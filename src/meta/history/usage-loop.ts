/**
 * Sums each tenant's usage from the growth of the nodes' cumulative counters, and stores it every
 * minute or few. Usage that was not stored yet is lost with the leader.
 */
import {
  dayOf,
  METADATA_KEYS,
  oldestDayAt,
  type NodeId,
  type TenantDay,
  type TenantUsage,
  type UsagePart,
} from '../../cluster/index.ts';
import { Change, type ControllerLoop, type LoopStep, type LoopTime } from '../change/index.ts';
import type { ClusterState, Fleet } from '../fleet/index.ts';

const EVERY_US = 5_000_000;
const WRITTEN_MS = 60_000;
/** The write interval when the tenants need more than one record. */
const WRITTEN_OF_MANY_MS = 300_000;
const TENANTS_A_PART = 200;
const HOUR_US = 3_600_000_000;

type Amounts = Omit<TenantDay, 'tenant'>;
type Counts = Omit<Amounts, 'byteHours'>;

const NOTHING: Amounts = { operations: 0, processorMs: 0, byteHours: 0, movedBytes: 0 };

interface Seen {
  readonly bootId: string;
  readonly counts: Map<string, Counts>;
}

interface Tenant {
  /** The number of the record that holds this tenant. */
  readonly part: number;
  amounts: Amounts;
}

/** This leader's totals for one day. */
interface Day {
  readonly tenants: Map<string, Tenant>;
  /** Parts with changes that are not stored yet. */
  readonly unwritten: Set<number>;
}

export class UsageLoop implements ControllerLoop {
  readonly name = 'usage';
  /** Each node's counters at the previous step. */
  readonly #seen = new Map<NodeId, Seen>();
  /** Boot IDs from before this leader. Their earlier counts were its predecessor's to store. */
  #inherited: ReadonlySet<string> | undefined;
  readonly #days = new Map<string, Day>();
  /** Distinguishes this leader's records from those of others. */
  #leader = '';
  #lookedAtUs: number | undefined;
  #writtenAtMs = 0;

  step({ state, leaseholders }: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    const elapsedUs = this.#lookedAtUs === undefined ? 0 : nowUs - this.#lookedAtUs;
    if (this.#lookedAtUs !== undefined && elapsedUs < EVERY_US) return {};
    this.#lookedAtUs = nowUs;
    if (this.#inherited === undefined) {
      const told = leaseholders.map(({ heartbeat }) => heartbeat?.bootId ?? '');
      this.#inherited = new Set([
        ...told,
        ...[...state.nodes.values()].map(({ bootId }) => bootId),
      ]);
      this.#leader = wallMs.toString(36);
      this.#writtenAtMs = wallMs;
    }
    const day = dayOf(wallMs);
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
        const byteHours = (bytes * elapsedUs) / HOUR_US;
        const growth = used === undefined ? NOTHING : this.#growthOf(tenant, seen, used);
        this.#add(day, tenant, { ...growth, byteHours });
      }
    }
    return { commit: this.#write(state, wallMs) };
  }

  #growthOf(tenant: string, seen: Seen, used: NonNullable<TenantUsage['used']>): Counts {
    const { operations, processorMs, movedBytes } = used;
    const now = { operations, processorMs, movedBytes };
    const before = seen.counts.get(tenant);
    seen.counts.set(tenant, now);
    if (before === undefined) return this.#inherited?.has(seen.bootId) === true ? NOTHING : now;
    // A counter that went down belongs to a recreated tenant of the same name.
    const growth = (name: keyof Counts): number =>
      now[name] < before[name] ? now[name] : now[name] - before[name];
    return {
      operations: growth('operations'),
      processorMs: growth('processorMs'),
      movedBytes: growth('movedBytes'),
    };
  }

  #add(name: string, tenant: string, more: Amounts): void {
    if (more.operations + more.movedBytes + more.byteHours === 0) return;
    let day = this.#days.get(name);
    if (day === undefined) {
      day = { tenants: new Map(), unwritten: new Set() };
      this.#days.set(name, day);
    }
    let own = day.tenants.get(tenant);
    if (own === undefined) {
      own = { part: Math.floor(day.tenants.size / TENANTS_A_PART), amounts: NOTHING };
      day.tenants.set(tenant, own);
    }
    const { part, amounts } = own;
    own.amounts = {
      operations: amounts.operations + more.operations,
      processorMs: amounts.processorMs + more.processorMs,
      byteHours: amounts.byteHours + more.byteHours,
      movedBytes: amounts.movedBytes + more.movedBytes,
    };
    day.unwritten.add(part);
  }

  #write(state: ClusterState, wallMs: number): LoopStep['commit'] {
    const isMany = [...this.#days.values()].some(({ tenants }) => tenants.size > TENANTS_A_PART);
    // Use the absolute value, so that a clock that is set back does not delay writes.
    const sinceMs = Math.abs(wallMs - this.#writtenAtMs);
    if (sinceMs < (isMany ? WRITTEN_OF_MANY_MS : WRITTEN_MS)) return undefined;
    this.#writtenAtMs = wallMs;
    const change = new Change(state, wallMs);
    for (const [day, { tenants, unwritten }] of this.#days) {
      const byPart = new Map<number, TenantDay[]>(Array.from(unwritten, (part) => [part, []]));
      for (const [tenant, { part, amounts }] of tenants) {
        const byteHours = Math.round(amounts.byteHours);
        byPart.get(part)?.push({ tenant, ...amounts, byteHours });
      }
      for (const [number, own] of byPart) {
        const part = `${this.#leader}-${number}`;
        const record: UsagePart = { day, part, tenants: own };
        change.put(METADATA_KEYS.usagePart(day, part), record);
      }
      unwritten.clear();
      if (day !== dayOf(wallMs)) this.#days.delete(day);
    }
    for (const [key, { day }] of state.usages) if (day < oldestDayAt(wallMs)) change.delete(key);
    return change.isEmpty ? undefined : change;
  }
}
