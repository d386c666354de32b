/** The admin API's output schemas: stored records, combined with live state. */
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
} from '../../model/index.ts';
import { dataPathFields } from './data-path-views.ts';
import { overlapEndsAtMs } from './fields.ts';

const count = z.int().min(0);

/** Revision at which a record last changed, for `ifRevision`. */
const revised = { revision: revisionSchema };

export const usageSchema = z.strictObject({
  /** Bytes of records, excluding replicas. The memory limit applies to this. */
  bytes: count,
  /** Records, including replicas. */
  items: count,
  /** Keys, each counted once. */
  keys: count,
  opsPerSecond: count,
  /** Requested operations per second, including refused ones. */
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
  /** Bytes per second. */
  bandwidthPerSecond: count,
  /** CPU microseconds per second. Absent if the peer runs an earlier release. */
  processorUsPerSecond: count.optional(),
});

/**
 * Request latency over the last 30 seconds, excluding the network. Null if there were no requests.
 * A peer of an earlier release does not report it.
 */
const latencyViewSchema = z.strictObject({
  get: requestTimeSchema,
  set: requestTimeSchema,
});

/** Hits, misses and evictions are counted from the node's start. */
export const nodeUsageSchema = z.strictObject({
  name: z.string(),
  isProxy: z.literal(true).optional(),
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

/** Shows only whether there is a secret. */
export const tenantViewSchema = tenantSchema.omit({ secretHash: true }).extend({
  hasSecret: z.boolean(),
  overlapEndsAtMs,
  /** Absent if the peer runs an earlier release. */
  priority: prioritySchema.optional(),
  /** Present if its default namespace keeps all keys in one shard. */
  oneShard: z.boolean().optional(),
  ...revised,
});

export const namespaceViewSchema = namespaceSchema.extend(revised);

export const nodeViewSchema = nodeRecordSchema.omit({ httpPort: true }).extend({
  /** The port for metrics and health checks; absent if there is none or it is not reported. */
  httpPort: z.int().optional(),
  /** The port for reads from its replicas, if any. */
  replicaPort: z.int().optional(),
  /** The initial namespace of a proxy's clients; absent before feature version 4. */
  namespace: z.string().optional(),
  /** The TLS port for clients, if any. */
  tlsPort: z.int().optional(),
  /** When its certificate expires, if it has one. */
  certificateEndsMs: count.optional(),
  /** The pushes that it rejects: `map`, `tenants` or `config`. Absent if there are none. */
  refused: z.array(z.string()).optional(),
  /** Descriptions of the pushed fields that its release does not know, and ignores. */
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
  /** Age of its last heartbeat; null if the leader has received none. */
  heardAgoMs: count.nullable(),
  usedBytes: count,
  opsPerSecond: count,
  latency: latencyViewSchema.optional(),
  /** Absent, like `errors`, if the node is down or its release does not report it. */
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
  /** As reported by the node; null before its first report. */
  offset: count.nullable(),
  lagBytes: count.nullable(),
  lagMs: count.nullable(),
  isCaughtUp: z.boolean(),
  isStale: z.literal(true).optional().meta({
    description: 'A complete replica that has not been level with its primary for two seconds.',
  }),
  /** The copy is incomplete, because the node is out of memory. */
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
  /** The leader has heard from it in the last second. */
  isReachable: z.boolean(),
  heardAgoMs: count.nullable(),
  /** Log entries that it has not acknowledged. */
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
  /** Absent if an earlier release started the rollout. */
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
  /** The revision of the commit that recorded it. */
  revision: revisionSchema,
});

export const moveViewSchema = moveSchema.extend({
  fromName: z.string().nullable(),
  toName: z.string().nullable(),
  oldPrimaryName: z.string().nullable(),
  copiedBytes: count,
  totalBytes: count,
  lagBytes: count,
  /** Null if unknown. */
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
  /** The current primary, if `to` replaces it and no node leaves the shard. */
  oldPrimary: nodeIdSchema.nullable(),
  oldPrimaryName: z.string().nullable(),
  bytes: count,
  /** The expected write pause; 0 if the primary does not change. */
  expectedPauseMs: count,
});

const splitAdviceSchema = z.strictObject({
  reason: z.enum(['few', 'large', 'busy']),
  /** Empty: all. */
  shards: z.array(z.int()),
  finding: z.string(),
  remedy: z.string(),
});

export type SplitAdvice = z.infer<typeof splitAdviceSchema>;

export const planSchema = z.strictObject({
  /** The plan's map epoch. It cannot be applied after the epoch has changed. */
  plan: epochSchema,
  moves: z.array(plannedMoveViewSchema),
  splits: z.array(splitAdviceSchema).optional().meta({
    description: 'Splits that would allow a better balance. Absent if there are none.',
  }),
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
  /** Descriptions of current faults. */
  problems: z.array(z.string()),
  /** Conditions that deserve attention but do not affect `health`. */
  warnings: z.array(z.string()),
  /** Unexpected data loss in the last day. */
  losses: z.array(lossViewSchema),
  throttled: z
    .array(z.strictObject({ tenant: z.string(), share: z.number().min(0).max(1) }))
    .optional()
    .meta({ description: 'Up to ten tenants whose quotas refuse 5% of their requests or more.' }),
  /** Names of the nodes that no other node can reach. */
  unreached: z.array(z.string()),
  ...dataPathFields,
  epoch: epochSchema,
  revision: revisionSchema,
  leader: z.string().nullable(),
  /** The median duration of the leader's recent log syncs. */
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
  /** The proxies for non-cluster clients; absent if there are none. */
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
  isProven: z.literal(true).optional().meta({
    description: 'No write with `ack` of `replica` or `quorum` was lost.',
  }),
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
  .enum(['minutes', 'hour', 'day'])
  .default('day')
  .meta({ description: 'The last five minutes, hour or day. The day has longer samples.' });

/** A key on one node. A key that is also read from replicas appears for several nodes. */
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
  /** The record that was put, without secrets or their hashes. */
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
