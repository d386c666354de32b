/** Tracks replicas that have been out of memory for a while, by this leader's clock. */
import { MEMORY_RETRY_MS, type NodeId, type ShardId } from '../../../model/index.ts';
import type { Fleet } from '../../fleet/index.ts';

/** A brief shortage needs no move: the replica resyncs by itself when memory is free again. */
const SHORT_FOR_US = MEMORY_RETRY_MS * 1000;

export interface Shortage {
  readonly shard: ShardId;
  readonly node: NodeId;
}

export class Shortages {
  #sinceUs = new Map<string, { readonly shortage: Shortage; readonly sinceUs: number }>();

  tick({ state, members }: Fleet, nowUs: number): void {
    const before = this.#sinceUs;
    this.#sinceUs = new Map();
    for (const [node, { heartbeat }] of members) {
      for (const { shard, isCaughtUp, isLacking } of heartbeat?.shards ?? []) {
        // The common case.
        if (isCaughtUp && isLacking !== true) continue;
        const key = `${shard} ${node}`;
        // A shortage persists during a resync, whose outcome is not known yet.
        const isShort = isLacking === true || before.has(key);
        if (!isShort || !state.map.shards[shard].replicas.includes(node)) continue;
        const sinceUs = before.get(key)?.sinceUs ?? nowUs;
        this.#sinceUs.set(key, { shortage: { shard, node }, sinceUs });
      }
    }
  }

  /** The shortages that have lasted for `SHORT_FOR_US`. */
  lasting(nowUs: number): readonly Shortage[] {
    return [...this.#sinceUs.values()]
      .filter(({ sinceUs }) => nowUs >= sinceUs + SHORT_FOR_US)
      .map(({ shortage }) => shortage);
  }
}
