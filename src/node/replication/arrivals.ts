/** Callbacks that wait until this follower has applied a shard's stream up to a position. */
import type { ShardId } from '../../model/index.ts';
import type { HeldShard } from './held-shard.ts';
import type { StreamPosition } from './stream-history.ts';

type Done = (position: StreamPosition) => void;

export class Arrivals {
  readonly #held: ReadonlyMap<ShardId, HeldShard>;
  readonly #positionOf: (held: HeldShard) => StreamPosition;
  readonly #expected = new Map<ShardId, { readonly at: StreamPosition; readonly done: Done }>();

  constructor(
    held: ReadonlyMap<ShardId, HeldShard>,
    positionOf: (held: HeldShard) => StreamPosition,
  ) {
    this.#held = held;
    this.#positionOf = positionOf;
  }

  /** Replaces the shard's earlier call. */
  whenAt(shard: ShardId, at: StreamPosition, done: Done): void {
    this.#expected.set(shard, { at, done });
    this.report();
  }

  /** Call after effects were applied. */
  report(): void {
    for (const [shard, { at, done }] of this.#expected) {
      const held = this.#held.get(shard);
      // The leader freezes the primary after a first answer, and should not during a long frame.
      if (held === undefined || held.isLacking || held.halfApplied !== undefined) continue;
      const position = this.#positionOf(held);
      if (position.epoch !== at.epoch || position.offset < at.offset) continue;
      this.#expected.delete(shard);
      done(position);
    }
  }
}
