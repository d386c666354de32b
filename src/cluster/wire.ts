/**
 * What nodes and the meta leader say to each other, on one connection that the node opens.
 *
 * The node calls `node.register` once, then `node.heartbeat`; the leader pushes what the node is to
 * know or to do. A push that asks for an answer carries an `id`, and is answered by a call of
 * `node.report`. All is idempotent: pushes are repeated until the node's heartbeats show that they
 * have arrived.
 */
import { z } from 'zod';
import { certificateDatesSchema } from './certificate-dates.ts';
import { configValuesSchema } from './config-document.ts';
import { CROSS_SLOT_KINDS_MAX, crossSlotCountSchema } from './cross-slot.ts';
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
import { formerSecretSchema, userSchema } from './user.ts';
import { savedShardsSchema } from './warm-restart.ts';
import { witnessSetSchema } from './witnesses.ts';

const count = z.int().min(0);

/** A copy that has never had all of a primary's stream cannot tell how far behind it is. */
export const LAG_UNKNOWN_MS = Number.MAX_SAFE_INTEGER;

/** How far a node's copy of a shard is: the epoch of the primary that it follows, and the offset. */
export const shardPositionSchema = z.strictObject({
  shard: shardIdSchema,
  epoch: epochSchema,
  offset: count,
});

/** The answer to a seal or a freeze. */
const reachedPositionSchema = shardPositionSchema.extend({
  /** How long ago the node last had all that the shard's primary had; of that itself 0. */
  lagMs: count,
});

export const shardReportSchema = shardPositionSchema.extend({
  role: z.enum(['primary', 'replica', 'learner']),
  /** A learner or replica that has all: no full copy is under way. */
  isCaughtUp: z.boolean(),
  /** There was no room for a part of the copy. */
  isLacking: z.literal(true).optional(),
  /**
   * How far a replica is behind, as far as it knows; for a primary, how far its slowest replica is.
   */
  lagBytes: count,
  lagMs: count,
  /** The size of the shard's records. Operations are those a second, over the last seconds. */
  bytes: count,
  items: count,
  opsPerSecond: count,
  /** While a full copy is made: what was copied, and what there is to copy, in bytes. */
  copiedBytes: count,
  copyTotalBytes: count,
  /**
   * Average size of the effect of a write, where the node is the primary: a receipt counts by it
   * how many writes were at risk. 0: it has written nothing since it became the primary.
   */
  bytesAWrite: count,
  writesPerSecond: count,
  /** The id of the freeze by which a primary holds back writes. Absent: it holds none. */
  frozenBy: count.optional(),
});

/** Tenants that are looked at for one heartbeat, beside those that do something. */
export const IDLE_TENANTS_TOLD = 256;

/** A namespace with a bound of its own, and what it holds or may hold on a node, without copies. */
const namespaceBytesSchema = z.strictObject({ name: nameSchema, bytes: count });

export const tenantUsageSchema = z.strictObject({
  tenant: nameSchema,
  /** Bytes of records that the node is the primary of: these count for the tenant's limit. */
  bytes: count,
  /** The same records. Absent: from a node of an earlier release; a leader of one refuses it. */
  keys: count.optional(),
  /** Copies included. */
  items: count,
  opsPerSecond: count,
  /** Operations a second that were asked for, those refused and what bursts still owe included. */
  demandPerSecond: count,
  connections: count,
  /** More that wait for a share or were just refused. Absent without a quota, or at feature version 1. */
  connectionsWanted: count.optional(),
  bandwidthPerSecond: count,
  hits: count,
  misses: count,
  evicted: count,
  /** Counts since the node's start. Absent, and refused, as `keys` is. */
  used: z
    .strictObject({
      operations: count,
      movedBytes: count,
      processorMs: count,
      processorUsPerSecond: count,
    })
    .optional(),
  /** Absent: none has a bound of its own. A leader of an earlier release refuses it. */
  namespaces: z.array(namespaceBytesSchema).min(1).optional(),
});

export const quotaShareSchema = z.strictObject({
  tenant: nameSchema,
  opsPerSecond: count.optional(),
  memoryBytes: count.optional(),
  connections: count.optional(),
  bandwidthBytes: count.optional(),
  /** Only for nodes that tell of them: those of an earlier release refuse it. */
  namespaces: z.array(namespaceBytesSchema).min(1).optional(),
});

