/**
 * Splitting shards. Pure.
 *
 * A split is one change of the map. The shard keeps the lower half of its slots, and a new shard
 * with the next free id gets the upper half. Both stay on the same nodes and start a new epoch. Each
 * node divides its copy when it gets that map: see `node/replication/split.ts`.
 */
import { invariant } from '../base/runtime/index.ts';
import { asEpoch, asShardId, type Epoch, type ShardId } from './ids.ts';
import { shardMapFault, type Shard, type ShardMap } from './shard-map.ts';

export type SlotRange = Pick<Shard, 'slotFirst' | 'slotLast'>;

export const slotCountOf = ({ slotFirst, slotLast }: SlotRange): number => slotLast - slotFirst + 1;

export const containsSlots = (outer: SlotRange, inner: SlotRange): boolean =>
  outer.slotFirst <= inner.slotFirst && inner.slotLast <= outer.slotLast;

/** The lower and the upper half of a range of at least two slots. */
export function halvesOf(range: SlotRange): readonly [SlotRange, SlotRange] {
  const { slotFirst, slotLast } = range;
  invariant(slotLast > slotFirst, 'a single slot is split');
  const middle = slotFirst + Math.ceil(slotCountOf(range) / 2);
  return [
    { slotFirst, slotLast: middle - 1 },
    { slotFirst: middle, slotLast },
  ];
}

/** The epoch since which the primary has led the shard's slots. Unlike `epoch`, it survives splits. */
export function ledSince({ epoch, split }: Pick<Shard, 'epoch' | 'split'>): Epoch {
  return split?.at === epoch ? split.from : epoch;
}

/** The last epoch in which any shard got another primary, or its primary restarted. */
export function lastPrimaryChange({ shards }: ShardMap): number {
  return shards.reduce((last, shard) => Math.max(last, ledSince(shard)), 0);
}

/**
 * Returns the map of the next epoch. The new shards are appended in the order of `ids`.
 *
 * @param epochOf see `ControllerRules.splitEpoch`
 */
export function splitShards(
  map: ShardMap,
  ids: readonly ShardId[],
  epochOf = (_whole: Epoch, next: Epoch): Epoch => next,
): ShardMap {
  const epoch = asEpoch(map.epoch + 1);
  const shards = [...map.shards];
  for (const id of ids) {
    const whole = map.shards[id];
    const [lower, upper] = halvesOf(whole);
    const at = epochOf(whole.epoch, epoch);
    const common = { ...whole, epoch: at, split: { from: ledSince(whole), at } };
    shards[id] = { ...common, ...lower };
    shards.push({ ...common, ...upper, id: asShardId(shards.length) });
  }
  const fault = shardMapFault({ epoch, shards });
  invariant(fault === undefined, `the split map is invalid: ${fault ?? ''}`);
  return { epoch, shards };
}

/**
 * The shards of `before` that have been split by `after`, each with its parts. The first part has
 * the same id. A part may have been split again, or moved, by a map in between.
 */
export function splitsBetween(
  before: readonly Shard[],
  after: readonly Shard[],
): ReadonlyMap<Shard, readonly Shard[]> {
  const splits = new Map<Shard, Shard[]>();
  if (before.length === 0 || after.length <= before.length) return splits;
  const wholes: Shard[] = [];
  for (const whole of before) {
    if (after[whole.id].slotLast >= whole.slotLast) continue;
    splits.set(whole, [after[whole.id]]);
    for (let slot = whole.slotFirst; slot <= whole.slotLast; slot++) wholes[slot] = whole;
  }
  for (const part of after.slice(before.length)) splits.get(wholes[part.slotFirst])?.push(part);
  return splits;
}

/**
 * Whether `after` has the slot ranges of `before`, or parts of them. Only a restored cluster can
 * have others, for a node that has rejoined too late.
 */
export function followsFrom(before: readonly Shard[], after: readonly Shard[]): boolean {
  return before.every((old) => {
    const next = after.at(old.id);
    return next?.slotFirst === old.slotFirst && next.slotLast <= old.slotLast;
  });
}

/** Each shard's size as a multiple of the smallest, by id. All are 1 if the slots are divided evenly. */
export function shardWeights({ shards }: ShardMap): readonly number[] {
  const slotsMin = shards.reduce((least, shard) => Math.min(least, slotCountOf(shard)), Infinity);
  return shards.map((shard) => Math.round(slotCountOf(shard) / slotsMin));
}
