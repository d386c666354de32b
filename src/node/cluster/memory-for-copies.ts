/** Preallocates memory for incoming full syncs until the node has its first shard. */
import { roleOf, type NodeId, type ShardMap } from '../../model/index.ts';
import type { Engine } from '../../engine/index.ts';

/** The fraction of its memory that a node without shards preallocates. */
const READY_SHARE = 0.25;

export class MemoryForCopies {
  readonly #engine: Engine;
  /** Whether the node has ever had a copy of a shard. */
  #hasHeld = false;

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  mapChanged({ shards }: ShardMap, self: NodeId): void {
    this.#hasHeld ||= shards.some((shard) => roleOf(shard, self) !== undefined);
    const { memoryBytes, readyMemory } = this.#engine;
    readyMemory.aheadBytes = this.#hasHeld ? 0 : memoryBytes * READY_SHARE;
  }
}
