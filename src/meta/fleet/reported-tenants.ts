/**
 * Completes the tenant usage in heartbeats. A heartbeat lists the active tenants and a rotating
 * subset of the idle ones, so the omitted tenants are filled in from earlier heartbeats.
 */
import {
  IDLE_TENANTS_REPORTED,
  type HeartbeatCall,
  type NodeId,
  type TenantUsage,
} from '../../model/index.ts';

interface Report {
  readonly bootId: string;
  heartbeats: number;
  readonly byTenant: Map<string, { readonly usage: TenantUsage; readonly heartbeat: number }>;
}

export class ReportedTenants {
  readonly #byNode = new Map<NodeId, Report>();

  /** @param tenants the number of tenants in the cluster */
  complete(heartbeat: HeartbeatCall, tenants: number): HeartbeatCall {
    const { id, bootId } = heartbeat;
    if (tenants <= IDLE_TENANTS_REPORTED) {
      this.#byNode.delete(id);
      return heartbeat;
    }
    let reported = this.#byNode.get(id);
    if (reported?.bootId !== bootId) {
      reported = { bootId, heartbeats: 0, byTenant: new Map() };
      this.#byNode.set(id, reported);
    }
    reported.heartbeats++;
    for (const usage of heartbeat.tenants) {
      reported.byTenant.set(usage.tenant, { usage, heartbeat: reported.heartbeats });
    }
    // A tenant that was absent from a full rotation, plus the one in progress, holds nothing.
    const turn = Math.ceil(tenants / IDLE_TENANTS_REPORTED) + 1;
    for (const [tenant, last] of reported.byTenant) {
      if (last.heartbeat < reported.heartbeats - 2 * turn) reported.byTenant.delete(tenant);
    }
    return { ...heartbeat, tenants: Array.from(reported.byTenant.values(), ({ usage }) => usage) };
  }

  forget(node: NodeId): void {
    this.#byNode.delete(node);
  }
}
