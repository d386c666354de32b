/**
 * Records a recurring condition that nodes report: one record per store key, and an event when the
 * condition starts and hourly while it continues.
 */
import type { NodeId } from '../../model/index.ts';
import { Change, type LoopStep, type LoopTime, type NewEvent, NO_STEP } from '../change/index.ts';
import type { ClusterState, Fleet } from '../fleet/index.ts';

/** Batching interval. Nodes report every few seconds, unsynchronized. */
const GATHERED_US = 5_000_000;
const EVENT_EVERY_MS = 3_600_000;
/** A record is updated early once its count is too low by this share. */
const BEHIND_MAX = 0.1;
/** Records per commit; the rest go into later commits. */
const RECORDS_MAX = 100;
/** Events per commit. Further conditions get only a record. */
const EVENTS_MAX = 8;
const NODES_NAMED = 5;

interface Tally {
  readonly count: number;
  readonly sinceMs: number;
  readonly lastMs: number;
  readonly toldMs: number;
  readonly nodes: string[];
}

export interface Condition<Report, Stored extends Tally> {
  /** How often the record of an ongoing condition is updated, if its count grows slowly. */
  readonly updatedMs: number;
  recordsIn(state: ClusterState): ReadonlyMap<string, Stored>;
  /** Other reports are discarded. */
  isRelevant(report: Report, fleet: Fleet): boolean;
  /** Whether the report adds to the record, instead of starting a new one. */
  continues(record: Stored, wallMs: number, report: Report): boolean;
  isExpired(record: Stored, wallMs: number, state: ClusterState): boolean;
  recordOf(report: Report, tally: Tally): Stored;
  eventOf(record: Stored): NewEvent;
}

interface Pending<Report> {
  readonly report: Report;
  readonly count: number;
  readonly nodes: ReadonlySet<NodeId>;
}

export class ConditionLoop<Report, Stored extends Tally> {
  readonly #condition: Condition<Report, Stored>;
  /** Reports that are not stored yet, by store key. */
  protected readonly pending = new Map<string, Pending<Report>>();
  #tickUs = -Infinity;

  constructor(condition: Condition<Report, Stored>) {
    this.#condition = condition;
  }

  protected add(key: string, report: Report, added: number, node: NodeId): void {
    this.pending.set(
      key,
      joined(this.pending.get(key), { report, count: added, nodes: new Set([node]) }),
    );
  }

  step(fleet: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    if (nowUs < this.#tickUs + GATHERED_US) return NO_STEP;
    this.#tickUs = nowUs;
    const condition = this.#condition;
    const records = condition.recordsIn(fleet.state);
    const change = new Change(fleet.state, wallMs);
    const written = new Map<string, Pending<Report>>();
    for (const [key, pending] of this.pending) {
      const { report, count, nodes } = pending;
      if (written.size === RECORDS_MAX) break;
      if (!condition.isRelevant(report, fleet)) {
        this.pending.delete(key);
        continue;
      }
      const before = records.get(key);
      const goesOn = before !== undefined && condition.continues(before, wallMs, report);
      const isRecent = goesOn && wallMs - before.lastMs < condition.updatedMs;
      if (isRecent && count < BEHIND_MAX * before.count) continue;
      const isEvent = !goesOn || wallMs - before.toldMs >= EVENT_EVERY_MS;
      const latest = Array.from(nodes, (node) => fleet.nameOf(node)).toSorted();
      const names = new Set([...latest, ...(goesOn ? before.nodes : [])]);
      const record = condition.recordOf(report, {
        count: count + (goesOn ? before.count : 0),
        sinceMs: goesOn ? before.sinceMs : wallMs,
        lastMs: wallMs,
        toldMs: isEvent ? wallMs : before.toldMs,
        nodes: [...names].slice(0, NODES_NAMED).toSorted(),
      });
      written.set(key, pending);
      change.dependsOn(key);
      change.put(key, record);
      this.pending.delete(key);
      if (isEvent && change.events.length < EVENTS_MAX) change.event(condition.eventOf(record));
    }
    for (const [key, record] of records) {
      if (written.has(key) || !condition.isExpired(record, wallMs, fleet.state)) continue;
      change.dependsOn(key);
      change.delete(key);
    }
    const undo = (): void => {
      this.#tickUs = -Infinity;
      for (const [key, pending] of written) {
        // A commit whose outcome was unknown may have stored it.
        if (condition.recordsIn(fleet.state).get(key)?.lastMs === wallMs) continue;
        const later = this.pending.get(key);
        this.pending.set(key, later === undefined ? pending : joined(pending, later));
      }
    };
    return change.isEmpty ? NO_STEP : { commit: change, undo };
  }
}

function joined<Report>(
  earlier: Pending<Report> | undefined,
  later: Pending<Report>,
): Pending<Report> {
  if (earlier === undefined) return later;
  const nodes = new Set([...earlier.nodes, ...later.nodes]);
  return { report: later.report, count: earlier.count + later.count, nodes };
}
