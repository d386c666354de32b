/** What the admin API shows: the cluster's records, with what is known of them at this moment. */
import { z } from 'zod';
import {
  certificateDatesSchema,
  failoverWaitSchema,
  configDocumentSchema,
  configValuesSchema,
  moveSchema,
  namespaceSchema,
  nodeRecordSchema,
  objectiveSchema,
  prioritySchema,
  quotaRefusalCountsSchema,
  receiptSchema,
  revisionSchema,
  rolloutPlanSchema,
  rolloutSchema,
  shardIdSchema,
  shardSchema,
  tenantSchema,
  epochSchema,
  requestTimeSchema,
  hotKeySchema,
  slowCommandSchema,
  crossSlotCountSchema,
  errorCountSchema,
  clientCountsSchema,
  nodeIdSchema,
  lossRecordSchema,
  usagePartSchema,
} from '../../cluster/index.ts';
import { dataPathFields } from './data-path-views.ts';

const count = z.int().min(0);

/** Revision at which a record last changed, for `ifRevision`. */
const revised = { revision: revisionSchema };

export const usageSchema = z.strictObject({
  /** Bytes of records less those of copies: its limit is for these. */
  bytes: count,
  /** Records of all copies. */
  items: count,
  /** Keys, each counted once. */
  keys: count,
  opsPerSecond: count,
  /** Operations a second that were asked for, those refused included. */
  demandPerSecond: count,
  connections: count,
  hits: count,
  misses: count,
  evicted: count,
  refused: quotaRefusalCountsSchema.optional().meta({
    description:
      'Requests and connections rejected in the last minute, by quota. Absent if there were none.',
  }),
});

export const tenantLoadSchema = usageSchema.extend({
  tenant: z.string(),
  /** Bytes a second. */
  bandwidthPerSecond: count,
  /** Processor time a second, in microseconds. Absent: from a peer of an earlier release. */
  processorUsPerSecond: count.optional(),
});

/**
 * How long requests took over the last half minute, without the network. Null: there were none. A
 * peer of an earlier release does not tell it.
 */
const latencyViewSchema = z.strictObject({
  get: requestTimeSchema,
  set: requestTimeSchema,
});

/** Hits, misses and evictions are counted from the node's start. */
export const nodeUsageSchema = z.strictObject({
  name: z.string(),
  isAlive: z.boolean(),
  usedBytes: count,
  memoryBytes: count,
  opsPerSecond: count,
  clientOpsPerSecond: count.optional().meta({
    description: 'Without the operations that proxies forward: sum these for the whole cluster.',
  }),
  connections: count,
  hits: count,
  misses: count,
  evicted: count,
  latency: latencyViewSchema.optional(),
});

/** A secret is never shown again: only whether there is one. */
export const tenantViewSchema = tenantSchema.omit({ secretHash: true }).extend({
  hasSecret: z.boolean(),
  /** Absent: from a peer of an earlier release. */
  priority: prioritySchema.optional(),
  ...revised,
});

export const namespaceViewSchema = namespaceSchema.extend(revised);

export const nodeViewSchema = nodeRecordSchema.omit({ httpPort: true }).extend({
  /** Where it serves metrics and health; absent: nowhere, or its release does not tell. */
  httpPort: z.int().optional(),
  /** Where clients read the copies that it has; absent: nowhere. */
  replicaPort: z.int().optional(),
  /** Where clients reach it by TLS; absent: nowhere. */
  tlsPort: z.int().optional(),
  /** When its certificate ends; absent: it has none. */
  certificateEndsMs: count.optional(),
  /** What it is sent and does not take: `map`, `tenants` or `config`. Absent: it takes all. */
  refused: z.array(z.string()).optional(),
  /** In words, what its release does not know of what it is sent: it goes on without. */
  passedOver: z.array(z.string()).optional(),
  /** Holds a lease, as far as the leader knows. */
  isAlive: z.boolean(),
  hasNoLease: z.literal(true).optional().meta({
    description: 'It sends heartbeats, but reports that it has no lease and refuses requests.',
  }),
  isLoading: z.literal(true).optional().meta({
    description: 'It is loading the data of a warm restart, and its clients wait.',
  }),
  isAwaited: z.literal(true).optional().meta({
    description: 'It is down, and shards without another copy wait for its saved data.',
  }),
  isStopped: z.literal(true).optional().meta({
    description: 'It was stopped by `cluster stop`, and its shards wait for it.',
  }),
  isUnfenced: z.literal(true).optional().meta({
    description: 'It is down but may still serve, so its shards cannot fail over.',
  }),
  /** How long ago its last heartbeat came; null: the leader has heard none. */
  heardAgoMs: count.nullable(),
  usedBytes: count,
  opsPerSecond: count,
  latency: latencyViewSchema.optional(),
  /** Absent, like the errors: the node is down, or its release does not tell. */
  clients: clientCountsSchema.optional(),
  errors: z.array(errorCountSchema).optional(),
  crossSlots: z.array(crossSlotCountSchema).optional(),
  primaries: count,
  replicas: count,
  learners: count,
  ...revised,
});

