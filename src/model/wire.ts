/**
 * The protocol between a node and the meta leader, on one connection that the node opens.
 *
 * The node calls `node.register` once, then `node.heartbeat` or its short form
 * (`heartbeat-changes.ts`). The leader pushes state and orders. A push that needs an answer has an
 * `id`, and is answered by a call of `node.report`. Everything is idempotent: pushes are repeated
 * until heartbeats show that they have arrived.
 */
import { z } from 'zod';
import { certificateDatesSchema } from './certificate-dates.ts';
import { configValuesSchema } from './config-document.ts';
import { dataPathSchema } from './data-path.ts';
import { functionsPushSchema } from './function-library.ts';
import {
  epochSchema,
  nameSchema,
  nodeIdSchema,
  revisionSchema,
  shardIdSchema,
} from './id-schemas.ts';
import { GUARDRAIL_MODES, guardrailExampleSchema, guardrailsSchema } from './guardrail.ts';
import { nodeFactsSchema, nodeStateSchema } from './node-record.ts';
import { OBJECTIVE_TENANTS_MAX, serviceLevelSchema } from './objective.ts';
import { deposedReportSchema } from './receipt.ts';
import { shardMapSchema } from './shard-map.ts';
import { evictionPolicySchema, namespaceSchema, tenantSchema } from './tenant.ts';
import { accessPushSchema } from './access-push.ts';
import { savedShardsSchema } from './warm-restart.ts';
import { witnessSetSchema } from './witnesses.ts';

const count = z.int().min(0);

/** The lag of a copy that has never caught up with a primary. */
export const LAG_UNKNOWN_MS = Number.MAX_SAFE_INTEGER;

/** A copy's position: the epoch of the primary that it follows, and the stream offset. */
export const shardPositionSchema = z.strictObject({
  shard: shardIdSchema,
  epoch: epochSchema,
  offset: count,
});

/** The answer to a seal or a freeze. */
const reachedPositionSchema = shardPositionSchema.extend({
  /** How long ago the node was last in sync with the primary; 0 for the primary itself. */
  lagMs: count,
});

export const shardReportSchema = shardPositionSchema.extend({
  role: z.enum(['primary', 'replica', 'learner']),
  /** Whether the copy is complete, with no full sync in progress. */
  isCaughtUp: z.boolean(),
  /** Part of the copy did not fit in memory. */
  isLacking: z.literal(true).optional(),
  /** A replica's lag as far as it knows. For a primary, the lag of its slowest replica. */
  lagBytes: count,
  lagMs: count,
  /** The size of the shard's records. `opsPerSecond` covers the last few seconds. */
  bytes: count,
  items: count,
  opsPerSecond: count,
  /** Progress of a full sync: bytes copied, and bytes in total. */
  copiedBytes: count,
  copyTotalBytes: count,
  /**
   * The average replicated size of a write at a primary, from which a receipt estimates the writes
   * at risk. 0: no writes since it became the primary.
   */
  bytesAWrite: count,
  writesPerSecond: count,
  /** The id of the freeze that blocks writes at this primary, if any. */
  frozenBy: count.optional(),
});

/** Idle tenants examined per heartbeat, in addition to the active ones. */
export const IDLE_TENANTS_REPORTED = 256;

/** A namespace's usage or share on one node, excluding replicas, if it has its own limit. */
const namespaceBytesSchema = z.strictObject({ name: nameSchema, bytes: count });

