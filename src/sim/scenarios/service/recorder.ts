/**
 * The record of a run: every call, command and origin load, and periodic samples of the cluster.
 * Times are microseconds since the traffic began.
 */
import { CachectlError } from '../../../model/index.ts';
import type { Decision } from '../../worlds/cluster/chronicle.ts';
import type { LoadRecord } from '../../worlds/sdk/types.ts';

/**
 * How a call ended: with a cached value (`hit`, `stale`), a value from the origin (`loaded`), a
 * miss in a client without an origin (`missed`), an acknowledged write (`written`), a rejection by
 * the cluster (`refused`), or no result (`failed`).
 */
export type CallOutcome = 'hit' | 'stale' | 'loaded' | 'missed' | 'written' | 'refused' | 'failed';

export interface RecordedCall {
  readonly group: string;
  readonly tenant: string;
  readonly isRead: boolean;
  readonly atUs: number;
  readonly tookUs: number;
  readonly outcome: CallOutcome;
}

/** A command sent to a shard. One call may need none, or several. */
export interface RecordedCommand {
  readonly group: string;
  readonly tenant: string;
  readonly shard: number;
  readonly atUs: number;
  readonly tookUs: number;
  /** Whether the shard replied. A rejection counts as a reply. */
  readonly isAnswered: boolean;
  /** The error message, if it failed or was rejected. */
  readonly error?: string | undefined;
}

export interface RecordedLoad {
  readonly group: string;
  readonly tenant: string;
  readonly key: string;
  readonly atUs: number;
  /** Infinity while it is in flight. */
  readonly tookUs: number;
  readonly hasFailed: boolean;
}

export interface RecordedLoss {
  readonly tenant: string;
  /** When the lost write was acknowledged. */
  readonly atUs: number;
}

export interface RecordedJob {
  /** The queue. */
  readonly group: string;
  readonly tenant: string;
  /** When it was first pushed. */
  readonly atUs: number;
  /** Undefined: no worker started it. */
  readonly waitedUs: number | undefined;
  readonly isLost: boolean;
  readonly isRunTwice: boolean;
}

/** One node, proxy or meta peer at one moment. */
export interface MemberSample {
  readonly status: 'running' | 'paused' | 'asleep' | 'down';
  /** Whether a node has a lease, a proxy accepts requests, or a meta peer is the leader. */
  readonly isServing: boolean;
  /** Number of shards that it is the primary of, according to its own map. */
  readonly primaries: number;
  readonly usedBytes: number;
  /** The highest lag among its replicas; undefined if it has none. */
  readonly lagMs: number | undefined;
}

export interface ClusterSample {
  readonly atUs: number;
  readonly epoch: number;
  /** By name. */
  readonly members: ReadonlyMap<string, MemberSample>;
}

/** A control-plane decision, for the report's timeline. */
export interface Happening {
  readonly atUs: number;
  readonly kind: Decision['kind'];
  /** The node or peer that it is about. */
  readonly who: string | undefined;
  readonly words: string;
}

export class Recorder {
  readonly calls: RecordedCall[] = [];
  readonly commands: RecordedCommand[] = [];
  readonly loads: RecordedLoad[] = [];
  readonly samples: ClusterSample[] = [];
  readonly happenings: Happening[] = [];
  /** The groups that store sessions. */
  readonly sessionGroups = new Set<string>();
  /** Each has the time of the call that found the session missing. */
  readonly lostSessions: Array<RecordedLoss & { readonly group: string }> = [];
  losses: readonly RecordedLoss[] = [];
  jobs: readonly RecordedJob[] = [];
}

/** A view of the origin's record, which changes until the load has ended. */
export function recordedLoad(
  load: LoadRecord,
  group: string,
  tenant: string,
  beganUs: number,
): RecordedLoad {
  return {
    group,
    tenant,
    key: load.key,
    atUs: load.beganUs - beganUs,
    get tookUs() {
      return load.endedUs - load.beganUs;
    },
    get hasFailed() {
      return load.hasFailed;
    },
  };
}

export const isOfCache = ({ outcome }: Pick<RecordedCall, 'outcome'>): boolean =>
  outcome === 'hit' || outcome === 'stale';
export const hasFailed = ({ outcome }: Pick<RecordedCall, 'outcome'>): boolean =>
  outcome === 'failed' || outcome === 'refused';

/**
 * Whether the error is a rejection by a healthy shard: a quota, a guardrail, full memory without
 * eviction, or overload.
 */
export const isRefusal = (error: unknown): boolean =>
  error instanceof CachectlError &&
  (error.code === 'ERR_CACHECTL_SERVER' || error.code === 'ERR_CACHECTL_AUTH') &&
  /(?:^|: )(?:QUOTA|OOM|GUARD|OVERLOADED) /.test(error.message);

export const failureOf = (error: unknown): CallOutcome => (isRefusal(error) ? 'refused' : 'failed');