export const registerCallSchema = z.strictObject({
  facts: nodeFactsSchema,
  saved: savedShardsSchema.optional(),
});

export const registerAnswerSchema = z.strictObject({
  clusterId: z.string(),
  heartbeatMs: count,
  /** What a lease that is granted lasts, from the sending of the heartbeat, margin taken off. */
  leaseMs: count,
});

export const heartbeatCallSchema = z.strictObject({
  id: nodeIdSchema,
  bootId: z.string(),
  /** The epoch of the newest map that the node has: what is older is pushed anew. */
  mapEpoch: epochSchema,
  tenantsRevision: revisionSchema,
  configVersion: z.string().max(200),
  shards: z.array(shardReportSchema),
  tenants: z.array(tenantUsageSchema),
  /** The shares of quotas in force: a new leader divides anew from there. */
  quotaShares: z.array(quotaShareSchema).optional(),
  usedBytes: count,
  /** The part of them that would give way to copies; absent: nothing. */
  evictableBytes: count.optional(),
  memoryBytes: count,
  /**
   * How the node does: counts since its start, and within what time 99 of 100 `GET` and `SET` of the last
   * second were answered; null: there were none. Absent: from a node of an earlier release; a leader of one
   * refuses it.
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
   * `nodesDigest` of the map that the node has, until the first answer of a connection: a leader that has
   * the same need not send it. Absent, and refused, as `measures` is.
   */
  nodesDigest: z.string().max(64).optional(),
  /**
   * The node's lag (`runtime/lag.ts`), until the first answer of a connection: a new
   * leader learns by it that machines are busy. Absent, and refused, as `measures` is.
   */
  heldUpMs: count.optional(),
  /** The node answers `CLUSTERDOWN`. Absent, and refused, as `measures` is. */
  hasNoLease: z.boolean().optional(),
  /** Absent if there is no fault, and below feature version 3. */
  dataPath: dataPathSchema.optional(),
  /** The node serves no client until it has loaded its saved shards. */
  isLoading: z.boolean().optional(),
  /** Shards that the node has just lost in a failover. From feature version 3. */
  deposed: z.array(deposedReportSchema).optional(),
  /** Of the witnesses that came with the node's map. Absent: none came. */
  witnessVersion: count.optional(),
  /** From the last push of `functions`. Absent: no tenant has a library. */
  functionsDigest: z.string().max(64).optional(),
});

/** The node is inside a long script or transaction, and may be silent for this long. It grants no lease. */
export const busyCallSchema = z.strictObject({ id: nodeIdSchema, forMs: count });

/** The lease is renewed by the answer itself; an error instead of it renews nothing. */
export const heartbeatAnswerSchema = z.strictObject({
  mapEpoch: epochSchema,
  /** The nodes that are busy, with the time that they have left. Absent: none. */
  busy: z.array(busyCallSchema).optional(),
  /** What this lease lasts, margin taken off. Absent: as in the answer to the registration. */
  leaseMs: count.optional(),
});

export const reportCallSchema = z.strictObject({
  id: count,
  nodeId: nodeIdSchema,
  positions: z.array(reachedPositionSchema),
  /** What could not be done, in words. */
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
 * The node has stopped to act as primary and is about to end: its lease is given up, so the leader
 * need not wait for it to run out. Idempotent.
 */
export const leaveCallSchema = z.strictObject({ id: nodeIdSchema, bootId: z.string() });

/**
 * What was counted of the tenants that the leader has asked about, from the start of counting: so a
 * call that is lost or comes twice changes nothing.
 */
export const serviceLevelsCallSchema = z.strictObject({
  id: nodeIdSchema,
  bootId: z.string(),
  levels: z.array(serviceLevelSchema).max(OBJECTIVE_TENANTS_MAX),
});

/** Within which half, and 99 of 100, were answered; null: there were none. */
export const requestTimeSchema = z.strictObject({ p50Us: count, p99Us: count }).nullable();

/**
 * How long GET and SET were in the node over the last half minute. A leader of an earlier release does
 * not know the call, and says so: nothing else depends on it.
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
  /** Where they read the copies that it has. */
  replicaPort: port.optional(),
  /** The port that the map names is the same: none is in plain text. */
  isOnly: z.literal(true).optional(),
});