const copyViewSchema = z.strictObject({
  node: nodeIdSchema,
  name: z.string(),
  role: z.enum(['primary', 'replica', 'learner']),
  isAlive: z.boolean(),
  /** What the node has reported; null: nothing yet. */
  offset: count.nullable(),
  lagBytes: count.nullable(),
  lagMs: count.nullable(),
  isCaughtUp: z.boolean(),
  isStale: z.literal(true).optional().meta({
    description: 'A complete replica that has not been level with its primary for two seconds.',
  }),
  /** The node has no room for a part of it. */
  isLacking: z.boolean(),
});

const shardHealthSchema = z.enum(['healthy', 'degraded', 'down']);

/** `degraded`: a replica is missing or not caught up, or the primary has not reported. */
export const shardViewSchema = shardSchema.extend({
  health: shardHealthSchema,
  bytes: count,
  items: count,
  opsPerSecond: count,
  copies: z.array(copyViewSchema),
  ...revised,
});

export const peerViewSchema = z.strictObject({
  name: z.string(),
  address: z.string(),
  role: z.enum(['leader', 'follower', 'learner']),
  isVoter: z.boolean(),
  /** Has been heard of in the last second, by the leader. */
  isReachable: z.boolean(),
  heardAgoMs: count.nullable(),
  /** Entries of the log that it is known not to have. */
  behind: count,
});

export const configViewSchema = configDocumentSchema.extend({
  version: z.int().min(0).meta({ description: '0 if no version is active.' }),
  ...revised,
});

export const configChangeSchema = z.strictObject({
  setting: z.string(),
  from: configValuesSchema.valueType.nullable(),
  to: configValuesSchema.valueType.nullable(),
});

export const rolloutViewSchema = rolloutSchema.extend({
  /** The settings are those of the tenant that `document` names. */
  isTenant: z.literal(true).optional(),
  /** Absent: an earlier release has begun it. */
  gates: rolloutPlanSchema.shape.gates.optional(),
  bakeMs: rolloutPlanSchema.shape.bakeMs.optional(),
  ...revised,
});

export const eventViewSchema = z.strictObject({
  number: z.int().min(1),
  atMs: count,
  who: z.string(),
  operation: z.string(),
  subject: z.string(),
  words: z.string(),
  /** Revision of the commit that it happened in. */
  revision: revisionSchema,
});

export const moveViewSchema = moveSchema.extend({
  fromName: z.string().nullable(),
  toName: z.string().nullable(),
  oldPrimaryName: z.string().nullable(),
  copiedBytes: count,
  totalBytes: count,
  lagBytes: count,
  /** Null where it cannot be told. */
  etaMs: count.nullable(),
  ...revised,
});

const plannedMoveViewSchema = z.strictObject({
  shard: shardIdSchema,
  reason: moveSchema.shape.reason,
  from: nodeIdSchema.nullable(),
  fromName: z.string().nullable(),
  to: nodeIdSchema.nullable(),
  toName: z.string().nullable(),
  toPrimary: z.boolean(),
  /** Where `to` takes over and nobody leaves: who is primary now. */
  oldPrimary: nodeIdSchema.nullable(),
  oldPrimaryName: z.string().nullable(),
  bytes: count,
  /** How long writes to the shard are expected to be held back; 0 where the primary stays. */
  expectedPauseMs: count,
});

export const planSchema = z.strictObject({
  /** The epoch that it was made at: applying it is refused once that has passed. */
  plan: epochSchema,
  moves: z.array(plannedMoveViewSchema),
});

const lossViewSchema = lossRecordSchema.omit({ toldMs: true }).extend({
  words: z.string().meta({ description: 'What was lost, why, and what to do.' }),
});

export const tenantLossesSchema = z.array(lossViewSchema).optional().meta({
  description: 'Unexpected data loss in the last day. Absent if the leader runs an older release.',
});

export const failoverSettingsSchema = z.strictObject({
  waitMs: failoverWaitSchema,
  failback: z.boolean(),
});

