/**
 * The checks of admission that depend on a client's tenant: guardrails, replicas and quotas. Each
 * returns false after it has replied with an error.
 */
import { refuse } from '../admission/refuse.ts';
import type { Way } from '../admission/ways.ts';
import type { Durability } from '../cluster/durability.ts';
import type { Routing } from '../cluster/routing.ts';
import type { Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import type { NamespaceRules } from '../admission/guardrails/namespace-rules.ts';
import type { DataPath } from '../observability/reports/data-path.ts';
import { refusesForQuota } from './quota-waits.ts';
import type { TenantState } from './tenant-state.ts';
import type { Tenants } from './tenants.ts';

export interface TenantLimitsHost {
  /** The cluster's clock at the current batch. */
  readonly nowUs: number;
  readonly tenants: Tenants;
  readonly routing: Routing;
  readonly durability: Durability;
  readonly dataPath: Pick<DataPath, 'refused'>;
}

export class TenantLimits {
  readonly #host: TenantLimitsHost;

  constructor(host: TenantLimitsHost) {
    this.#host = host;
  }

  /** The guardrails on a client's connection: `max-new-connections` and `max-pipeline`. */
  allowsTraffic(call: Call, command: Command, { arrivals, requests }: NamespaceRules): boolean {
    const { session } = call;
    if (session.origin.isShared) return true;
    // Until its first operation it may turn out to belong to another tenant, or to a proxy.
    if (arrivals !== undefined && command.isOperation && !session.hasArrived) {
      const refusal = arrivals.refusal(session, this.#host.nowUs, call.nowMs);
      session.closeAfterReply = refusal !== undefined;
      if (refusal !== undefined) return refuse(call, command, refusal);
      session.hasArrived = true;
    }
    return requests?.allowsInPipeline(call, command) !== false;
  }

  /** The guardrails on a single request. */
  allowsRequest(call: Call, command: Command, { requests }: NamespaceRules, way: Way): boolean {
    if (requests === undefined) return true;
    if (way.wasGuarded) return !way.isRechecked || requests.stillAllows(call, command);
    // A proxy has no data, and does not see the commands of a script.
    const wasSeen = call.session.origin.isPrechecked && !way.isAtomic;
    if (!wasSeen) return requests.allows(call, command);
    // A proxy resends a blocked command when the shard moves, long after checking it.
    const mayBeOld = !command.isStateless && command.spec.flags.includes('blocking');
    return (!mayBeOld || requests.stillAllows(call, command)) && requests.allowsScan(call, command);
  }

  /** Whether the shard has the replicas that the tenant requires for a write. */
  hasReplicas(call: Call, command: Command, tenant: TenantState): boolean {
    if (!command.isWrite) return true;
    if (!command.isOnAllKeys) {
      const hasSlot = command.keysOf(call).count > 0 || call.domain.slot >= 0;
      return !hasSlot || this.hasReplicasAt(call, command, tenant, call.slot);
    }
    const { map, self } = this.#host.routing;
    return map.shards.every(
      ({ primary, slotFirst }) =>
        primary !== self || this.hasReplicasAt(call, command, tenant, slotFirst),
    );
  }

  /** The same for one slot. Only the primary checks, not a proxy or a forwarding node. */
  hasReplicasAt(call: Call, command: Command, tenant: TenantState, slot: number): boolean {
    const { routing, durability } = this.#host;
    if (!command.isWrite || !routing.isPrimaryOf(slot)) return true;
    const refusal = durability.refusal(tenant.record, [slot]);
    if (refusal === undefined) return true;
    this.#host.dataPath.refused('NOREPLICAS', tenant);
    return refuse(call, command, refusal);
  }

  /** Quotas apply where the client is connected, because its bytes are counted there. */
  isWithinQuota(call: Call, command: Command, tenant: TenantState): boolean {
    if (call.session.origin.isShared) return true;
    const { nowUs, tenants } = this.#host;
    if (!tenant.isActive) tenants.wake(tenant, nowUs);
    if (!refusesForQuota(call, tenant, this.#host)) return true;
    tenant.byFamily.refused[command.family]++;
    if (tenant.isShed) this.#host.dataPath.refused('OVERLOADED', tenant);
    return false;
  }

  /** Counts an operation, once in the cluster. */
  charge(call: Call, command: Command, tenant: TenantState): void {
    if (!tenant.isActive) this.#host.tenants.wake(tenant, this.#host.nowUs);
    if (call.session.origin.isShared) {
      tenant.carried++;
      return;
    }
    tenant.operations++;
    tenant.byFamily.operations[command.family]++;
  }
}
