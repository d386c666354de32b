/** Callbacks that wait until this follower has a shard's stream up to a position. */
import type { ShardId } from '../../model/index.ts';
import type { HeldShard } from './held-shard.ts';
import type { StreamPosition } from './stream-history.ts';

type Done = (position: StreamPosition) => void;

export class Arrivals {
  readonly #held: ReadonlyMap<ShardId, HeldShard>;
  readonly #isDeferring: (shard: ShardId) => boolean;
  readonly #expected = new Map<ShardId, { readonly at: StreamPosition; readonly done: Done }>();

  /** @param isDeferring whether suspended work keeps some of the shard's effects from being applied */
  constructor(held: ReadonlyMap<ShardId, HeldShard>, isDeferring: (shard: ShardId) => boolean) {
    this.#held = held;
    this.#isDeferring = isDeferring;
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
      if (held === undefined || held.isLacking || this.#isDeferring(shard)) continue;
      const { position } = held;
      if (position.epoch !== at.epoch || position.offset < at.offset) continue;
      this.#expected.delete(shard);
      done(position);
    }
  }
}