export const statusSchema = z.strictObject({
  clusterId: z.string(),
  featureVersion: z.int().min(1).optional().meta({
    description: 'Absent if the leader runs an older release, which means 1.',
  }),
  restore: z
    .object({ missing: z.array(z.string()) })
    .optional()
    .meta({
      description: 'Present until a restore is complete, with the nodes that it waits for.',
    }),
  leaseMs: z.int().min(1).optional().meta({
    description:
      "The length of the nodes' leases. Absent if the leader runs an older release, which means 1000.",
  }),
  failover: failoverSettingsSchema.optional().meta({
    description: 'Absent if the leader runs an older release.',
  }),
  health: z.enum(['healthy', 'degraded', 'down']),
  /** What is not as it should be, in words. */
  problems: z.array(z.string()),
  /** What works, and should be known all the same. */
  warnings: z.array(z.string()),
  /** Data that went in the last day without anybody having asked for it. */
  losses: z.array(lossViewSchema),
  /** Names of the nodes that none of the others reaches. */
  unreached: z.array(z.string()),
  ...dataPathFields,
  epoch: epochSchema,
  revision: revisionSchema,
  leader: z.string().nullable(),
  /** What it takes the leader of late to sync its log to disk. */
  leaderSyncMs: count,
  peers: z.array(peerViewSchema),
  certificates: z
    .array(
      z.strictObject({
        name: z.string(),
        role: z.enum(['meta', 'node', 'proxy']),
        ...certificateDatesSchema.shape,
      }),
    )
    .optional()
    .meta({
      description:
        'When the certificates of the members expire. A member without dates has not reported them. Absent without TLS.',
    }),
  nodes: z.array(nodeViewSchema),
  /** By which clients come that know nothing of clusters. Absent: there are none. */
  proxies: z.array(nodeViewSchema).min(1).optional(),
  shards: z.strictObject({ total: count, healthy: count, degraded: count, down: count }),
  tenants: count,
  namespaces: count,
  moves: z.strictObject({ active: count, paused: count }),
  rollouts: count,
  memory: z.strictObject({ usedBytes: count, capacityBytes: count }),
  opsPerSecond: count,
});

export const receiptViewSchema = receiptSchema.omit({ oldEpoch: true, bound: true }).extend({
  writesAtRisk: count.nullable().meta({ description: 'An upper bound. Null: unknown.' }),
  bytesAtRisk: count.nullable().meta({ description: 'An upper bound. Null: unknown.' }),
  writesEstimated: count.optional().meta({
    description: 'An estimate, while `writesAtRisk` is null. Absent: there is no basis for one.',
  }),
  oldPrimaryName: z.string().nullable(),
  newPrimaryName: z.string().nullable(),
});

export const hotKeyWindowSchema = z
  .enum(['recent', 'minute'])
  .default('recent')
  .meta({ description: 'Over the last 5 seconds, or over the last minute.' });

export const historySpanSchema = z
  .enum(['minutes', 'day'])
  .default('day')
  .meta({ description: 'The last five minutes, or the last day in ten-minute samples.' });

/** A key at one node. A key that is read from replicas, too, is used at several. */
export const hotKeyViewSchema = hotKeySchema.extend({ node: z.string() });

export const tenantDayViewSchema = usagePartSchema.shape.tenants.element.extend({
  day: z.string(),
  isIncomplete: z.literal(true).optional().meta({
    description: 'Some usage of this day may be missing, so the figures are lower bounds.',
  }),
});

export const slowCommandViewSchema = slowCommandSchema.extend({ node: z.string() });

export const watchEventSchema = z.strictObject({
  revision: revisionSchema,
  kind: z.enum(['put', 'delete']),
  key: z.string(),
  /** The record that was put; a tenant's without the hash of its secret. */
  value: z.unknown().optional(),
});

export const objectiveViewSchema = z.strictObject({
  tenant: z.string(),
  ...objectiveSchema.shape,
  periodMs: count,
  budgetLeft: z.number().meta({
    description: 'Remaining fraction of the error budget: 1 is all of it; negative if overspent.',
  }),
  burnRates: z
    .array(z.strictObject({ windowMs: count, rate: z.number() }))
    .meta({ description: 'Burn rate of the error budget, by window.' }),
  isAlerting: z.boolean(),
  isIdle: z
    .literal(true)
    .optional()
    .meta({ description: 'No request was counted in the shortest window.' }),
  ...revised,
});

export type TenantView = z.infer<typeof tenantViewSchema>;
export type NamespaceView = z.infer<typeof namespaceViewSchema>;
export type NodeView = z.infer<typeof nodeViewSchema>;
export type ShardView = z.infer<typeof shardViewSchema>;
export type CopyView = z.infer<typeof copyViewSchema>;
export type PeerView = z.infer<typeof peerViewSchema>;
export type ReceiptView = z.infer<typeof receiptViewSchema>;
export type ConfigView = z.infer<typeof configViewSchema>;
export type ConfigChange = z.infer<typeof configChangeSchema>;
export type RolloutView = z.infer<typeof rolloutViewSchema>;
export type MoveView = z.infer<typeof moveViewSchema>;
export type EventView = z.infer<typeof eventViewSchema>;
export type Plan = z.infer<typeof planSchema>;
export type LossView = z.infer<typeof lossViewSchema>;
export type ClusterStatus = z.infer<typeof statusSchema>;
export type TenantUsageView = z.infer<typeof usageSchema>;
export type TenantLoadView = z.infer<typeof tenantLoadSchema>;
export type NodeUsageView = z.infer<typeof nodeUsageSchema>;
export type ObjectiveView = z.infer<typeof objectiveViewSchema>;
export type LatencyView = z.infer<typeof latencyViewSchema>;
export type HotKeyView = z.infer<typeof hotKeyViewSchema>;
export type TenantDayView = z.infer<typeof tenantDayViewSchema>;
export type SlowCommandView = z.infer<typeof slowCommandViewSchema>;

export const silentNodesSchema = z.array(z.string()).optional().meta({
  description: 'Members that have not reported recently, so their load is unknown. Absent: none.',
});
