/**
 * The controller's safety rules, one function each. Most prevent split-brain and data loss (see
 * docs/one-primary.md); the last two keep a tenant below its quota from being refused.
 *
 * They are injected as one object, so that a test can replace one with a mutant and check that the
 * oracles notice. Production uses only `CONTROLLER_RULES`.
 */
import {
  fencesNeeded,
  grantedMs,
  heldMs,
  type Ack,
  type DeposedReport,
  type Epoch,
  STALE_AFTER_MS,
  type HeartbeatCall,
  type LeaseTimes,
  type LossBound,
  type ReachedPosition,
  type Receipt,
  type Shard,
  type ShardMap,
  type ShardPosition,
  type ShardReport,
  type WitnessRecord,
  type WitnessSet,
} from '../model/index.ts';
import { adaptiveTimeouts } from '../base/runtime/index.ts';

/** The position that a holder of a shard reported after it was sealed. */
export type Candidate = ReachedPosition;

export interface ControllerRules {
  /** The first shard map, given the planned one. The simulator varies it from seed to seed. */
  firstMap(planned: ShardMap): ShardMap;
  /** The lease length granted to a node, counted from when it sent the heartbeat. */
  grantedMs(times: LeaseTimes): number;
  /** How long after the receipt of a heartbeat its node may hold a lease. */
  heldMs(times: LeaseTimes): number;
  /** How much longer a silent node is waited for, given the leader's lag and that of the nodes. */
  adaptiveUs(localUs: number, nodesUs: number): number;
  /** Whether a leader with this lag is too short of CPU to take a node's silence for its death. */
  isStarved(localUs: number): boolean;
  /**
   * How long after its election a leader declares no node dead, because its predecessor may have
   * just granted a lease.
   */
  graceMs(times: LeaseTimes): number;
  /**
   * Whether a heartbeat is answered only after a majority has confirmed this peer's leadership
   * since its receipt. A paused leader does not know that it has been replaced.
   */
  confirmsLeadership(): boolean;
  /**
   * Whether a new process may take over a node's name: only once the old lease is over for certain.
   */
  mayReplace(old: { readonly isAlive: boolean; readonly isDown: boolean }): boolean;
  /** How many witnesses of a set must refuse a dead node before its shards are reassigned. */
  fencesNeeded(witnesses: number): number;
  /** The witness sets that may still give promises to a node that last reported this version. */
  fencedSets(record: WitnessRecord, reportedVersion: number): readonly WitnessSet[];
  /** How long the promises of a witness may outlive its process. */
  promiseLifetimeMs(times: LeaseTimes): number;
  /** Whether the replica or learner has a complete copy, and so may be promoted. */
  isWhole(candidate: Candidate): boolean;
  /** The promotion order: the highest (epoch, offset) has the most acknowledged writes. */
  isBetter(one: Candidate, other: Candidate): boolean;
  /**
   * How many replicas may be missing while one of the others certainly has every acknowledged
   * write.
   *
   * @param copies desired copies per shard, including the primary
   */
  missingAllowed(ack: Ack, copies: number): number;
  /**
   * Whether a shard's quorum may go by a lower replica count.
   *
   * @param complete replicas that have every write that a former replica may have acknowledged
   * @param needed replicas that acknowledge a write under the lower count
   */
  mayForgetReplica(complete: number, needed: number): boolean;
  /** How long a shard waits for missing copies, given the cluster's setting. */
  failoverWaitMs(configuredMs: number): number;
  /**
   * Whether a shard may restart empty although a dead node may still run with its data.
   *
   * @param reports for each live node, whether it has tried to reach that process and failed
   */
  isConfirmedGone(reports: readonly boolean[]): boolean;
  /** The most that a failover has lost, by the old primary's final report. Undefined: unknown. */
  lossBound(receipt: Receipt, report: DeposedReport | undefined): LossBound | undefined;
  /**
   * Whether a learner may become a replica: its copy is complete and its lag is small.
   *
   * @param silentMs how long the primary has been silent, which adds to every copy's lag
   */
  mayJoin(report: ShardReport, shard: Shard, silentMs: number): boolean;
  /** Whether the target of a planned switch has every write that the old primary acknowledged. */
  hasAll(reached: ShardPosition, final: ShardPosition): boolean;
  /** The epoch of a part after a split, given that of the whole and that of the new map. */
  splitEpoch(whole: Epoch, map: Epoch): Epoch;
  /** Whether a replica that was last in sync with its primary this long ago is unhealthy. */
  isStale(lagMs: number): boolean;
  /** The broken links and refusals of a member that count for the cluster's health. */
  faultsOf(heartbeat: HeartbeatCall | undefined): HeartbeatCall['dataPath'];
  /** A proxy's weight when spare quota is divided. A node's is its number of primary shards. */
  proxyWeight(shardsLed: number, primaries: number): number;
  /** A member's headroom as a multiple of its demand, for a quota whose default is `times`. */
  quotaHeadroom(times: number): number;
}