/**
 * What a node tells once a session, and when it changes. A leader of an earlier release does not know
 * the call, and says so: nothing else depends on it.
 */
export const nodeDetailsCallSchema = z.strictObject({
  id: nodeIdSchema,
  /** Where it serves metrics and health. */
  httpPort: port.optional(),
  /** Where clients reach it by TLS. It is sent the same of other nodes. */
  secure: securePortSchema.optional(),
  ...certificateDatesSchema.shape,
  /** What it was sent and does not know, since a newer release has written it. */
  passedOver: z.array(z.string().max(500)).max(20).optional(),
  /** It knows `map-changes`, and is sent them from then on. */
  takesMapChanges: z.boolean().optional(),
  /** The same of `access`. */
  takesAccess: z.boolean().optional(),
  /** The same of `guardrails`. */
  takesGuardrails: z.boolean().optional(),
  /** It knows namespaces that keep all keys in one slot. */
  takesOneShard: z.boolean().optional(),
  /** It runs with `--warm-restart`. Told from feature version 2. */
  savesData: z.boolean().optional(),
  /** The newest that it supports. Absent: the first. */
  featureVersion: count.optional(),
});

/** In one call; the others are told next. */
export const LOSSES_TOLD_MAX = 1000;

/**
 * What went at a node without having been asked to, since it told of it last. A leader of an earlier
 * release does not know the call, and says so: nothing else depends on it.
 */
export const lossesCallSchema = z.strictObject({
  id: nodeIdSchema,
  losses: z
    .array(
      z.strictObject({
        tenant: nameSchema,
        /** Keys evicted since the node's memory is full. */
        crowdedOut: count,
        /** Keys evicted since the tenant's share of its quota is used up. */
        overShare: count,
        /** Published messages that did not reach another node. */
        messages: count,
      }),
    )
    .max(LOSSES_TOLD_MAX),
});

/** In one call; the others are told next. */
export const GUARDRAIL_HITS_TOLD_MAX = 1000;

/**
 * How often guardrails were met at a node since it told of them last. A leader of an earlier release does
 * not know the call, and says so: nothing else depends on it.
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
    .max(GUARDRAIL_HITS_TOLD_MAX),
});

/** Requests and connections that each quota has refused in the last minute. */
export const quotaRefusalCountsSchema = z.strictObject({
  operations: count,
  bandwidth: count,
  connections: count,
});

export const REFUSALS_TOLD_MAX = 1000;

/** Replaces the previous call. A leader of an earlier release rejects it, which is harmless. */
export const refusalsCallSchema = z.strictObject({
  id: nodeIdSchema,
  tenants: z
    .array(z.strictObject({ tenant: nameSchema, refused: quotaRefusalCountsSchema }))
    .max(REFUSALS_TOLD_MAX),
});

/** Tenants in one call: those that read most. */
export const CURVES_TOLD_MAX = 200;

const share = z.number().min(0).max(1);

/**
 * What tenants would hit with more or less memory, and with other policies; the whole of what was told
 * before is replaced. A leader of an earlier release does not know the call, and says so: nothing else
 * depends on it.
 */
export const curvesCallSchema = z.strictObject({
  id: nodeIdSchema,
  curves: z
    .array(
      z.strictObject({
        tenant: nameSchema,
        /** Lately, a second; the other figures count by it. */
        readsPerSecond: z.number().min(0),
        /** What it may hold at the node. */
        capacityBytes: count,
        points: z.array(z.strictObject({ factor: z.number().positive(), hitRate: share })),
        policies: z.array(z.strictObject({ policy: evictionPolicySchema, hitRate: share })),
      }),
    )
    .max(CURVES_TOLD_MAX),
});

/** What a node tells of the keys that are used most, at most so many and about once a second. */
export const HOT_KEYS_TOLD_MAX = 256;

