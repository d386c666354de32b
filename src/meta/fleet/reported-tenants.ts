/**
 * Completes the tenant usage in heartbeats. A heartbeat lists the active tenants and a rotating
 * subset of the idle ones, so the omitted tenants are filled in from earlier heartbeats.
 */
import {
  IDLE_TENANTS_REPORTED,
  type Epoch,
  type HeartbeatCall,
  type NodeId,
  type TenantUsage,
} from '../../model/index.ts';

export interface CompletedHeartbeat extends HeartbeatCall {
  /** The tenants whose usage was reported under an earlier map than `mapEpoch`. */
  readonly outdatedTenants?: ReadonlySet<string>;
}

interface Remembered {
  readonly usage: TenantUsage;
  readonly heartbeat: number;
  readonly mapEpoch: Epoch;
}

interface Report {
  readonly bootId: string;
  heartbeats: number;
  readonly byTenant: Map<string, Remembered>;
}

export class ReportedTenants {
  readonly #byNode = new Map<NodeId, Report>();

  /** @param tenants the number of tenants in the cluster */
  complete(heartbeat: HeartbeatCall, tenants: number): CompletedHeartbeat {
    const { id, bootId, mapEpoch } = heartbeat;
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
      reported.byTenant.set(usage.tenant, { usage, heartbeat: reported.heartbeats, mapEpoch });
    }
    // A tenant that was absent from a full rotation, plus the one in progress, holds nothing.
    const turn = Math.ceil(tenants / IDLE_TENANTS_REPORTED) + 1;
    const outdatedTenants = new Set<string>();
    for (const [tenant, last] of reported.byTenant) {
      if (last.heartbeat < reported.heartbeats - 2 * turn) reported.byTenant.delete(tenant);
      else if (last.mapEpoch < mapEpoch) outdatedTenants.add(tenant);
    }
    const usages = Array.from(reported.byTenant.values(), ({ usage }) => usage);
    return { ...heartbeat, tenants: usages, outdatedTenants };
  }

  forget(node: NodeId): void {
    this.#byNode.delete(node);
  }
}
