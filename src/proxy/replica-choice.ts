/**
 * Chooses the replica that serves a shard's reads: one in the proxy's zone if possible. The replica
 * itself checks its lag, and returns a read that it may not serve. It is then left out for a while.
 */
import type { MapNode, Shard } from '../model/index.ts';
import type { NodeParts } from '../node/index.ts';

const LEFT_OUT_US = 2_000_000;

export class ReplicaChoice {
  readonly #node: NodeParts;
  /** By boot id, and by boot id and shard: until when it is left out. */
  readonly #leftOut = new Map<string, number>();

  constructor(node: NodeParts) {
    this.#node = node;
  }

  /** Undefined: the primary has to serve it. */
  of({ id, replicas }: Shard): MapNode | undefined {
    const { cluster, nodeId } = this.#node;
    const usable = replicas
      .flatMap((replica) => cluster?.routing.nodes.get(replica) ?? [])
      .filter(({ state }) => state !== 'down')
      .filter(({ bootId }) => !this.#leftOut.has(bootId) && !this.#leftOut.has(`${bootId} ${id}`));
    const near = usable.filter(({ zone }) => zone === cluster?.options.zone);
    const best = near.length > 0 ? near : usable;
    // Proxies differ in their choice.
    return best.at((id + parseInt(nodeId.slice(0, 4), 16)) % best.length);
  }

  /** @param shard default: all */
  leaveOut(bootId: string, shard?: number): void {
    const untilUs = this.#node.runtime.clock.monotonicUs() + LEFT_OUT_US;
    this.#leftOut.set(shard === undefined ? bootId : `${bootId} ${shard}`, untilUs);
  }

  /** Returns whether any choice may have changed. */
  tick(nowUs: number): boolean {
    const { size } = this.#leftOut;
    for (const [key, untilUs] of this.#leftOut) if (nowUs >= untilUs) this.#leftOut.delete(key);
    return this.#leftOut.size < size;
  }
}