const tenantUsageSchema = z.strictObject({
  tenant: nameSchema,
  /** Bytes of records that the node is the primary of: these count for the tenant's limit. */
  bytes: count,
  /** The number of those records. Earlier releases do not send it, and their leaders reject it. */
  keys: count.optional(),
  /** Copies included. */
  items: count,
  opsPerSecond: count,
  /** Requested operations per second, including refused ones and the debt of bursts. */
  demandPerSecond: count,
  connections: count,
  /**
   * More that wait for a share or were just refused. Absent without a quota, or at feature version
   * 1.
   */
  connectionsWanted: count.optional(),
  bandwidthPerSecond: count,
  /** CPU microseconds per second, plus its debt. Only with a CPU quota. */
  cpuDemandUs: count.optional(),
  /** Spare quota that transfers use, per second. Absent if none, or before feature version 4. */
  background: z
    .strictObject({ opsPerSecond: count, bandwidthBytes: count, cpuUs: count })
    .optional(),
  hits: count,
  misses: count,
  evicted: count,
  /** Counts since the node's start. Same compatibility as `keys`. */
  used: z
    .strictObject({
      operations: count,
      movedBytes: count,
      processorMs: count,
      processorUsPerSecond: count,
    })
    .optional(),
  /** Absent if no namespace has its own limit. A leader of an earlier release rejects it. */
  namespaces: z.array(namespaceBytesSchema).min(1).optional(),
});

const quotaShareSchema = z.strictObject({
  tenant: nameSchema,
  opsPerSecond: count.optional(),
  memoryBytes: count.optional(),
  connections: count.optional(),
  bandwidthBytes: count.optional(),
  /** CPU microseconds per second. */
  cpuUs: count.optional(),
  /** Sent only to nodes that report namespaces, because earlier releases reject it. */
  namespaces: z.array(namespaceBytesSchema).min(1).optional(),
});

export const registerCallSchema = z.strictObject({
  facts: nodeFactsSchema,
  saved: savedShardsSchema.optional(),
});

export const registerAnswerSchema = z.strictObject({
  clusterId: z.string(),
  heartbeatMs: count,
  /** The lease length minus the margin, counted from when the heartbeat was sent. */
  leaseMs: count,
});

export const heartbeatCallSchema = z.strictObject({
  id: nodeIdSchema,
  bootId: z.string(),
  /** Counts the heartbeats of this process, in both forms. From feature version 4. */
  number: count.optional(),
  /** The epoch of the node's map. The leader pushes the map again if this is outdated. */
  mapEpoch: epochSchema,
  tenantsRevision: revisionSchema,
  configVersion: z.string().max(200),
  shards: z.array(shardReportSchema),
  tenants: z.array(tenantUsageSchema),
  /** The quota shares in force, from which a new leader starts. */
  quotaShares: z.array(quotaShareSchema).optional(),
  usedBytes: count,
  /** The part of `usedBytes` that could be evicted for replicas. Absent: none. */
  evictableBytes: count.optional(),
  memoryBytes: count,
  /**
   * Counts since the node's start, and the p99 of `GET` and `SET` over the last second (null if
   * there were none). Earlier releases do not send it, and their leaders reject it.
   */
  measures: z
    .strictObject({ operations: count, errors: count, evicted: count, p99Us: count.nullable() })
    .optional(),
  /**
   * Nodes that this one cannot connect to for replication, at the address that they have announced.
   * Absent: none. A leader of an earlier release refuses heartbeats that have it.
   */
  unreached: z.array(nodeIdSchema).min(1).optional(),
  /**
   * `nodesDigest` of the node's map, sent until a connection's first reply, so that the leader need
   * not resend an identical map. Same compatibility as `measures`.
   */
  nodesDigest: z.string().max(64).optional(),
  /**
   * The node's lag (`base/runtime/lag.ts`), sent until a connection's first reply, so that a new leader
   * learns of busy machines. Same compatibility as `measures`.
   */
  heldUpMs: count.optional(),
  /** The node answers `CLUSTERDOWN`. Same compatibility as `measures`. */
  hasNoLease: z.boolean().optional(),
  /** Absent if there is no fault, and below feature version 3. */
  dataPath: dataPathSchema.optional(),
  /** The node serves no client until it has loaded its saved shards. */
  isLoading: z.boolean().optional(),
  /** Shards that the node has just lost in a failover. From feature version 3. */
  deposed: z.array(deposedReportSchema).optional(),
  /** Boot ids of dead nodes that this one has tried to reach, and cannot. From feature version 4. */
  absent: z.array(z.string()).min(1).optional(),
  /** The version of the witness set in the node's map, if it has one. */
  witnessVersion: count.optional(),
  /** From the last push of `functions`. Absent: no tenant has a library. */
  functionsDigest: z.string().max(64).optional(),
});

