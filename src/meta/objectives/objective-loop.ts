/**
 * Tracks the error budgets of all tenants with objectives, and alerts when one burns too fast.
 *
 * It asks nodes to count, estimates the cost of outages, stores the totals every minute, and
 * records the start and end of each alert in the audit log. The nodes' counters are cumulative, so
 * a new leader recovers what its predecessor had not stored.
 */
import {
  METADATA_KEYS,
  type NodeId,
  type ObjectiveKind,
  type ServiceLevelsCall,
} from '../../model/index.ts';
import type { ClusterState, Fleet } from '../fleet/index.ts';
import {
  Change,
  type NewEvent,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
  type NodePush,
} from '../change/index.ts';
import { alertEvent, type AlertSink } from './alert.ts';
import { ObjectiveSync } from './objective-sync.ts';
import { Outages } from './outages.ts';
import { TenantBudgets, type ObjectiveStatus } from './tenant-budgets.ts';

const TICK_US = 250_000;
/** Limits the time counted per tick: unobserved time is neither good nor bad. */
const PASSED_MS_MAX = 5000;
const WRITE_US = 60_000_000;
const ALERT_US_MIN = 60_000_000;
/** Characters per commit; further records go into the next one. */
const WRITTEN_LENGTH_MAX = 512 * 1024;

/** A record that is to be written. */
interface Entry {
  readonly tenant: string;
  readonly budgets: TenantBudgets;
  readonly alerting: ReadonlySet<ObjectiveKind>;
  readonly events: readonly NewEvent[];
}

export class ObjectiveLoop implements ControllerLoop {
  readonly name = 'objectives';
  readonly #byTenant = new Map<string, TenantBudgets>();
  readonly #sync = new ObjectiveSync();
  readonly #alerts: Pick<AlertSink, 'send'> | undefined;
  /** By tenant: the active alerts that were sent, or that this leader inherited. */
  readonly #reported = new Map<string, ReadonlySet<ObjectiveKind>>();
  #outages: Outages | undefined;
  #tickedUs: number | undefined;
  #wroteUs = -Infinity;
  /** When each tenant's last alert started. */
  readonly #begunUs = new Map<string, number>();

  /** @param alerts gets each alert after it is committed */
  constructor(alerts?: Pick<AlertSink, 'send'>) {
    this.#alerts = alerts;
  }

  /** Adds a node's report. */
  take({ id, bootId, levels }: ServiceLevelsCall, nowUs: number): void {
    const isKnown = this.#outages?.isRecent(nowUs) === true;
    let taken = 0;
    for (const { tenant, since, counts } of levels) {
      const tenantBudgets = this.#byTenant.get(tenant);
      if (tenantBudgets?.createdAtMs !== since) continue;
      tenantBudgets.take(id, { bootId, counts }, isKnown);
      taken++;
    }
    const isRight = taken === levels.length && taken === this.#byTenant.size;
    this.#sync.heard(id, isRight, nowUs);
  }

