/**
 * The checks of admission that depend on a client's tenant: guardrails, replicas and quotas. Each
 * returns false after it has replied with an error.
 */
import { hasFeature, type RefusalReason } from '../../model/index.ts';
import { refuse } from '../exec/refuse.ts';
import type { Way } from '../exec/ways.ts';
import { NO_REPLICAS, type Durability } from '../replication/durability.ts';
import type { HeldShard } from '../replication/index.ts';
import type { Session } from '../connection/session.ts';
import type { Routing } from '../routing/routing.ts';
import { sendBack } from '../routing/proxied.ts';
import type { AtomicExecution } from '../exec/atomic-execution.ts';
import type { Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import type { NamespaceRules } from '../tenants/guardrails/namespace-rules.ts';
import type { CpuMeter } from '../tenants/cpu-meter.ts';
import { CPU_WAIT_MS_MAX } from '../tenants/cpu-quota.ts';
import { refuseAndPause, refusesForQuota, throttle } from './quota-waits.ts';
import { overloaded, type TenantState } from '../tenants/tenant-state.ts';
import type { Tenants } from '../tenants/tenants.ts';

/** How often a waiting request rechecks the debt, since the share may have grown. */
const CPU_RECHECK_MS = 100;

export interface TenantLimitsHost {
  /** The cluster's clock at the current batch. */
  readonly nowUs: number;
  readonly featureVersion: number;
  readonly tenants: Tenants;
  readonly routing: Routing;
  readonly durability: Durability;
  readonly dataPath: { refused(reason: RefusalReason, tenant: TenantState | undefined): void };
}

export class TenantLimits {
  readonly #host: TenantLimitsHost;
  readonly #cpu: CpuMeter;

  constructor(host: TenantLimitsHost, cpu: CpuMeter) {
    this.#host = host;
    this.#cpu = cpu;
  }

  /** The guardrails on a client's connection: `max-new-connections` and `max-pipeline`. */
  allowsTraffic(call: Call, command: Command, { arrivals, requests }: NamespaceRules): boolean {
    const { session } = call;
    if (session.origin.isShared) return true;
    // Until its first operation it may turn out to belong to another tenant, or to a proxy.
    if (arrivals !== undefined && command.isOperation && !session.login.hasArrived) {
      const refusal = arrivals.refusal(session, this.#host.nowUs, call.nowMs);
      if (refusal !== undefined) session.closeAfterReply();
      if (refusal !== undefined) return refuse(call, command, refusal);
      session.login.hasArrived = true;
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
    const mayBeOld = command.isBlocking;
    return (!mayBeOld || requests.stillAllows(call, command)) && requests.allowsScan(call, command);
  }

  /**
   * Whether the shard has the replicas that the tenant requires for a write. The answer may change between
   * slices, so a transaction or script gets only one: when it begins, or without keys at its first write.
   */
  hasReplicas(
    call: Call,
    command: Command,
    tenant: TenantState,
    way: Way,
    atomic: Pick<AtomicExecution, 'hasReplicas'>,
  ): boolean {
    if (!way.isAtomic) return !command.isWrite || this.#hasReplicasNow(call, command, tenant, way);
    if (!command.changesKeys) return true;
    if (atomic.hasReplicas === false) return this.#refuseForReplicas(call, command, tenant);
    atomic.hasReplicas ??=
      !tenant.hasDurabilityRules || this.#hasReplicasNow(call, command, tenant, way);
    return atomic.hasReplicas;
  }

  #refuseForReplicas(call: Call, command: Command, tenant: TenantState): false {
    this.#host.dataPath.refused('NOREPLICAS', tenant);
    return refuse(call, command, NO_REPLICAS);
  }

  #hasReplicasNow(call: Call, command: Command, tenant: TenantState, way: Way): boolean {
    if (!command.isOnAllKeys) {
      const hasSlot = command.keysOf(call).count > 0 || call.domain.slot >= 0;
      return !hasSlot || this.hasReplicasAt(call, command, tenant, call.slot, !way.isAtomic);
    }
    const { map, self } = this.#host.routing;
    return map.shards.every(
      ({ primary, slotFirst }) =>
        primary !== self || this.hasReplicasAt(call, command, tenant, slotFirst, !way.isAtomic),
    );
  }

  /**
   * The same for one slot. Only the primary checks, not a proxy or a forwarding node.
   *
   * @param mayReturn whether nothing of the request has run, so that a proxy can send it again
   */
  hasReplicasAt(
    call: Call,
    command: Command,
    tenant: TenantState,
    slot: number,
    mayReturn = true,
  ): boolean {
    const { routing, durability, featureVersion } = this.#host;
    if (!command.isWrite || !routing.isPrimaryOf(slot)) return true;
    if (durability.refusal(tenant.record, [slot]) === undefined) return true;
    const isHeld =
      mayReturn && call.session.origin.routesItself && hasFeature(featureVersion, 'heldWrites');
    // The proxy counts a held write, once, if it is not served in time.
    if (isHeld) return refuse(call, command, sendBack(call.session.route, routing, slot));
    return this.#refuseForReplicas(call, command, tenant);
  }

  /**
   * Call after a write command. Even if it has changed nothing, its reply waits for the replicas: a
   * `DEL` may have found no key because of a deletion that a failover would undo.
   */
  awaitEarlierWrites(call: Call, command: Command): void {
    const tenant = call.session.namespace?.tenant;
    if (tenant?.hasDurabilityRules !== true || tenant.record.ack === 'primary') return;
    for (const slot of this.#slotsUsed(call, command)) {
      const held = this.#host.durability.unackedAt(slot, tenant.record.ack);
      if (held !== undefined) call.session.noteWrite(held);
    }
  }

  /**
   * Call before a suspended request's changes enter the stream. If the tenant's writes would be refused by
   * now, its reply waits for a replica.
   */
  awaitLateReplica(session: Session, held: HeldShard): void {
    const tenant = session.namespace?.tenant;
    if (tenant?.hasDurabilityRules !== true) return;
    if (this.#host.durability.refusal(tenant.record, [held.slotFirst]) !== undefined)
      session.noteWrite(held, 'replica');
  }

  /** At least one slot of each shard that the command has used. */
  #slotsUsed(call: Call, command: Command): number[] {
    if (call.domain.slot >= 0) return [call.domain.slot];
    const { map, shardBySlot } = this.#host.routing;
    if (command.isOnAllKeys) return map.shards.map(({ slotFirst }) => slotFirst);
    const keys = command.keysOf(call);
    if (keys.count === 0) return [];
    // A proxy may have grouped the keys before their shard was split.
    const isSplit = map.shards.at(shardBySlot[call.slot])?.split !== undefined;
    if (!isSplit || !call.session.origin.routesItself) return [call.slot];
    return Array.from({ length: keys.count }, (_, key) => call.slotOf(keys.at(key)));
  }

  /** Quotas apply where the client is connected, because its bytes are counted there. */
  isWithinQuota(call: Call, command: Command, tenant: TenantState): boolean {
    if (call.session.origin.isShared) return true;
    const { nowUs, tenants } = this.#host;
    const isNeededToConnect = command.isOfConnection || command.isAdmin;
    if (!command.isWork && (isNeededToConnect || !tenant.isOverdrawn(nowUs))) return true;
    if (!tenant.isActive) tenants.wake(tenant, nowUs);
    if (!refusesForQuota(call, command, tenant, this.#host)) return true;
    if (command.isOperation) tenant.byFamily.refused[command.family]++;
    if (tenant.isShed) this.#host.dataPath.refused('OVERLOADED', tenant);
    return false;
  }

  /** Call after a request was answered that the bandwidth quota could not refuse. */
  throttle(call: Call, replyBytes: number): void {
    const { namespace, origin } = call.session;
    if (namespace?.tenant.isLimited !== true || origin.isShared) return;
    throttle(call, replyBytes, namespace.tenant, this.#host);
  }

  /**
   * Whether the tenant has repaid its CPU time: to its quota, and before a slow command also to
   * tenants of a higher priority. CPU time is limited where it is spent, so this includes requests
   * from proxies. Those cannot wait, because other clients share their connection.
   */
  hasCpu(call: Call, command: Command, tenant: TenantState): boolean {
    const { session } = call;
    const { isShared } = session.origin;
    if (!command.isWork && !command.isExec) return true;
    const cpu = this.#cpu;
    const isSlow = command.mayBeSlow || !command.isOperation;
    if (!tenant.isActive) this.#host.tenants.wake(tenant, this.#host.nowUs);
    cpu.enter(tenant);
    if (isSlow) cpu.flush();
    if (session.labels.isBackground && !this.#hasSpareCpu(call, command, tenant)) return false;
    const quotaMs = tenant.cpuQuota?.waitMs(cpu.nowUs) ?? 0;
    const waitMs = Math.max(quotaMs, isSlow ? tenant.priorityDebt.waitMs(cpu.nowUs) : 0);
    // The commands of a transaction were admitted when they were queued.
    const mayWait = waitMs <= CPU_WAIT_MS_MAX || command.isExec;
    if (waitMs === 0 || (mayWait && isShared)) {
      cpu.admitted();
      return true;
    }
    if (mayWait) {
      const timeoutMs = Math.min(waitMs, CPU_RECHECK_MS);
      session.block({ reason: 'cpu', request: call.keep(), timeoutMs });
      return false;
    }
    const isQuota = waitMs === quotaMs;
    tenant.refused++;
    if (command.isOperation) tenant.byFamily.refused[command.family]++;
    if (isQuota) tenant.countRefusal('cpu', this.#host.nowUs);
    else this.#host.dataPath.refused('OVERLOADED', tenant);
    const refusal = isQuota ? `QUOTA cpu retry-after-ms=${waitMs}` : overloaded(waitMs);
    if (isShared) call.fail(refusal);
    else refuseAndPause(call, refusal, CPU_RECHECK_MS);
    return false;
  }

  /** A background client gets only the CPU time that the tenant's other clients leave. */
  #hasSpareCpu(call: Call, command: Command, { cpuQuota }: TenantState): boolean {
    const { transaction, origin } = call.session;
    this.#cpu.inBackground();
    const waitMs = cpuQuota?.bucket.spareWaitMs(this.#cpu.nowUs) ?? 0;
    if (waitMs === 0 || command.isExec || transaction?.hasOperations === true) return true;
    const refusal = `QUOTA cpu retry-after-ms=${waitMs}`;
    if (origin.isShared) call.fail(refusal);
    else refuseAndPause(call, refusal, Math.min(waitMs, CPU_RECHECK_MS));
    return false;
  }

  /** Counts an operation, once in the cluster. */
  charge(call: Call, command: Command, tenant: TenantState): void {
    if (!tenant.isActive) this.#host.tenants.wake(tenant, this.#host.nowUs);
    const cpu = this.#cpu;
    tenant.servedAtUs = this.#host.nowUs;
    if (cpu.hasRecentSpans) cpu.served(tenant);
    if (call.session.origin.isShared) {
      cpu.enter(tenant);
      tenant.carried++;
      return;
    }
    tenant.operations++;
    tenant.byFamily.operations[command.family]++;
  }
}