/**
 * The node is inside a long script or transaction, and may be silent for this long. It grants no
 * lease.
 */
export const busyCallSchema = z.strictObject({ id: nodeIdSchema, forMs: count });

/** The lease is renewed by the answer itself; an error instead of it renews nothing. */
export const heartbeatAnswerSchema = z.strictObject({
  mapEpoch: epochSchema,
  /** The nodes that are busy, with the time that they have left; 0 if they are not blocked. Absent: none. */
  busy: z.array(busyCallSchema).optional(),
  /** The lease length minus the margin. Default: as in the registration reply. */
  leaseMs: count.optional(),
  /** In reply to a full heartbeat with a number: the next ones may have the short form. */
  takesChanges: z.literal(true).optional(),
});

export const reportCallSchema = z.strictObject({
  id: count,
  nodeId: nodeIdSchema,
  positions: z.array(reachedPositionSchema),
  /** Why the request failed. */
  error: z.string().max(500).optional(),
});

/** The process with this boot id gets no promise unless its map has at least this epoch. */
const fenceSchema = z.strictObject({ bootId: z.string(), epoch: epochSchema });

/** A witness confirms fences, once the promises that it gave before them have expired. */
export const fencedCallSchema = z.strictObject({
  bootId: z.string(),
  /** `expiredMs`: how long ago its last promise to that process expired. Absent: it gave none. */
  fences: z.array(fenceSchema.extend({ expiredMs: count.optional() })),
});

/**
 * The node has stopped serving and is about to exit. It has given up its lease, so the leader need
 * not wait for the expiry. Idempotent.
 */
export const leaveCallSchema = z.strictObject({ id: nodeIdSchema, bootId: z.string() });

/** A node repeats this from the start of its graceful shutdown until it leaves. From feature version 4. */
export const shutdownCallSchema = leaveCallSchema.extend({
  /** Whether it will save the shards that it leads at its exit. */
  savesData: z.boolean(),
});

export const shutdownAnswerSchema = z.strictObject({
  /** The number of its shards that are still to be handed to replicas. */
  handovers: count,
  /** One of its shards has no copy on a remaining node yet, and could get one. */
  hasLastCopy: z.boolean(),
  /** The same, counting only nodes that the leader has heard from since the first call. */
  mayHaveLastCopy: z.boolean(),
  /** Some tenant's writes would have too few replicas without it, and other nodes can replace it. */
  isNeededForWrites: z.boolean(),
});

/**
 * Counts for the tenants that the leader asked about. They are cumulative, so a lost or repeated
 * call is harmless.
 */
export const serviceLevelsCallSchema = z.strictObject({
  id: nodeIdSchema,
  bootId: z.string(),
  levels: z.array(serviceLevelSchema).max(OBJECTIVE_TENANTS_MAX),
});

/** The median and p99 latency, or null if there were no requests. */
export const requestTimeSchema = z.strictObject({ p50Us: count, p99Us: count }).nullable();

/**
 * The latency of GET and SET inside the node over the last 30 s. A leader of an earlier release
 * rejects the call, which is harmless.
 */
export const requestTimesCallSchema = z.strictObject({
  id: nodeIdSchema,
  get: requestTimeSchema,
  set: requestTimeSchema,
});

const port = z.int().min(1).max(65_535);

/** Where clients reach a node by TLS. */
const securePortSchema = z.strictObject({
  id: nodeIdSchema,
  port: port.optional(),
  /** The TLS port for replica reads. */
  replicaPort: port.optional(),
  /** The map names this same port: the node has no plaintext port. */
  isOnly: z.literal(true).optional(),
});

/**
 * Sent once per session, and on changes. A leader of an earlier release rejects the call, which is
 * harmless.
 */
