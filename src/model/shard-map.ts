/**
 * The routing table: which node serves which slots, and since which epoch.
 *
 * Invariants: shards are in the order of their ids, which start at 0; their slot ranges cover each
 * of the 16,384 slots once; a node is in a shard at most once, as primary, replica or learner; no
 * shard's epoch is above the map's.
 */
import { z } from 'zod';
import { invariant } from '../base/runtime/index.ts';
import { epochSchema, nodeIdSchema, shardIdSchema } from './id-schemas.ts';
import { asEpoch, asShardId, type Epoch, type NodeId, type ShardId } from './ids.ts';
import { SLOT_COUNT } from './slots.ts';

export const shardSchema = z.strictObject({
  id: shardIdSchema,
  slotFirst: z
    .int()
    .min(0)
    .max(SLOT_COUNT - 1),
  slotLast: z
    .int()
    .min(0)
    .max(SLOT_COUNT - 1),
  /** Null if no eligible copy is left, so the shard is unserved. */
  primary: nodeIdSchema.nullable(),
  /** Followers that may be promoted. The first is preferred. */
  replicas: z.array(nodeIdSchema),
  /** Followers that may not be promoted yet. */
  learners: z.array(nodeIdSchema),
  /**
   * The most replicas that it has had at once, including those that a move was dropping, if that
   * exceeds the configured number. It falls once the remaining ones have the others' writes.
   */
  replicasPeak: z.int().min(1).optional(),
  /** The epoch in which the primary or the slot range last changed. */
  epoch: epochSchema,
  /** The epoch in which it last restarted empty. Copies from before must not be used again. */
  emptyAt: epochSchema.optional(),
  /** The last epoch whose primary was succeeded by one that had all of its writes. */
  handedOver: epochSchema.optional(),
  /**
   * Its last warm restart: the epoch `at` began with data that was saved in the epoch `from`, or
   * after a split of it.
   */
  resumed: z.strictObject({ from: epochSchema, at: epochSchema }).optional(),
  /** Its last split began the epoch `at`. The primary had then led its slots since `from`. */
  split: z.strictObject({ from: epochSchema, at: epochSchema }).optional(),
});

export const shardMapSchema = z.strictObject({
  epoch: epochSchema,
  shards: z.array(shardSchema),
});

export type Shard = Readonly<z.infer<typeof shardSchema>>;

export interface ShardMap {
  readonly epoch: Epoch;
  readonly shards: readonly Shard[];
}

export type ShardRole = 'primary' | 'replica' | 'learner';

export const EMPTY_SHARD_MAP: ShardMap = Object.freeze({ epoch: asEpoch(0), shards: [] });

/** The slot ranges of `count` shards, as equal in size as possible. */
export function shardSlots(count: number): ReadonlyArray<{ slotFirst: number; slotLast: number }> {
  invariant(Number.isInteger(count) && count >= 1 && count <= SLOT_COUNT, 'invalid shard count');
  return Array.from({ length: count }, (_, shard) => ({
    slotFirst: Math.ceil((shard * SLOT_COUNT) / count),
    slotLast: Math.ceil(((shard + 1) * SLOT_COUNT) / count) - 1,
  }));
}

/** The shard of each slot; -1 where the map has none. */
export function shardBySlot(map: ShardMap): Int16Array {
  const bySlot = new Int16Array(SLOT_COUNT).fill(-1);
  for (const { id, slotFirst, slotLast } of map.shards) bySlot.fill(id, slotFirst, slotLast + 1);
  return bySlot;
}

export function inSlotOrder(shards: readonly Shard[]): readonly Shard[] {
  return shards.toSorted((one, other) => one.slotFirst - other.slotFirst);
}

/** The primary and then the replicas, without learners. */
export function replicaSet({
  primary,
  replicas,
}: {
  readonly primary: NodeId | null;
  readonly replicas: readonly NodeId[];
}): readonly NodeId[] {
  return primary === null ? replicas : [primary, ...replicas];
}

/** The replica set and the learners. */
export function holders(shard: Shard): readonly NodeId[] {
  return [...replicaSet(shard), ...shard.learners];
}

export function roleOf(shard: Shard, node: NodeId): ShardRole | undefined {
  if (shard.primary === node) return 'primary';
  if (shard.replicas.includes(node)) return 'replica';
  return shard.learners.includes(node) ? 'learner' : undefined;
}

export function shardsOf(map: ShardMap, node: NodeId): readonly Shard[] {
  return map.shards.filter((shard) => roleOf(shard, node) !== undefined);
}

/** @returns the invariant that the map violates, if any */
export function shardMapFault({ epoch, shards }: ShardMap): string | undefined {
  for (const [index, { id }] of shards.entries()) {
    if (id !== asShardId(index)) return `shard ${id} is at the position of shard ${index}`;
  }
  let slotNext = 0;
  for (const shard of inSlotOrder(shards)) {
    const { id, slotFirst, slotLast } = shard;
    if (slotFirst !== slotNext || slotLast < slotFirst) {
      return `shard ${id} has slots ${slotFirst} to ${slotLast}, but the next slot is ${slotNext}`;
    }
    slotNext = slotLast + 1;
    if (shard.epoch > epoch)
      return `shard ${id} has epoch ${shard.epoch}, but the map has epoch ${epoch}`;
    const nodes = holders(shard);
    if (new Set(nodes).size !== nodes.length) return `shard ${id} lists a node twice`;
  }
  if (shards.length > 0 && slotNext !== SLOT_COUNT) return `slots from ${slotNext} on are missing`;
  return undefined;
}

/** @returns why `next` cannot follow `before`; undefined if no shard's epoch decreases */
export function epochRegression(before: ShardMap | undefined, next: ShardMap): string | undefined {
  for (const { id, epoch } of next.shards) {
    const known = before?.shards.at(id)?.epoch ?? 0;
    if (epoch < known) return `the epoch of shard ${id} decreases from ${known} to ${epoch}`;
  }
  return undefined;
}

/** What a change to one shard may touch. */
export type ShardChange = Pick<Shard, 'id'> &
  Partial<Omit<Shard, 'slotFirst' | 'slotLast' | 'epoch' | 'split'>>;

/**
 * Returns the map of the next epoch, with these shards changed. A shard whose primary changes gets
 * the new epoch.
 */
export function changeShards(map: ShardMap, changes: readonly ShardChange[]): ShardMap {
  const epoch = asEpoch(map.epoch + 1);
  const byId = new Map<ShardId, ShardChange>(changes.map((change) => [change.id, change]));
  invariant(byId.size === changes.length, 'a shard is changed twice');
  const shards = map.shards.map((shard) => {
    const change = byId.get(shard.id);
    if (change === undefined) return shard;
    const changed = { ...shard, ...change };
    return changed.primary === shard.primary ? changed : { ...changed, epoch };
  });
  const next = { epoch, shards };
  const fault = shardMapFault(next);
  invariant(fault === undefined, `the changed map is invalid: ${fault ?? ''}`);
  return next;
}
