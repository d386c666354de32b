/**
 * Divides this node's copies of the shards that a map has split. No record is moved, no write is
 * blocked, and the nodes need not do it at the same time or offset.
 *
 * Each part continues the stream of the whole: it has the same history, offset and backlog. So a
 * position in the whole is the same position in each part, and failovers, resumption and receipts
 * treat the parts like any other shard. Three rules make that safe:
 *
 * 1. **The parts start a new epoch.** A follower that still has the whole cannot mistake the stream
 *    of one part for it.
 * 2. **A follower that is behind gets the older effects in each part's stream**, and applies only
 *    those in that part's slots (`HeldShard.isBehindEpoch`). So each is applied once, in order.
 * 3. **A write from before the split is acknowledged only when all parts have it**, because its
 *    offset does not tell which one it belongs to (`HeldShard.replicasAt`, `AckWaits`).
 */
import type { Shard } from '../../model/index.ts';
import type { HeldShard } from './held-shard.ts';

/** A seam for tests, which inject bugs here. */
export interface SplitRules {
  /** Whether a follower skips the effects outside the shard's slots. */
  skipsOtherSlots(held: HeldShard): boolean;
  /** The parts that must have a write from before the split. */
  awaitedParts(parts: readonly HeldShard[]): readonly HeldShard[];
}

export const SPLIT_RULES: SplitRules = Object.freeze({
  skipsOtherSlots: (held: HeldShard) => held.isBehindEpoch,
  awaitedParts: (parts: readonly HeldShard[]) => parts,
});

/** Returns the parts, in the order of `shards`. They still have the role and epoch of the whole. */
export function divide(
  whole: HeldShard,
  shards: readonly Shard[],
  rules: SplitRules,
): readonly HeldShard[] {
  const parts = shards.map((shard) => whole.partFor(shard));
  whole.parts = rules.awaitedParts(parts);
  whole.term.parts = whole.parts.map(({ term }) => term);
  return parts;
}