/** The most that may remain to be sent while writes are blocked. */
const JOIN_LAG_BYTES = 256 * 1024;
/** Lag in time is limited too: a learner that is cut off does not know how many bytes it lacks. */
const JOIN_LAG_MS = 1000;
/** The shortest lease. */
const STARVED_US = 1_000_000;

export const CONTROLLER_RULES: ControllerRules = Object.freeze({
  firstMap: (planned: ShardMap) => planned,
  grantedMs,
  heldMs,
  adaptiveUs: (localUs: number, nodesUs: number) => adaptiveTimeouts(localUs, nodesUs).nodeUs,
  isStarved: (localUs: number) => localUs >= STARVED_US,
  graceMs: heldMs,
  confirmsLeadership: () => true,
  mayReplace: ({ isAlive, isDown }: { isAlive: boolean; isDown: boolean }) => !isAlive && isDown,
  fencesNeeded,
  fencedSets: ({ current, previous }: WitnessRecord, reportedVersion: number) =>
    previous === undefined || reportedVersion === current.version ? [current] : [current, previous],
  promiseLifetimeMs: heldMs,
  isWhole: ({ epoch }: Candidate) => epoch > 0,
  isBetter: (one: Candidate, other: Candidate) =>
    one.epoch === other.epoch ? one.offset > other.offset : one.epoch > other.epoch,
  missingAllowed: (ack: Ack, copies: number) => {
    const acknowledging = { primary: 0, replica: 1, quorum: Math.floor(copies / 2) }[ack];
    return acknowledging === 0 ? Infinity : acknowledging - 1;
  },
  mayForgetReplica: (complete: number, needed: number) => complete >= needed,
  failoverWaitMs: (configuredMs: number) => configuredMs,
  isConfirmedGone: (reports: readonly boolean[]) => reports.length > 0 && reports.every(Boolean),
  lossBound: ({ offsetNew }: Receipt, report: DeposedReport | undefined) => {
    if (report === undefined || report.offset < offsetNew) return undefined;
    const bytes = report.offset - offsetNew;
    if (bytes === 0) return { writes: 0, bytes };
    const tails = report.tails.filter(({ offset }) => offset <= offsetNew);
    if (tails.length === 0) return undefined;
    // Removals by a flush are in the stream, but are not counted as writes.
    return { writes: Math.max(1, Math.min(...tails.map(({ writes }) => writes))), bytes };
  },
  mayJoin: ({ epoch, isCaughtUp, lagBytes, lagMs }: ShardReport, shard: Shard, silentMs: number) =>
    epoch === shard.epoch &&
    isCaughtUp &&
    lagBytes <= JOIN_LAG_BYTES &&
    lagMs <= JOIN_LAG_MS + silentMs,
  hasAll: (reached: ShardPosition, final: ShardPosition) =>
    reached.epoch === final.epoch && reached.offset >= final.offset,
  splitEpoch: (_whole: Epoch, map: Epoch) => map,
  isStale: (lagMs: number) => lagMs > STALE_AFTER_MS,
  faultsOf: (heartbeat: HeartbeatCall | undefined) => heartbeat?.dataPath,
  // Requests count where the client is connected, so a proxy weighs as much as an average primary.
  proxyWeight: (shardsLed: number, primaries: number) =>
    Math.ceil(shardsLed / Math.max(1, primaries)),
  quotaHeadroom: (times: number) => times,
});