  /** Undefined if this leader does not track the tenant yet. */
  statusesOf(state: ClusterState, tenant: string): Map<ObjectiveKind, ObjectiveStatus> | undefined {
    // The loop is not stepped during a restore, and a stored budget must not look unspent.
    if (!this.#byTenant.has(tenant)) this.#follow(state);
    return this.#byTenant.get(tenant)?.statuses(alertingOf(state, tenant));
  }

  step(fleet: Fleet, time: LoopTime): LoopStep {
    const { nowUs, wallMs } = time;
    const { state } = fleet;
    const passedUs = this.#tickedUs === undefined ? 0 : nowUs - this.#tickedUs;
    if (this.#tickedUs !== undefined && passedUs < TICK_US) {
      return state.objectives.size === 0 ? NO_STEP : { wakeAtUs: this.#tickedUs + TICK_US };
    }
    this.#tickedUs = nowUs;
    const passedMs = Math.min(PASSED_MS_MAX, Math.round(passedUs / 1000));
    this.#follow(state);
    this.#notify(state, wallMs);
    const alive = new Set(fleet.leaseholders.map(({ record }) => record.id));
    const pushes = this.#ask(alive, nowUs);
    if (this.#byTenant.size === 0) {
      this.#outages = undefined;
      return { pushes };
    }
    this.#outages ??= new Outages(nowUs);
    const lostMs = this.#outages.tick(state.map, fleet, nowUs);
    for (const tenantBudgets of this.#byTenant.values()) {
      tenantBudgets.pass(passedMs);
      tenantBudgets.lose(lostMs);
    }
    const commit = this.#changedAlerts(state, time) ?? this.#sums(state, time);
    return { pushes, commit, wakeAtUs: nowUs + TICK_US };
  }

  #follow({ objectives, budgets }: ClusterState): void {
    for (const [tenant, { createdAtMs }] of this.#byTenant) {
      if (objectives.get(tenant)?.createdAtMs === createdAtMs) continue;
      for (const map of [this.#byTenant, this.#reported, this.#begunUs]) map.delete(tenant);
    }
    for (const [tenant, record] of objectives) {
      const tenantBudgets =
        this.#byTenant.get(tenant) ?? new TenantBudgets(record, budgets.get(tenant));
      this.#byTenant.set(tenant, tenantBudgets);
      tenantBudgets.promise(record.objectives);
    }
  }

  #notify(state: ClusterState, atMs: number): void {
    const clusterId = state.settings?.id ?? '';
    for (const [tenant, tenantBudgets] of this.#byTenant) {
      const alerting = alertingOf(state, tenant);
      const reported = this.#reported.get(tenant) ?? alerting;
      this.#reported.set(tenant, alerting);
      const changes = tenantBudgets.objectives.filter(
        ({ kind }) => alerting.has(kind) !== reported.has(kind),
      );
      if (changes.length === 0) continue;
      const statuses = tenantBudgets.statuses(alerting);
      for (const objective of changes) {
        const status = statuses.get(objective.kind);
        if (status === undefined) continue;
        this.#alerts?.send({ clusterId, tenant, atMs, ...objective, ...status });
      }
    }
  }

  #ask(alive: ReadonlySet<NodeId>, nowUs: number): NodePush[] {
    const tenants = [...this.#byTenant].map(([tenant, { createdAtMs }]) => {
      return { tenant, since: createdAtMs };
    });
    const wanted = tenants.map(({ tenant, since }) => `${tenant}/${since}`).join(' ');
    return this.#sync.due(alive, wanted, nowUs).map((node): NodePush => {
      return { node, topic: 'objectives', body: { tenants } };
    });
  }

  /** Stores the alerts that start or end, in one commit with their events. */
  #changedAlerts(state: ClusterState, { nowUs, wallMs }: LoopTime): Change | undefined {
    // Without reports the burn rate falls, but that is no evidence of recovery.
    const isUnknown = !this.#sync.areCurrent(nowUs);
    const entries = [...this.#byTenant].flatMap(([tenant, tenantBudgets]): Entry[] => {
      const before = alertingOf(state, tenant);
      // An alert stays on for a minimum time, to avoid flapping.
      const isFresh = nowUs - (this.#begunUs.get(tenant) ?? -Infinity) < ALERT_US_MIN;
      const alerting = new Set([
        ...tenantBudgets.burning(),
        ...(isFresh || isUnknown ? before : []),
      ]);
      const changes = tenantBudgets.objectives.filter(
        ({ kind }) => before.has(kind) !== alerting.has(kind),
      );
      if (changes.length === 0) return [];
      if (changes.some(({ kind }) => alerting.has(kind))) this.#begunUs.set(tenant, nowUs);
      const statuses = tenantBudgets.statuses(alerting);
      const events = changes.flatMap((objective) => {
        const status = statuses.get(objective.kind);
        return status === undefined ? [] : [alertEvent(tenant, objective, status)];
      });
      return [{ tenant, budgets: tenantBudgets, alerting, events }];
    });
    return this.#changeOf(state, wallMs, entries);
  }

  #sums(state: ClusterState, { nowUs, wallMs }: LoopTime): Change | undefined {
    if (nowUs - this.#wroteUs < WRITE_US) return undefined;
    const entries = [...this.#byTenant].flatMap(([tenant, tenantBudgets]): Entry[] => {
      if (!tenantBudgets.isNewerThan(state.budgets.get(tenant))) return [];
      return [{ tenant, budgets: tenantBudgets, alerting: alertingOf(state, tenant), events: [] }];
    });
    if (entries.length > 0) this.#wroteUs = nowUs;
    // Least recently stored first.
    const revisionOf = ({ tenant }: Entry) => state.revisionOf(METADATA_KEYS.budget(tenant));
    return this.#changeOf(
      state,
      wallMs,
      entries.toSorted((one, other) => revisionOf(one) - revisionOf(other)),
    );
  }

  #changeOf(state: ClusterState, wallMs: number, entries: readonly Entry[]): Change | undefined {
    const change = new Change(state, wallMs);
    for (const { tenant, budgets: tenantBudgets, alerting, events } of entries) {
      if (change.length > WRITTEN_LENGTH_MAX) break;
      tenantBudgets.forgetOthers(state.nodes);
      const key = METADATA_KEYS.budget(tenant);
      // Do not recreate a budget that was deleted together with its objectives.
      change.dependsOn(key, METADATA_KEYS.objectivesOf(tenant));
      change.put(key, tenantBudgets.record(tenant, alerting));
      for (const event of events) change.event(event);
    }
    return change.isEmpty ? undefined : change;
  }
}

function alertingOf({ budgets, objectives }: ClusterState, tenant: string): Set<ObjectiveKind> {
  const record = budgets.get(tenant);
  if (record?.createdAtMs !== objectives.get(tenant)?.createdAtMs) return new Set();
  return new Set(record?.budgets.flatMap(({ kind, isAlerting }) => (isAlerting ? [kind] : [])));
}
