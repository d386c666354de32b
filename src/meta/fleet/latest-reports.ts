/** Each node's latest periodic report, until it expires. In memory, for one leadership term. */
import type { NodeId } from '../../model/index.ts';

export class LatestReports<Report> {
  readonly #keptUs: number;
  readonly #byNode = new Map<NodeId, { readonly told: Report; readonly atUs: number }>();

  /** @param keptMs how long a report stays valid */
  constructor(keptMs: number) {
    this.#keptUs = keptMs * 1000;
  }

  take(node: NodeId, reported: Report, nowUs: number): void {
    this.#byNode.set(node, { told: reported, atUs: nowUs });
  }

  of(node: NodeId, nowUs: number): Report | undefined {
    const last = this.#byNode.get(node);
    return last === undefined || nowUs - last.atUs > this.#keptUs ? undefined : last.told;
  }

  forget(node: NodeId): void {
    this.#byNode.delete(node);
  }
}
