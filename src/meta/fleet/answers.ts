/**
 * The nodes' answers to recent seals and freezes.
 *
 * An id is the revision of the decision that caused the request. Shards that were decided together
 * share an id but are answered separately, so a node's answers are merged, keeping the newest per
 * shard.
 */
import type { NodeId, ReportCall } from '../../model/index.ts';

const IDS_MAX = 1024;
const NONE: ReadonlyMap<NodeId, ReportCall> = new Map();

export class Answers {
  readonly #byId = new Map<number, Map<NodeId, ReportCall>>();

  add(report: ReportCall): void {
    let reports = this.#byId.get(report.id);
    if (reports === undefined) {
      reports = new Map();
      this.#byId.set(report.id, reports);
      if (this.#byId.size > IDS_MAX) this.#dropOldest();
    }
    const before = reports.get(report.nodeId)?.positions ?? [];
    const reported = new Set(report.positions.map(({ shard }) => shard));
    const positions = [...before.filter(({ shard }) => !reported.has(shard)), ...report.positions];
    reports.set(report.nodeId, { ...report, positions });
  }

  to(id: number): ReadonlyMap<NodeId, ReportCall> {
    return this.#byId.get(id) ?? NONE;
  }

  /** Discards a node's answers when it registers again, because they may be outdated. */
  forget(node: NodeId): void {
    for (const reports of this.#byId.values()) reports.delete(node);
  }

  #dropOldest(): void {
    for (const id of this.#byId.keys()) {
      this.#byId.delete(id);
      return;
    }
  }
}
