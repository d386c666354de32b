/** The operations of a scenario: timeline steps other than faults. */
import { z } from 'zod';

const count = z.int().min(0);
const when = { id: count, client: count, atMs: count };

export const serviceOperation = z.discriminatedUnion('kind', [
  /** A call of the admin API. */
  z.strictObject({
    ...when,
    kind: z.literal('ask'),
    method: z.string(),
    body: z.record(z.string(), z.unknown()),
  }),
  z.strictObject({ ...when, kind: z.literal('rebalance') }),
  /** Without a shard, splits all. */
  z.strictObject({ ...when, kind: z.literal('split'), shard: z.int().min(0).optional() }),
  z.strictObject({ ...when, kind: z.literal('join'), node: z.string() }),
  z.strictObject({ ...when, kind: z.literal('stop'), node: z.string(), restartMs: count }),
  z.strictObject({ ...when, kind: z.literal('lose-reply'), instance: z.string(), skip: count }),
  z.strictObject({ ...when, kind: z.literal('expire'), traffic: z.string(), share: z.number() }),
  z.strictObject({ ...when, kind: z.literal('burst'), traffic: z.string(), calls: count }),
  z.strictObject({
    ...when,
    kind: z.literal('origin'),
    forMs: count,
    latencyMs: count.optional(),
    capacity: count.optional(),
    failures: z.number().optional(),
  }),
]);

export type ServiceOperation = z.infer<typeof serviceOperation>;
