/**
 * How running nodes rejoin a cluster that was restored from a snapshot of theirs: the stored
 * record, and the call `node.rejoin`. docs/one-primary.md has the argument.
 */
import { z } from 'zod';
import { epochSchema, nameSchema, nodeIdSchema, shardIdSchema } from './id-schemas.ts';
import { PUSHES } from './wire.ts';
import { witnessSetSchema } from './witnesses.ts';

export const restoreRecordSchema = z.strictObject({
  /** The id of the cluster that the snapshot was taken of. */
  from: z.string(),
  /** The restored cluster uses no lower epoch, and gives no new namespace a lower number. */
  firstEpoch: epochSchema,
  firstNamespace: z.int().min(0),
  /**
   * Absent once the restore is complete. Until then, no lease is granted and no shard is
   * reassigned.
   */
  pending: z
    .strictObject({
      /** The epoch that the stored shard map had in the old cluster. */
      mapEpoch: epochSchema,
      /** Nodes that may still serve the old cluster, and have not been heard from. */
      missing: z.array(nameSchema),
    })
    .optional(),
});

/** Repeated until it is accepted or refused. The node serves its old cluster meanwhile. */
export const rejoinCallSchema = z.strictObject({
  id: nodeIdSchema,
  name: nameSchema,
  bootId: z.string(),
  clusterId: z.string(),
  mapEpoch: epochSchema,
  witnesses: witnessSetSchema,
  /** Above the number of every namespace that it knows. */
  namespaceNext: z.int().min(0),
  /** Those that it has a copy of. */
  shards: z.array(shardIdSchema),
  /** Only if the previous answer asked for it. */
  map: PUSHES.map.optional(),
});

export const rejoinAnswerSchema = z.strictObject({
  /** `send-map`: wait, and include the map in the next call. */
  step: z.enum(['wait', 'send-map', 'join']),
  firstEpoch: epochSchema,
});

export type RestoreRecord = Readonly<z.infer<typeof restoreRecordSchema>>;
export type RejoinCall = Readonly<z.infer<typeof rejoinCallSchema>>;
export type RejoinAnswer = Readonly<z.infer<typeof rejoinAnswerSchema>>;