export const nodeDetailsCallSchema = z.strictObject({
  id: nodeIdSchema,
  /** Where it serves metrics and health. */
  httpPort: port.optional(),
  /** Its TLS ports. If set, it is sent those of the other nodes. */
  secure: securePortSchema.optional(),
  ...certificateDatesSchema.shape,
  /** Pushed data that it ignored because a newer release wrote it. */
  passedOver: z.array(z.string().max(500)).max(20).optional(),
  /** It supports `map-changes`, and is sent them from then on. */
  takesMapChanges: z.boolean().optional(),
  /** It supports `access`. */
  takesAccess: z.boolean().optional(),
  /** It supports `guardrails`. */
  takesGuardrails: z.boolean().optional(),
  /** It supports single-slot namespaces. */
  takesOneShard: z.boolean().optional(),
  /** It runs with `--warm-restart`. Reported from feature version 2. */
  savesData: z.boolean().optional(),
  /** The `--namespace` of a proxy, as `TENANT/NAME`. Reported from feature version 4. */
  namespace: z.string().max(200).optional(),
  /** The newest that it supports. Absent: the first. */
  featureVersion: count.optional(),
});

/** The limit per call. The rest are sent in later calls. */
export const LOSSES_REPORTED_MAX = 1000;

/**
 * Unintended data loss at a node since its last report. A leader of an earlier release rejects the
 * call, which is harmless.
 */
export const lossesCallSchema = z.strictObject({
  id: nodeIdSchema,
  losses: z
    .array(
      z.strictObject({
        tenant: nameSchema,
        /** Keys evicted because the node's memory is full. */
        crowdedOut: count,
        /** Keys evicted because the tenant's quota share is used up. */
        overShare: count,
        /** Published messages that did not reach another node. */
        messages: count,
      }),
    )
    .max(LOSSES_REPORTED_MAX),
});

/** The limit per call. The rest are sent in later calls. */
export const GUARDRAIL_HITS_REPORTED_MAX = 1000;

/**
 * Guardrail violations at a node since its last report. A leader of an earlier release rejects the
 * call, which is harmless.
 */
export const guardrailsCallSchema = z.strictObject({
  id: nodeIdSchema,
  hits: z
    .array(
      z.strictObject({
        tenant: nameSchema,
        namespace: nameSchema,
        rule: z.string().max(63),
        mode: z.enum(GUARDRAIL_MODES),
        count,
        example: guardrailExampleSchema,
      }),
    )
    .max(GUARDRAIL_HITS_REPORTED_MAX),
});

/** Requests and connections that each quota has refused in the last minute. */
export const quotaRefusalCountsSchema = z.strictObject({
  operations: count,
  bandwidth: count,
  connections: count,
  /** Absent if there were none. */
  cpu: count.optional(),
});

export const REFUSALS_REPORTED_MAX = 1000;

/** Replaces the previous call. A leader of an earlier release rejects it, which is harmless. */
export const refusalsCallSchema = z.strictObject({
  id: nodeIdSchema,
  tenants: z
    .array(z.strictObject({ tenant: nameSchema, refused: quotaRefusalCountsSchema }))
    .max(REFUSALS_REPORTED_MAX),
});

/** The limit per call. The tenants with the most reads are sent. */
export const CURVES_REPORTED_MAX = 200;

const share = z.number().min(0).max(1);

/**
 * Tenants' estimated hit rates with other memory sizes and policies. Replaces the previous call. A
 * leader of an earlier release rejects it, which is harmless.
 */
export const curvesCallSchema = z.strictObject({
  id: nodeIdSchema,
  curves: z
    .array(
      z.strictObject({
        tenant: nameSchema,
        /** The recent read rate, which weights this curve in a merge. */
        readsPerSecond: z.number().min(0),
        /** The tenant's capacity at this node. */
        capacityBytes: count,
        points: z.array(z.strictObject({ factor: z.number().positive(), hitRate: share })),
        policies: z.array(z.strictObject({ policy: evictionPolicySchema, hitRate: share })),
      }),
    )
    .max(CURVES_REPORTED_MAX),
});

/** The most hot keys in one report. A node sends one about every second. */
const HOT_KEYS_REPORTED_MAX = 256;

export const hotKeySchema = z.strictObject({
  /** As text: unprintable characters, `\` and invalid UTF-8 are escaped as `\xNN`. */
  key: z.string().max(1024),
  /** Whether `key` is truncated. */
  isCut: z.boolean(),
  tenant: nameSchema,
  shard: shardIdSchema,
  /** Over the last few seconds. `bytesPerSecond` counts requests and replies. */
  opsPerSecond: count,
  bytesPerSecond: count,
  /** Clients may cache it, and read it from replicas. */
  isSpread: z.boolean(),
});

