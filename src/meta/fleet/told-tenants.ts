/**
 * Completes the tenant usage in heartbeats. A heartbeat lists the active tenants and a rotating
 * subset of the idle ones, so the omitted tenants are filled in from earlier heartbeats.
 */
import {
  IDLE_TENANTS_TOLD,
  type HeartbeatCall,
  type NodeId,
  type TenantUsage,
} from '../../model/index.ts';

interface Told {
  readonly bootId: string;
  heartbeats: number;
  readonly byTenant: Map<string, { readonly usage: TenantUsage; readonly heartbeat: number }>;
}

export class ToldTenants {
  readonly #byNode = new Map<NodeId, Told>();

  /** @param tenants the number of tenants in the cluster */
  complete(heartbeat: HeartbeatCall, tenants: number): HeartbeatCall {
    const { id, bootId } = heartbeat;
    if (tenants <= IDLE_TENANTS_TOLD) {
      this.#byNode.delete(id);
      return heartbeat;
    }
    let told = this.#byNode.get(id);
    if (told?.bootId !== bootId) {
      told = { bootId, heartbeats: 0, byTenant: new Map() };
      this.#byNode.set(id, told);
    }
    told.heartbeats++;
    for (const usage of heartbeat.tenants) {
      told.byTenant.set(usage.tenant, { usage, heartbeat: told.heartbeats });
    }
    // A tenant that was absent from a full rotation, plus the one in progress, holds nothing.
    const turn = Math.ceil(tenants / IDLE_TENANTS_TOLD) + 1;
    for (const [tenant, last] of told.byTenant) {
      if (last.heartbeat < told.heartbeats - 2 * turn) told.byTenant.delete(tenant);
    }
    return { ...heartbeat, tenants: Array.from(told.byTenant.values(), ({ usage }) => usage) };
  }

  forget(node: NodeId): void {
    this.#byNode.delete(node);
  }
}
