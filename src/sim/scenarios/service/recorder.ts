/**
 * What a run of a scenario measures: each call of a service and each load of its origin, and how the
 * cluster is, looked at every so often. Times are microseconds from when traffic began.
 */
import { CachectlError } from '../../../model/index.ts';
import type { Decision } from '../../worlds/cluster/chronicle.ts';

/**
 * How a call ended: with a value of the cache, fresh or stale; with one of the origin; with none, of a
 * client that knows no origin; as a write; refused by the cluster; or without an answer.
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

/** What a client asked a shard for. A call of a service may need none, or several. */
export interface RecordedCommand {
  readonly group: string;
  readonly tenant: string;
  readonly shard: number;
  readonly atUs: number;
  readonly tookUs: number;
  /** Whether the shard gave an answer, be it a refusal. */
  readonly isAnswered: boolean;
}

export interface RecordedLoad {
  readonly group: string;
  readonly tenant: string;
  readonly key: string;
  readonly atUs: number;
  /** Infinity while it goes on. */
  readonly tookUs: number;
  readonly hasFailed: boolean;
}

export interface RecordedLoss {
  readonly tenant: string;
  /** When the write that is lost was acknowledged. */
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
  /** A node with a lease; a proxy that takes requests; the meta peer that leads. */
  readonly isServing: boolean;
  /** Shards that it is the primary of, by its own map. */
  readonly primaries: number;
  readonly usedBytes: number;
  /** The lag of its replica that is furthest behind; undefined where it has none. */
  readonly lagMs: number | undefined;
}

export interface ClusterSample {
  readonly atUs: number;
  readonly epoch: number;
  /** By name. */
  readonly members: ReadonlyMap<string, MemberSample>;
}

/** Something that happened at one moment, for whoever reads the story. */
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
  /** Each at the time of the call that found it missing. */
  readonly lostSessions: Array<RecordedLoss & { readonly group: string }> = [];
  losses: readonly RecordedLoss[] = [];
  jobs: readonly RecordedJob[] = [];
}

export const isOfCache = ({ outcome }: Pick<RecordedCall, 'outcome'>): boolean =>
  outcome === 'hit' || outcome === 'stale';
export const hasFailed = ({ outcome }: Pick<RecordedCall, 'outcome'>): boolean =>
  outcome === 'failed' || outcome === 'refused';

/**
 * Whether a shard says no to what it could do: over a quota, against a guardrail, or full where nothing may
 * be evicted.
 */
export const isRefusal = (error: unknown): boolean =>
  error instanceof CachectlError &&
  (error.code === 'ERR_CACHECTL_SERVER' || error.code === 'ERR_CACHECTL_AUTH') &&
  /(?:^|: )(?:QUOTA|OOM|GUARD|OVERLOADED) /.test(error.message);

export const failureOf = (error: unknown): CallOutcome => (isRefusal(error) ? 'refused' : 'failed');