/** A hot key with its rates over the last minute as well. */
export const reportedKeySchema = hotKeySchema.extend({
  minute: hotKeySchema.pick({ opsPerSecond: true, bytesPerSecond: true }),
});

/** Replaces the previous call. A leader of an earlier release rejects it, which is harmless. */
export const hotKeysCallSchema = z.strictObject({
  id: nodeIdSchema,
  keys: z.array(reportedKeySchema).max(HOT_KEYS_REPORTED_MAX),
});

/** A node as listed in the map that nodes and clients receive. */
const mapNodeSchema = nodeFactsSchema.extend({ state: nodeStateSchema.optional() });

/** What the leader pushes, by topic. */
export const PUSHES = {
  map: z.strictObject({
    map: shardMapSchema,
    nodes: z.array(mapNodeSchema),
    /** The configured replicas per shard, from which quorums are computed. */
    replicas: count.optional(),
    /** Both are absent below feature version 2. */
    featureVersion: count.optional(),
    witnesses: witnessSetSchema.optional(),
  }),
  /** What has changed since the last push of the map, or of its changes, in this session. */
  'map-changes': z.strictObject({
    since: epochSchema,
    epoch: epochSchema,
    shards: shardMapSchema.shape.shards,
    nodes: z.array(mapNodeSchema),
    removedNodes: z.array(nodeIdSchema),
    replicas: count.optional(),
    featureVersion: count.optional(),
    witnesses: witnessSetSchema.optional(),
  }),
  /** A full set if `since` is 0, otherwise the changes after that revision. */
  tenants: z.strictObject({
    since: revisionSchema,
    revision: revisionSchema,
    tenants: z.array(tenantSchema),
    namespaces: z.array(namespaceSchema),
    /**
     * Single-slot namespaces. They are separate so that an earlier release ignores them or rejects
     * the push, instead of storing their keys in the wrong slots.
     */
    oneShard: z.array(namespaceSchema).min(1).optional(),
    removedTenants: z.array(nameSchema),
    removedNamespaces: z.array(z.strictObject({ tenant: nameSchema, name: nameSchema })),
    /** The number that the next new namespace gets. */
    namespaceNext: count,
  }),
  config: z.strictObject({ version: z.string().max(200), values: configValuesSchema }),
  /** All users, and the tenants' former secrets. */
  access: accessPushSchema,
  /** The rules of all tenants and namespaces that have any. */
  guardrails: z.strictObject({ records: z.array(guardrailsSchema) }),
  /** Not below feature version 2. */
  functions: functionsPushSchema,
  /** The TLS ports, if any, of each member that has reported. Sent to members with a certificate. */
  'secure-ports': z.strictObject({ nodes: z.array(securePortSchema) }),
  /** In force until the next push, or for `ttlMs` if the tenant is idle. */
  quotas: z.strictObject({ ttlMs: count, shares: z.array(quotaShareSchema) }),
  /**
   * Fences these shards: the node rejects replication from earlier epochs and reports its
   * positions. Sent after a primary is declared dead, to choose the best replica. Also sent to the
   * next primary with `upTo`: it reports each shard once its copy is complete up to that offset.
   */
  seal: z.strictObject({
    id: count,
    epoch: epochSchema,
    shards: z.array(shardIdSchema),
    /** One for each shard, in their order. */
    upTo: z.array(count).optional(),
  }),
  /**
   * The cluster stops. A node obeys once it has this map, so that it saves all shards that it
   * leads.
   */
  stop: z.strictObject({ mapEpoch: epochSchema, keepsRunning: z.boolean() }),
  /** To a witness, which answers with `node.fenced`. */
  fence: z.strictObject({ fences: z.array(fenceSchema) }),
  /**
   * To a primary: block writes to the shard, and report the final position under this `id`. The
   * freeze ends with a `thaw`, or with a map in which this shard has another epoch. It never times
   * out, because only the leader knows whether the handover was committed.
   *
   * Ids of `freeze` and `thaw` are store revisions, so they order the leaders' decisions however
   * late one arrives. A freeze applies if its id is at least that of the shard's last freeze and
   * above that of its last thaw. A thaw applies if its id is above that of the active freeze. Both
   * are repeated until heartbeats (`frozenBy`) show the intended state.
   */
  freeze: z.strictObject({ id: count, shard: shardIdSchema, epoch: epochSchema }),
  thaw: z.strictObject({ id: count, shard: shardIdSchema, epoch: epochSchema }),
  /**
   * To a source: the rate limit for full syncs of a shard; 0: paused; absent: unlimited. It expires
   * after ten seconds unless repeated, so that a finished move cannot stall a later sync.
   */
  throttle: z.strictObject({ shard: shardIdSchema, bytesPerSecond: count.optional() }),
  /**
   * The tenants with objectives, which the node reports in `node.service-levels` every second.
   * `since` is the objectives' `createdAtMs`. If it changes, the node restarts its counts.
   */
  objectives: z.strictObject({
    tenants: z.array(z.strictObject({ tenant: nameSchema, since: count })),
  }),
} as const;