export const hotKeySchema = z.strictObject({
  /** As text: what does not show, `\`, and bytes that are no UTF-8 are `\x` and two hex digits each. */
  key: z.string().max(1024),
  /** The key is longer: this is its beginning. */
  isCut: z.boolean(),
  tenant: nameSchema,
  shard: shardIdSchema,
  /** Over the last seconds; `bytesPerSecond` of requests and replies. */
  opsPerSecond: count,
  bytesPerSecond: count,
  /** Clients may keep it, and read it from replicas. */
  isSpread: z.boolean(),
});

/** The same over the last minute stands beside it. */
export const toldKeySchema = hotKeySchema.extend({
  minute: hotKeySchema.pick({ opsPerSecond: true, bytesPerSecond: true }),
});

/**
 * The whole of what was told before is replaced. A leader of an earlier release does not know the
 * call, and says so: nothing else depends on it.
 */
export const hotKeysCallSchema = z.strictObject({
  id: nodeIdSchema,
  keys: z.array(toldKeySchema).max(HOT_KEYS_TOLD_MAX),
});

/** In one call: the last ones. */
export const SLOW_COMMANDS_TOLD_MAX = 20;
/** Kinds of errors; nodes have fewer. */
const ERROR_KINDS_MAX = 64;

/** A command that took longer than its node's slow log takes. No value is a part of it. */
export const slowCommandSchema = z.strictObject({
  /** When it ended, by the clock of its node. */
  atMs: count,
  durationUs: count,
  /** In lower case; a subcommand follows on a `|`. */
  command: z.string().max(64),
  tenant: nameSchema,
  /** The first one, written as in `hotKeySchema`; null: it has none. */
  key: z.string().max(256).nullable(),
  /** The key is longer: this is its beginning. */
  isCut: z.boolean(),
});

/** Replies with an error, since the node's start or `CONFIG RESETSTAT`. */
export const errorCountSchema = z.strictObject({
  /** The first word of the reply, such as `OOM`; `other`: scripts have made it up. */
  code: z.string().max(32),
  count,
  /** When there was the last one, to a few seconds. */
  lastMs: count,
});

export const clientCountsSchema = z.strictObject({
  connected: count,
  /** How many may be connected. */
  max: count,
  /** Since the node's start or `CONFIG RESETSTAT`: turned away, as there were so many. */
  refused: count,
  /** Ended, since they did not read their replies. */
  endedUnread: count,
});

/**
 * What a node tells of its work every few seconds; the whole of what was told before is replaced. A
 * leader of an earlier release does not know the call, and says so: nothing else depends on it.
 */
export const workCallSchema = z.strictObject({
  id: nodeIdSchema,
  /** The newest first. */
  slowCommands: z.array(slowCommandSchema).max(SLOW_COMMANDS_TOLD_MAX),
  errors: z.array(errorCountSchema).max(ERROR_KINDS_MAX),
  clients: clientCountsSchema,
  /** Absent if there are none, and below feature version 2. */
  crossSlots: z.array(crossSlotCountSchema).max(CROSS_SLOT_KINDS_MAX).optional(),
});

/** As the map names it to nodes and clients. */
export const mapNodeSchema = nodeFactsSchema.extend({ state: nodeStateSchema.optional() });

