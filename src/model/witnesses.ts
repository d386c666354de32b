/**
 * Witnesses let nodes keep serving while there is no meta leader. docs/one-primary.md has the
 * argument.
 *
 * A node may serve with promises from `promisesNeeded` witnesses in place of the leader's lease.
 * Before the leader reassigns a dead node's shards, it fences `fencesNeeded` of them. The two
 * groups always overlap, so the node cannot collect enough promises afterwards.
 */
import { z } from 'zod';
import { nodeIdSchema } from './id-schemas.ts';

/** Bounds the connections of a node that has no leader. Smaller clusters use all their nodes. */
export const WITNESSES_MAX = 16;

/** With this many witnesses, a failover needs two fences: two remain even if half of them fail. */
export const TOLERANT_FROM = 4;

export const witnessSetSchema = z.strictObject({
  /** Grows with each change. 0: there are no witnesses yet. */
  version: z.int().min(0),
  /** Processes, not names: a restart forgets all promises and fences. */
  members: z.array(z.strictObject({ id: nodeIdSchema, bootId: z.string() })),
  /**
   * The cluster's lease length when the set was made, which its promises have. Absent: the default.
   */
  leaseMs: z.int().min(1).optional(),
});

export const witnessRecordSchema = z.strictObject({
  current: witnessSetSchema,
  /** Kept until no node can rely on it. Until then the leader fences both sets. */
  previous: witnessSetSchema.optional(),
});

export type WitnessSet = Readonly<z.infer<typeof witnessSetSchema>>;
export type WitnessRecord = Readonly<z.infer<typeof witnessRecordSchema>>;

export const NO_WITNESSES: WitnessSet = Object.freeze({ version: 0, members: [] });

export function fencesNeeded(witnesses: number): number {
  return witnesses >= TOLERANT_FROM ? 2 : Math.min(witnesses, 1);
}

/**
 * A node that is a witness counts itself. Never 0: without witnesses, only the leader grants
 * leases.
 */
export function promisesNeeded(witnesses: number): number {
  return witnesses - fencesNeeded(witnesses) + 1;
}