export type SecurePort = Readonly<z.infer<typeof securePortSchema>>;
export type MapNode = Readonly<z.infer<typeof mapNodeSchema>>;
export type PushTopic = keyof typeof PUSHES;
export type Push<Topic extends PushTopic> = Readonly<z.infer<(typeof PUSHES)[Topic]>>;
export type ShardPosition = Readonly<z.infer<typeof shardPositionSchema>>;
export type ReachedPosition = Readonly<z.infer<typeof reachedPositionSchema>>;
export type ShardReport = Readonly<z.infer<typeof shardReportSchema>>;
export type TenantUsage = Readonly<z.infer<typeof tenantUsageSchema>>;
export type QuotaShare = Readonly<z.infer<typeof quotaShareSchema>>;
export type RegisterCall = Readonly<z.infer<typeof registerCallSchema>>;
export type RegisterAnswer = Readonly<z.infer<typeof registerAnswerSchema>>;
export type HeartbeatCall = Readonly<z.infer<typeof heartbeatCallSchema>>;
export type BusyCall = Readonly<z.infer<typeof busyCallSchema>>;
export type HeartbeatAnswer = Readonly<z.infer<typeof heartbeatAnswerSchema>>;
export type Fence = Readonly<z.infer<typeof fenceSchema>>;
export type FencedCall = Readonly<z.infer<typeof fencedCallSchema>>;
export type LeaveCall = Readonly<z.infer<typeof leaveCallSchema>>;
export type ShutdownCall = Readonly<z.infer<typeof shutdownCallSchema>>;
export type ShutdownAnswer = Readonly<z.infer<typeof shutdownAnswerSchema>>;
export type ReportCall = Readonly<z.infer<typeof reportCallSchema>>;
export type ServiceLevelsCall = Readonly<z.infer<typeof serviceLevelsCallSchema>>;
export type RequestTimesCall = Readonly<z.infer<typeof requestTimesCallSchema>>;
export type NodeDetailsCall = Readonly<z.infer<typeof nodeDetailsCallSchema>>;
export type LossesCall = Readonly<z.infer<typeof lossesCallSchema>>;
export type ReportedLoss = LossesCall['losses'][number];
export type CurvesCall = Readonly<z.infer<typeof curvesCallSchema>>;
export type ReportedCurve = CurvesCall['curves'][number];
export type GuardrailsCall = Readonly<z.infer<typeof guardrailsCallSchema>>;
export type ReportedGuardrailHits = GuardrailsCall['hits'][number];
export type ReportedKey = Readonly<z.infer<typeof reportedKeySchema>>;
export type HotKeysCall = Readonly<z.infer<typeof hotKeysCallSchema>>;
export type RefusalsCall = Readonly<z.infer<typeof refusalsCallSchema>>;
export type QuotaRefusalCounts = Readonly<z.infer<typeof quotaRefusalCountsSchema>>;
