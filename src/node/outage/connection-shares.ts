/** Divides connection quotas among the members that call a stand-in, by the leader's method. Pure. */
import { QuotaDivision, type NodeId } from '../../model/index.ts';
import type { StandInAnswer, StandInCall } from './protocol.ts';

const DIVIDE_MS = 200;
/** A member has heard of a lower share by then: it calls four times a second. */
const HANDOVER_MS = 600;
/** A member that has not called for this long has stopped, and its connections are closed. */
const SILENT_MS = 1500;
/** All members notice an outage within this time of each other. */
const GATHER_MS = 750;

interface Member {
  readonly isProxy: boolean;
  readonly demands: ReadonlyMap<string, StandInCall['demands'][number]>;
  readonly heardAtMs: number;
}

interface Divided {
  readonly division: QuotaDivision<NodeId>;
  readonly shares: ReadonlyMap<NodeId, number>;
}

export class ConnectionShares {
  readonly #quotaOf: (tenant: string) => number | undefined;
  readonly #members = new Map<NodeId, Member>();
  #divided = new Map<string, Divided>();
  #dueAtMs = 0;

  constructor(quotaOf: (tenant: string) => number | undefined) {
    this.#quotaOf = quotaOf;
  }

  take({ id, isProxy, demands }: StandInCall, nowMs: number): StandInAnswer['shares'] {
    for (const [node, { heardAtMs }] of this.#members) {
      if (nowMs > heardAtMs + SILENT_MS) this.#members.delete(node);
    }
    if (this.#members.size === 0) {
      this.#divided.clear();
      this.#dueAtMs = nowMs + GATHER_MS;
    }
    const byTenant = new Map(demands.map((demand) => [demand.tenant, demand]));
    this.#members.set(id, { isProxy, demands: byTenant, heardAtMs: nowMs });
    if (nowMs >= this.#dueAtMs) this.#divideAll(nowMs);
    // A member that has just appeared keeps the share that it has until the next division.
    return [...this.#divided].flatMap(([tenant, { shares }]) => {
      const connections = shares.get(id);
      return connections === undefined ? [] : [{ tenant, connections }];
    });
  }

  #divideAll(nowMs: number): void {
    this.#dueAtMs = nowMs + DIVIDE_MS;
    const tenants = new Set([...this.#members.values()].flatMap((it) => [...it.demands.keys()]));
    const divided = new Map<string, Divided>();
    for (const tenant of tenants) {
      const quota = this.#quotaOf(tenant);
      if (quota !== undefined) divided.set(tenant, this.#divide(tenant, quota, nowMs));
    }
    this.#divided = divided;
  }

  #divide(tenant: string, quota: number, nowMs: number): Divided {
    const asked = Array.from(this.#members, ([node, { isProxy, demands }]) => {
      const { held = 0, wanted = 0 } = demands.get(tenant) ?? {};
      return { node, isProxy, held, demand: held + wanted, weight: 1 };
    });
    // A cluster client connects to every node, and a client of a proxy to that alone.
    const most = Math.max(0, ...asked.map(({ isProxy, demand }) => (isProxy ? 0 : demand)));
    const demands = asked.map((each) => (each.isProxy ? each : { ...each, demand: most }));
    const division = this.#divided.get(tenant)?.division ?? new QuotaDivision(HANDOVER_MS, 1);
    const known = (node: NodeId) => this.#members.get(node)?.demands.get(tenant)?.share;
    return { division, shares: division.divide(quota, demands, nowMs, { known }) };
  }
}
