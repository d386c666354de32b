/**
 * What a node or proxy reports about its data path, with each heartbeat from feature version 3: the
 * links that it needs and cannot use, and the requests that it keeps refusing. Replication links
 * are not listed, because the shard reports already show them.
 *
 * Kinds and reasons are plain strings on the wire, so that a leader accepts those of a newer
 * release.
 */
import { z } from 'zod';
import { nameSchema, nodeIdSchema } from './id-schemas.ts';

/** Limits each list of a report, and the tenants of each link. */
export const FAULTS_REPORTED_MAX = 64;

export type LinkKind = 'replication' | 'forwarding' | 'proxy' | 'pubsub';

/** `memory-quota` is the tenant's own limit. All others are faults of the cluster. */
export type RefusalReason =
  | 'NOREPLICAS'
  | 'CLUSTERDOWN'
  | 'OOM'
  | 'OVERLOADED'
  | 'unreachable'
  | 'max-clients'
  | 'memory-quota';

const count = z.int().min(0);
const word = z.string().max(32);

export const dataPathSchema = z.strictObject({
  links: z
    .array(
      z.strictObject({
        kind: word,
        to: nodeIdSchema,
        /** How long the other end has not answered. */
        forMs: count,
        tenants: z.array(nameSchema).max(FAULTS_REPORTED_MAX),
      }),
    )
    .max(FAULTS_REPORTED_MAX),
  refusals: z
    .array(
      z.strictObject({
        reason: word,
        /** Absent if the client had not logged in. */
        tenant: nameSchema.optional(),
        /** Since the series of refusals began. */
        count,
      }),
    )
    .max(FAULTS_REPORTED_MAX),
});

type DataPathReport = Readonly<z.infer<typeof dataPathSchema>>;
export type ReportedLink = DataPathReport['links'][number];
export type ReportedRefusal = DataPathReport['refusals'][number];