/** What the leader pushes, by topic. */
export const PUSHES = {
  map: z.strictObject({
    map: shardMapSchema,
    nodes: z.array(mapNodeSchema),
    /** Copies beside the primary that each shard is to have: quorums are counted by it. */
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
  /** Whole where `since` is 0, else what has changed after it. */
  tenants: z.strictObject({
    since: revisionSchema,
    revision: revisionSchema,
    tenants: z.array(tenantSchema),
    namespaces: z.array(namespaceSchema),
    /**
     * The same of those that keep all keys in one slot. An earlier release passes them over, or refuses
     * the push: it would put their keys where nobody looks for them.
     */
    oneShard: z.array(namespaceSchema).min(1).optional(),
    removedTenants: z.array(nameSchema),
    removedNamespaces: z.array(z.strictObject({ tenant: nameSchema, name: nameSchema })),
    /** The number that the next new namespace gets. */
    namespaceNext: count,
  }),
  config: z.strictObject({ version: z.string().max(200), values: configValuesSchema }),
  /** All users, and what tenants have of former secrets. */
  access: z.strictObject({
    users: z.array(userSchema),
    formerSecrets: z.array(formerSecretSchema),
    /** While the tenant `default` has no secret, nodes serve their own machines alone. */
    isGuarded: z.literal(true).optional(),
  }),
  /** The rules of all tenants and namespaces that have any. */
  guardrails: z.strictObject({ records: z.array(guardrailsSchema) }),
  /** Not below feature version 2. */
  functions: functionsPushSchema,
  /** Nodes with a port for TLS, all that are known; to those that have one themselves. */
  'secure-ports': z.strictObject({ nodes: z.array(securePortSchema) }),
  /** In force until another comes; for a tenant that is idle, for `ttlMs`. */
  quotas: z.strictObject({ ttlMs: count, shares: z.array(quotaShareSchema) }),
  /**
   * From now on takes nothing of these shards from a primary of an epoch below; reports up to where
   * it has all. Asked after a primary was declared dead, so that the best replica can be told; and of
   * who is to become the primary: with `upTo` each shard is reported once it is whole and so far.
   */
  seal: z.strictObject({
    id: count,
    epoch: epochSchema,
    shards: z.array(shardIdSchema),
    /** One for each shard, in their order. */
    upTo: z.array(count).optional(),
  }),
  /** The cluster stops. A node obeys once it has this map, so that it saves all shards that it leads. */
  stop: z.strictObject({ mapEpoch: epochSchema, keepsRunning: z.boolean() }),
  /** To a witness, which answers with `node.fenced`. */
  fence: z.strictObject({ fences: z.array(fenceSchema) }),
  /**
   * To a primary: holds back writes to the shard, and reports the final position under this `id`.
   * Until a map comes in which the shard is of another epoch than `epoch`, or a `thaw`: never by
   * itself, since only the leader knows what was decided, and not for a map that changes other
   * shards only.
   *
   * Ids of `freeze` and `thaw` are revisions of the store, so that they order the leaders'
   * decisions however late one arrives: a freeze is obeyed when its id is at or above that of the
   * last freeze and above that of the last thaw of the shard, a thaw when its id is above that of
   * the freeze in force. Both are repeated until heartbeats (`frozenBy`) show what the leader wants.
   */
  freeze: z.strictObject({ id: count, shard: shardIdSchema, epoch: epochSchema }),
  thaw: z.strictObject({ id: count, shard: shardIdSchema, epoch: epochSchema }),
  /**
   * To a source: bytes a second of full copies of a shard; 0: paused; absent: no limit. Forgotten
   * after ten seconds, and repeated meanwhile: a copy must not be held up for a move that is over.
   */
  throttle: z.strictObject({ shard: shardIdSchema, bytesPerSecond: count.optional() }),
  /**
   * The tenants with objectives: about them the node is to call `node.service-levels` every second.
   * `since` is the `createdAtMs` of their objectives; for another one it counts anew.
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
export type ReportCall = Readonly<z.infer<typeof reportCallSchema>>;
export type ServiceLevelsCall = Readonly<z.infer<typeof serviceLevelsCallSchema>>;
export type RequestTimesCall = Readonly<z.infer<typeof requestTimesCallSchema>>;
export type NodeDetailsCall = Readonly<z.infer<typeof nodeDetailsCallSchema>>;
export type LossesCall = Readonly<z.infer<typeof lossesCallSchema>>;
export type ToldLoss = LossesCall['losses'][number];
export type CurvesCall = Readonly<z.infer<typeof curvesCallSchema>>;
export type ToldCurve = CurvesCall['curves'][number];
export type GuardrailsCall = Readonly<z.infer<typeof guardrailsCallSchema>>;
export type ToldGuardrailHits = GuardrailsCall['hits'][number];
export type ToldKey = Readonly<z.infer<typeof toldKeySchema>>;
export type HotKeysCall = Readonly<z.infer<typeof hotKeysCallSchema>>;
export type WorkCall = Readonly<z.infer<typeof workCallSchema>>;
export type SlowCommand = WorkCall['slowCommands'][number];
export type RefusalsCall = Readonly<z.infer<typeof refusalsCallSchema>>;
export type QuotaRefusalCounts = Readonly<z.infer<typeof quotaRefusalCountsSchema>>;
