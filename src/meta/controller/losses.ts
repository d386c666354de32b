/**
 * Records unexpected data loss on nodes: one record per kind and tenant, and an event when the loss
 * starts and hourly while it continues. So a cache that is always full produces few events.
 */
import {
  LOSS_OVER_MS,
  METADATA_KEYS,
  type LossesCall,
  type LossKind,
  type LossRecord,
  type NodeId,
  describeLoss,
} from '../../model/index.ts';
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
} from '../change/index.ts';
import type { Fleet } from '../fleet/index.ts';

/** Batching interval. Nodes report every few seconds, unsynchronized. */
const GATHERED_US = 5_000_000;
/** How often the record of an ongoing loss is updated. */
const UPDATED_MS = 60_000;
const EVENT_EVERY_MS = 3_600_000;
const KEPT_MS = 24 * 3_600_000;
/** Records per commit; the rest go into later commits. */
const RECORDS_MAX = 100;
/** Events per commit. Further losses get only a record. */
const EVENTS_MAX = 8;
const NODES_NAMED = 5;
/** Evictions are unexpected while a tenant uses less than this fraction of its quota. */
const NEARLY = 0.9;

interface Lost {
  readonly tenant: string;
  readonly kind: LossKind;
  count: number;
  readonly nodes: Set<NodeId>;
}

export class LossLoop implements ControllerLoop {
  readonly name = 'losses';
  /** Losses that were reported but not yet stored, by store key. */
  readonly #lost = new Map<string, Lost>();
  #tickUs = -Infinity;

  take({ id, losses }: LossesCall): void {
    for (const { tenant, crowdedOut, overShare, messages } of losses) {
      this.#add(id, tenant, 'memory', crowdedOut);
      this.#add(id, tenant, 'share', overShare);
      this.#add(id, tenant, 'messages', messages);
    }
  }

  #add(node: NodeId, tenant: string, kind: LossKind, count: number): void {
    if (count === 0) return;
    const key = METADATA_KEYS.loss(tenant, kind);
    const lost = this.#lost.get(key) ?? { tenant, kind, count: 0, nodes: new Set() };
    lost.count += count;
    lost.nodes.add(node);
    this.#lost.set(key, lost);
  }

  step(fleet: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    if (nowUs < this.#tickUs + GATHERED_US) return NO_STEP;
    this.#tickUs = nowUs;
    const { state } = fleet;
    const change = new Change(state, wallMs);
    const written = new Set<string>();
    for (const [key, lost] of this.#lost) {
      if (written.size === RECORDS_MAX) break;
      const before = state.losses.get(key);
      if (
        !state.tenants.has(lost.tenant) ||
        (lost.kind === 'share' && isFull(fleet, lost.tenant))
      ) {
        this.#lost.delete(key);
        continue;
      }
      const goesOn = before !== undefined && wallMs - before.lastMs < LOSS_OVER_MS;
      if (goesOn && wallMs - before.lastMs < UPDATED_MS) continue;
      const isEvent = !goesOn || wallMs - before.toldMs >= EVENT_EVERY_MS;
      const names = [...lost.nodes].map((node) => fleet.nameOf(node));
      const record: LossRecord = {
        tenant: lost.tenant,
        kind: lost.kind,
        lastMs: wallMs,
        count: lost.count + (goesOn ? before.count : 0),
        sinceMs: goesOn ? before.sinceMs : wallMs,
        toldMs: isEvent ? wallMs : before.toldMs,
        nodes: names.toSorted().slice(0, NODES_NAMED),
      };
      written.add(key);
      change.dependsOn(key);
      change.put(key, record);
      this.#lost.delete(key);
      if (!isEvent || change.events.length === EVENTS_MAX) continue;
      const message = describeLoss(record);
      change.event({
        operation: `loss.${lost.kind}`,
        subject: `tenant ${lost.tenant}`,
        words: message,
      });
    }
    for (const [key, { lastMs, tenant }] of state.losses) {
      const isOver = wallMs - lastMs >= KEPT_MS || !state.tenants.has(tenant);
      if (!isOver || written.has(key)) continue;
      change.dependsOn(key);
      change.delete(key);
    }
    return change.isEmpty ? NO_STEP : { commit: change };
  }
}

/** Whether the tenant is at its memory quota, so that evictions are expected. */
function isFull({ state, leaseholders }: Fleet, tenant: string): boolean {
  const limit = state.tenants.get(tenant)?.maxMemoryBytes;
  let bytes = 0;
  for (const { heartbeat } of leaseholders) {
    bytes += heartbeat?.tenants.find((one) => one.tenant === tenant)?.bytes ?? 0;
  }
  return limit === undefined || bytes >= NEARLY * limit;
}
