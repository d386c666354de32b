/**
 * The cluster feature version: which formats and protocols the members of a cluster may use. It is
 * stored with the cluster's settings and only grows. Whatever an earlier release would misread is
 * gated on it, and on nothing else.
 */

/** The version of clusters that were created before there was one. */
export const FIRST_FEATURE_VERSION = 1;

/** The newest version that this release supports. New clusters start with it. */
export const FEATURE_VERSION = 4;

/** The version that introduced each feature. */
const INTRODUCED_IN = Object.freeze({
  /** Nodes keep serving without a meta leader: see `witnesses.ts`. */
  witnesses: 2,
  /** Heartbeat replies list the nodes that are inside a long script or transaction. */
  busyNodes: 2,
  /** The lease can be longer than the default. */
  leaseLength: 2,
  /** Replicas are sent the changed ranges or the new TTL of a long string, not its whole value. */
  stringPatches: 2,
  /** Tokens can have the role `join`, and replicas authenticate with their source's boot id. */
  joinTokens: 2,
  /** Running nodes rejoin a restored cluster: see `restore.ts`. */
  rejoin: 2,
  /** Shards continue with the data that their primary has saved: see `warm-restart.ts`. */
  warmRestart: 2,
  /** The metadata hold the tenants' function libraries. */
  functions: 2,
  /** Nodes take transactions from proxies whose keys are in several slots of one shard. */
  shardTransactions: 2,
  /** Nodes report their `CROSSSLOT` errors by namespace and command. */
  crossSlotCounts: 2,
  /** Nodes report the connections that wait for a larger share of a quota. */
  wantedConnections: 2,
  /** The failover wait can be changed, and primaries fail back to nodes that return. */
  failoverSettings: 3,
  /** A deposed primary reports what its replicas lacked, and receipts store that count. */
  countedReceipts: 3,
  /** Heartbeats list broken links and refused requests: see `data-path.ts`. */
  dataPathReports: 3,
  /** A meta peer's vote says how long ago it last heard from a leader. */
  leaderSilence: 3,
  /**
   * Members send their usage in numbered batches, each of which is stored once: see
   * `usage-record.ts`.
   */
  usageBatches: 3,
  /** Without a meta leader, nodes divide connection quotas and start proxies: see `node/outage`. */
  standIns: 3,
  /** Tenants can have a CPU quota and their own script timeouts. */
  cpuQuotas: 3,
  /** The replica count can be lowered: see `targetReplicas`. */
  fewerReplicas: 3,
  /** Replaced secrets are remembered, and can lose their connections: see `secret-history.ts`. */
  secretHistories: 3,
  /** Members report each tenant's load, and the store has it and the cluster's last hour. */
  loadHistory: 3,
  /** A change of function libraries stores and sends only the recent changes, not all libraries. */
  libraryDeltas: 3,
  /** Shards can be split, so their ids need not follow their slots: see `shard-split.ts`. */
  shardSplits: 3,
  /** Proxies report the initial namespace of their clients. */
  proxyNamespaces: 4,
  /** A shard restarts empty only once the other nodes cannot reach its copies either. */
  absenceReports: 4,
  /** Member certificates can be revoked in the metadata, and `CARRY` proves one: see `revocation.ts`. */
  revocations: 4,
  /** A stopping node tells proxies that it has not executed their unanswered requests. */
  closingNotices: 4,
  /** Proxies hold the writes that lack replicas. Older ones would hold the shard's reads too. */
  heldWrites: 4,
  /** The cluster's history has latencies, and each node's load. */
  nodeHistory: 4,
  /** Heartbeats say how much spare quota a tenant's transfers use. */
  backgroundUse: 4,
  /** Most heartbeats carry only the figures that have changed: see `heartbeat-changes.ts`. */
  heartbeatChanges: 4,
  /** Nodes refuse a proxy's `WAIT`, or its command on all keys, if the two disagree on the primaries. */
  checkedFanOuts: 4,
  /** The longer mark of a node in a proxy's `SCAN` cursor. */
  longScanMarks: 4,
  /** Nodes announce their shutdown, and the leader plans their handovers. */
  shutdownNotices: 4,
  /** A shard records that it has had more replicas than configured: see `replicasPeak`. */
  replicaPeaks: 4,
  /** A node tells a proxy that its connection waits for a namespace's lock. */
  lockWaits: 4,
  /** Replicas extend a large string without room for its old and its new record. */
  tightStringGrowth: 4,
});

/** The first version that has the feature. */
export const versionWith = (feature: keyof typeof INTRODUCED_IN): number => INTRODUCED_IN[feature];

export function hasFeature(version: number, feature: keyof typeof INTRODUCED_IN): boolean {
  return version >= INTRODUCED_IN[feature];
}
