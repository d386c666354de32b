/** The record of a change of primary, with what it may have lost. See docs/durability.md. */
import { z } from 'zod';
import { epochSchema, nodeIdSchema, shardIdSchema } from './id-schemas.ts';

const count = z.int().min(0);

const lossBoundSchema = z.strictObject({ writes: count, bytes: count });

export const receiptSchema = z.strictObject({
  epoch: epochSchema,
  shard: shardIdSchema,
  /** `failover`: the old primary was dead. `switch`: planned, and so without loss. */
  kind: z.enum(['failover', 'switch']),
  oldPrimary: nodeIdSchema.nullable(),
  newPrimary: nodeIdSchema.nullable(),
  atMs: count,
  /** Replication offsets: the old primary's last known one, and where the new primary starts. */
  offsetOld: count,
  offsetNew: count,
  /** Estimates, not bounds, and 0 without a report of the old primary. Use `lossBoundOf`. */
  bytesAtRisk: count,
  writesAtRisk: count,
  /**
   * Writes that were acknowledged more than this long before the old primary stopped are kept.
   * Null: unknown, because the new primary is a former primary that had not caught up.
   */
  msAtRisk: count.nullable(),
  /** No copy was left, so the shard restarted empty. `msAtRisk` does not apply. */
  isEmpty: z.literal(true).optional(),
  /** The failover gave up on copies that may have had writes that replicas acknowledged. */
  isUnproven: z.literal(true).optional(),
  /** The old primary's epoch, if `offsetNew` is an offset in that epoch's stream. */
  oldEpoch: epochSchema.optional(),
  /** The upper bound of the loss, once the old primary has reported it. */
  bound: lossBoundSchema.optional(),
});

/** The final state of a shard's stream, from a primary that has learned that it was replaced. */
export const deposedReportSchema = z.strictObject({
  shard: shardIdSchema,
  epoch: epochSchema,
  offset: count,
  /** One for each follower: the stream has at most `writes` writes after `offset`. */
  tails: z.array(z.strictObject({ offset: count, writes: count })),
});

export type Receipt = Readonly<z.infer<typeof receiptSchema>>;
export type LossBound = Readonly<z.infer<typeof lossBoundSchema>>;
export type DeposedReport = Readonly<z.infer<typeof deposedReportSchema>>;

const NO_LOSS: LossBound = Object.freeze({ writes: 0, bytes: 0 });

/** Undefined: the loss is unknown. */
export function lossBoundOf({ kind, bound }: Receipt): LossBound | undefined {
  return kind === 'switch' ? NO_LOSS : bound;
}
