/**
 * Finds the nodes that do not answer requests of one kind. Such links exist only while they are
 * used, so one is forgotten once nothing has been sent on it for a while. Pure.
 */
import { FAULTS_REPORTED_MAX, type NodeId } from '../../../model/index.ts';

/** Longer than a connection waits for its first reply, so that a broken link does not flap. */
const UNUSED_US = 6_000_000;

export interface Unanswered {
  readonly sinceUs: number;
  usedUs: number;
  readonly tenants: Set<string>;
}

export class UnansweredLinks {
  readonly #byNode = new Map<NodeId, Unanswered>();

  /** A request of the tenant was sent to the node. */
  awaits(node: NodeId, tenant: string | undefined, nowUs: number): void {
    let link = this.#byNode.get(node);
    if (link === undefined) {
      link = { sinceUs: nowUs, usedUs: nowUs, tenants: new Set() };
      this.#byNode.set(node, link);
    }
    link.usedUs = nowUs;
    if (tenant !== undefined && link.tenants.size < FAULTS_REPORTED_MAX) link.tenants.add(tenant);
  }

  /** The node has answered, or its process has ended. */
  clear(node: NodeId): void {
    this.#byNode.delete(node);
  }

  current(nowUs: number): ReadonlyMap<NodeId, Unanswered> {
    for (const [node, { usedUs }] of this.#byNode) {
      if (nowUs - usedUs > UNUSED_US) this.#byNode.delete(node);
    }
    return this.#byNode;
  }
}
