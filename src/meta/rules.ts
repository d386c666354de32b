/**
 * The rules that keep two primaries of one shard from acting at one time, one function each:
 * docs/one-primary.md is the argument. The last two keep a tenant below its quota from being refused.
 *
 * They are given to the controller as one object, so that a test can put a mistake in the place of
 * one and see whether the oracles notice. Production knows `CONTROLLER_RULES` alone.
 */
import {
  fencesNeeded,
  grantedMs,
  heldMs,
  type Ack,
  type DeposedReport,
  STALE_AFTER_MS,
  type HeartbeatCall,
  type LeaseTimes,
  type LossBound,
  type ReachedPosition,
  type Receipt,
  type Shard,
  type ShardPosition,
  type ShardReport,
  type WitnessRecord,
  type WitnessSet,
} from '../cluster/index.ts';
import { adaptiveTimeouts } from '../runtime/index.ts';

/** What a holder of a shard has said of its copy since it was sealed. */
export type Candidate = ReachedPosition;

export interface ControllerRules {
  /** What a node is told that a lease lasts, from its sending of the heartbeat. */
  grantedMs(times: LeaseTimes): number;
  /** How long after the receipt of a heartbeat its node may hold a lease. */
  heldMs(times: LeaseTimes): number;
  /** How much longer a silent node is waited for, given the leader's lag and that of the nodes. */
  adaptiveUs(localUs: number, nodesUs: number): number;
  /**
   * How long after its election a leader declares nobody dead: its predecessor may have granted a
   * lease just before.
   */
  graceMs(times: LeaseTimes): number;
  /**
   * A heartbeat is answered once a majority has confirmed, after its receipt, that this peer leads:
   * a leader that was paused does not know that there is another.
   */
  confirmsLeadership(): boolean;
  /** A process of the same name, with an empty memory, takes the place of one that is surely over. */
  mayReplace(old: { readonly isAlive: boolean; readonly isDown: boolean }): boolean;
  /** How many witnesses of a set must refuse a dead node before its shards are reassigned. */
  fencesNeeded(witnesses: number): number;
  /** The sets that a node may rely on, if it has last reported this version. */
  fencedSets(record: WitnessRecord, reportedVersion: number): readonly WitnessSet[];
  /** How long the promises of a witness may outlive its process. */
  outlivedMs(times: LeaseTimes): number;
  /** May be promoted: it has a whole copy, be it a replica's or a learner's. */
  isWhole(candidate: Candidate): boolean;
  /** The order of preference: what was acknowledged is where (epoch, offset) is highest. */
  isBetter(one: Candidate, other: Candidate): boolean;
  /**
   * How many replicas may be missing while one of the others certainly has every acknowledged write.
   *
   * @param copies that a shard is to have, including its primary
   */
  missingAllowed(ack: Ack, copies: number): number;
  /** How long a shard waits for missing copies, given the cluster's setting. */
  failoverWaitMs(configuredMs: number): number;
  /** The most that a failover has lost, by the old primary's final report. Undefined: unknown. */
  lossBound(receipt: Receipt, report: DeposedReport | undefined): LossBound | undefined;
  /**
   * A learner that may become a member: it has a whole copy, and is hardly behind.
   *
   * @param silentMs since the last word of the shard's primary, from which on no copy hears of it
   */
  mayJoin(report: ShardReport, shard: Shard, silentMs: number): boolean;
  /** The target of a planned switch has all that its predecessor ever acknowledged. */
  hasAll(reached: ShardPosition, final: ShardPosition): boolean;
  /** Whether a replica that was last level with its primary this long ago is unhealthy. */
  isStale(lagMs: number): boolean;
  /** The broken links and refusals of a member that count for the cluster's health. */
  faultsOf(heartbeat: HeartbeatCall | undefined): HeartbeatCall['dataPath'];
  /** A proxy's weight when spare quota is divided; that of a node is the shards that it leads. */
  proxyWeight(shardsLed: number, primaries: number): number;
  /** How many times its demand a member is given beyond it, of a quota that allows `times`. */
  quotaHeadroom(times: number): number;
}

/** What is left to be sent while writes are held back, at most. */
const JOIN_LAG_BYTES = 256 * 1024;
/** That it had all a moment ago: one that hears nothing of its primary does not know what it lacks. */
const JOIN_LAG_MS = 1000;

export const CONTROLLER_RULES: ControllerRules = Object.freeze({
  grantedMs,
  heldMs,
  adaptiveUs: (localUs: number, nodesUs: number) => adaptiveTimeouts(localUs, nodesUs).nodeUs,
  graceMs: heldMs,
  confirmsLeadership: () => true,
  mayReplace: ({ isAlive, isDown }: { isAlive: boolean; isDown: boolean }) => !isAlive && isDown,
  fencesNeeded,
  fencedSets: ({ current, previous }: WitnessRecord, reportedVersion: number) =>
    previous === undefined || reportedVersion === current.version ? [current] : [current, previous],
  outlivedMs: heldMs,
  isWhole: ({ epoch }: Candidate) => epoch > 0,
  isBetter: (one: Candidate, other: Candidate) =>
    one.epoch === other.epoch ? one.offset > other.offset : one.epoch > other.epoch,
  missingAllowed: (ack: Ack, copies: number) => {
    const acknowledging = { primary: 0, replica: 1, quorum: Math.floor(copies / 2) }[ack];
    return acknowledging === 0 ? Infinity : acknowledging - 1;
  },
  failoverWaitMs: (configuredMs: number) => configuredMs,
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
  isStale: (lagMs: number) => lagMs > STALE_AFTER_MS,
  faultsOf: (heartbeat: HeartbeatCall | undefined) => heartbeat?.dataPath,
  // Requests are counted where the client is connected: as much as an average primary.
  proxyWeight: (shardsLed: number, primaries: number) =>
    Math.ceil(shardsLed / Math.max(1, primaries)),
  quotaHeadroom: (times: number) => times,
});
