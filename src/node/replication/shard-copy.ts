/** The state of a shard's data on this node. `HeldShard` has its position. */
import type { StreamPosition } from './stream-history.ts';

export type ShardCopy =
  /** A full sync is in progress, with no earlier data. */
  | { readonly kind: 'copying'; readonly isLacking: boolean }
  /** A full sync is replacing earlier data, which is valid up to `kept`. */
  | {
      readonly kind: 'renewing';
      readonly kept: StreamPosition;
      readonly isLacking: boolean;
      /** False while the earlier data is complete and untouched. */
      readonly isPartial: boolean;
    }
  /** The records equal the stream applied to an empty shard. */
  | { readonly kind: 'whole'; readonly isClearing: boolean }
  /** Synced, but some effect at or after offset `from` did not fit in memory. */
  | { readonly kind: 'lacking'; readonly isClearing: boolean; readonly from: number }
  /** This node writes the stream. While it is frozen, the position is fixed. */
  | { readonly kind: 'leading'; readonly isClearing: boolean; readonly isFrozen: boolean };

export const EMPTY: ShardCopy = Object.freeze({ kind: 'copying', isLacking: false });

/** The state after a full sync has completed. */
export function completed(copy: ShardCopy): ShardCopy {
  if (copy.kind !== 'copying' && copy.kind !== 'renewing') return copy;
  return copy.isLacking
    ? { kind: 'lacking', isClearing: false, from: 0 }
    : { kind: 'whole', isClearing: false };
}

/** The state after the effect at `offset` did not fit in memory. */
export function lackingFrom(copy: ShardCopy, offset: number): ShardCopy {
  switch (copy.kind) {
    case 'copying':
      return { kind: 'copying', isLacking: true };
    case 'renewing':
      // The key's old version is gone too.
      return { ...copy, kept: { epoch: copy.kept.epoch, offset: 0 }, isLacking: true };
    case 'whole':
      return { kind: 'lacking', isClearing: copy.isClearing, from: offset };
    case 'lacking':
      return offset < copy.from ? { ...copy, from: offset } : copy;
    case 'leading':
      return copy;
  }
}

/** The state after the removal of stale records has begun or ended. */
export function clearing(copy: ShardCopy, isClearing: boolean): ShardCopy {
  return copy.kind === 'copying' || copy.kind === 'renewing' ? copy : { ...copy, isClearing };
}

/** The state after a primary has become a follower. */
export function following(copy: ShardCopy): ShardCopy {
  return copy.kind === 'leading' ? { kind: 'whole', isClearing: copy.isClearing } : copy;
}
