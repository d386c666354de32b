/**
 * One uninterrupted period in which this node is a shard's primary. A client's write belongs to a term,
 * because an offset means nothing in a later one: a failover may have dropped the write.
 */
import type { NodeId } from '../../model/index.ts';
import type { HeldShard } from './held-shard.ts';

export class PrimaryTerm {
  /** The terms that continue it after a split. A write from before may belong to any of them. */
  parts: readonly PrimaryTerm[] = [];
  readonly held: HeldShard;
  /** Set at its end: the offset that each replica had acknowledged. */
  #ackedOffsets: readonly number[] | undefined;

  constructor(held: HeldShard) {
    this.held = held;
  }

  /** @param successor takes over with every write. It counts as a replica, if the shard has any. */
  end(successor: NodeId | undefined): void {
    const { replicas, followers } = this.held;
    const others = replicas.flatMap((node) => {
      const follower = node === successor ? undefined : followers.get(node);
      return follower?.isCaughtUp === true ? follower.ackedOffset : [];
    });
    const isKept = successor !== undefined && replicas.length > 0;
    this.#ackedOffsets = isKept ? [Infinity, ...others] : others;
  }

  /** How many replicas have the stream up to `offset`, or had it at the end. */
  replicasAt(offset: number): number {
    if (this.parts.length > 0) return Math.min(...this.parts.map((it) => it.replicasAt(offset)));
    if (this.#ackedOffsets === undefined) return this.held.replicasAt(offset);
    return this.#ackedOffsets.filter((acked) => acked >= offset).length;
  }

  isAckedBy(count: number, offset: number): boolean {
    return count === 0 || this.replicasAt(offset) >= count;
  }

  /** Itself, or after a split those of its parts, as far as they have not ended. */
  get current(): PrimaryTerm[] {
    if (this.parts.length > 0) return this.parts.flatMap((it) => it.current);
    return this.#ackedOffsets === undefined ? [this] : [];
  }

  /** Whether it, or one of its parts, has ended before `count` replicas had the offset. */
  hasFailed(count: number, offset: number): boolean {
    if (this.parts.length > 0) return this.parts.some((it) => it.hasFailed(count, offset));
    return this.#ackedOffsets !== undefined && !this.isAckedBy(count, offset);
  }
}
