/**
 * Decides which nodes need the list of tenants with objectives. Pure.
 *
 * A node whose report covers exactly those tenants has it. The others are sent it again with
 * exponential backoff: a node of an earlier release never reports, and logs a line for each push.
 */
import type { NodeId } from '../../model/index.ts';

const AGAIN_US = 2_000_000;
const AGAIN_US_MAX = 300_000_000;
/** Nodes report every second. */
const SILENT_US = 5_000_000;

interface Sent {
  reportedUs: number;
  againUs: number;
  heardUs: number;
  /** Its last report covered exactly the wanted tenants. */
  isRight: boolean;
}

export class ObjectiveSync {
  readonly #nodes = new Map<NodeId, Sent>();
  #wanted = '';

  heard(id: NodeId, isRight: boolean, nowUs: number): void {
    const node = this.#reported(id);
    node.heardUs = nowUs;
    node.isRight = isRight;
    node.againUs = AGAIN_US;
  }

  /** Whether reports arrive, and no live node has stopped sending them. */
  areCurrent(nowUs: number): boolean {
    const heard = [...this.#nodes.values()].filter(({ heardUs }) => heardUs > -Infinity);
    return heard.length > 0 && heard.every(({ heardUs }) => nowUs - heardUs < SILENT_US);
  }

  /** @param wanted a canonical text for the wanted tenants; empty if there are none */
  due(alive: ReadonlySet<NodeId>, wanted: string, nowUs: number): NodeId[] {
    for (const id of this.#nodes.keys()) if (!alive.has(id)) this.#nodes.delete(id);
    if (wanted !== this.#wanted) {
      this.#wanted = wanted;
      for (const node of this.#nodes.values())
        Object.assign(node, { ...UNREPORTED, heardUs: node.heardUs });
    }
    return [...alive].filter((id) => {
      const node = this.#reported(id);
      const isReporting = nowUs - node.heardUs < SILENT_US;
      const isWell = isReporting ? node.isRight : wanted === '';
      if (isWell || nowUs - node.reportedUs < node.againUs) return false;
      node.againUs = Math.min(AGAIN_US_MAX, 2 * node.againUs);
      node.reportedUs = nowUs;
      return true;
    });
  }

  #reported(id: NodeId): Sent {
    const node = this.#nodes.get(id) ?? { ...UNREPORTED };
    this.#nodes.set(id, node);
    return node;
  }
}

const UNREPORTED: Sent = Object.freeze({
  reportedUs: -Infinity,
  againUs: AGAIN_US,
  heardUs: -Infinity,
  isRight: false,
});
