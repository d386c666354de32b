/**
 * The measures that expectations can name, each with its description and its computation from the
 * record. A call counts in the phase in which it ended.
 */
import {
  hasFailed,
  isOfCache,
  type Recorder,
  type RecordedCall,
  type RecordedCommand,
  type RecordedJob,
  type RecordedLoad,
} from './recorder.ts';

/** The part of a run to measure. */
export interface Scope {
  readonly fromUs: number;
  readonly toUs: number;
  /** A tenant or a group of clients; undefined: all. */
  readonly who?: string;
}

/** A distribution, from which a statistic such as `.p50` or `.max` is selected. */
type Spread = readonly number[];

export interface Measure {
  readonly about: string;
  /** Undefined: there was nothing to measure. */
  readonly of: (recorder: Recorder, scope: Scope) => number | Spread | undefined;
}

interface Named {
  readonly atUs: number;
  readonly tookUs?: number;
  readonly group?: string;
  readonly tenant?: string;
}

const isIn = ({ fromUs, toUs, who }: Scope): ((one: Named) => boolean) => {
  return (one) =>
    endOf(one) >= fromUs &&
    endOf(one) < toUs &&
    (who === undefined || who === one.group || who === one.tenant);
};

const endOf = ({ atUs, tookUs = 0 }: Named): number => atUs + tookUs;

const callsIn = ({ calls }: Recorder, scope: Scope): RecordedCall[] => calls.filter(isIn(scope));

/** A load counts in the phase in which it began, because it may never end. */
const loadsIn = ({ loads }: Recorder, scope: Scope): RecordedLoad[] =>
  loads.filter(({ atUs, group, tenant }) => isIn(scope)({ atUs, group, tenant }));

/** A job counts in the phase in which it was pushed. */
const jobsIn = ({ jobs }: Recorder, scope: Scope): RecordedJob[] => jobs.filter(isIn(scope));

const countOf = <T>(all: readonly T[], isMeant: (one: T) => boolean): number | undefined =>
  all.length === 0 ? undefined : all.filter(isMeant).length;

function part(
  recorder: Recorder,
  scope: Scope,
  isOfAll: (call: RecordedCall) => boolean,
  isMeant: (call: RecordedCall) => boolean,
): number | undefined {
  const all = callsIn(recorder, scope).filter(isOfAll);
  return all.length === 0 ? undefined : all.filter(isMeant).length / all.length;
}

const isAny = (): boolean => true;
const isRead = (call: RecordedCall): boolean => call.isRead;

export const MEASURES = {
  hitRate: {
    about:
      'fraction of reads served by the cache, including stale values; a failed read is not a hit',
    of: (recorder, scope) => part(recorder, scope, isRead, isOfCache),
  },
  staleRate: {
    about: 'fraction of reads that got a stale value',
    of: (recorder, scope) => part(recorder, scope, isRead, ({ outcome }) => outcome === 'stale'),
  },
  failureRate: {
    about: 'fraction of calls that got no reply or were rejected',
    of: (recorder, scope) => part(recorder, scope, isAny, hasFailed),
  },
  failedCalls: {
    about: 'calls that got no reply or were rejected',
    of: (recorder, scope) => countOf(callsIn(recorder, scope), hasFailed),
  },
  writeFailureRate: {
    about: 'fraction of writes that got no reply or were rejected',
    of: (recorder, scope) => part(recorder, scope, (call) => !call.isRead, hasFailed),
  },
  refusedRate: {
    about: 'fraction of calls that the cluster rejected, for example over a quota',
    of: (recorder, scope) => part(recorder, scope, isAny, ({ outcome }) => outcome === 'refused'),
  },
  callsPerSecond: {
    about: 'calls that were answered',
    of: (recorder, scope) => {
      const calls = callsIn(recorder, scope);
      const answered = calls.filter((call) => !hasFailed(call)).length;
      return calls.length === 0 ? undefined : (answered * 1e6) / (scope.toUs - scope.fromUs);
    },
  },
  latencyMs: {
    about: 'how long calls took',
    of: (recorder, scope) => callsIn(recorder, scope).map(({ tookUs }) => tookUs / 1000),
  },
  unavailableMs: {
    about:
      'longest time that each shard answered no client; a rejection counts as an answer, and the origin is ignored',
    of: unavailableMs,
  },
  originLoads: {
    about: 'loads sent to the origin',
    of: (recorder, scope) =>
      callsIn(recorder, scope).some(isRead) ? loadsIn(recorder, scope).length : undefined,
  },
  originLoadsPerSecond: { about: 'loads sent to the origin in each second', of: loadsPerSecond },
  originLatencyMs: {
    about:
      'how long the origin took for loads, queueing included, even if the client had timed out',
    of: (recorder, scope) => {
      const { toUs } = scope;
      const times = loadsIn(recorder, scope).map(({ atUs, tookUs }) =>
        tookUs === Infinity ? toUs - atUs : tookUs,
      );
      if (times.length === 0) return callsIn(recorder, scope).some(isRead) ? 0 : undefined;
      return times.map((us) => us / 1000);
    },
  },
  loadsPerKey: {
    about: 'loads per loaded key',
    of: (recorder, scope) => {
      const loads = new Map<string, number>();
      for (const { key } of loadsIn(recorder, scope)) {
        loads.set(key, (loads.get(key) ?? 0) + 1);
      }
      if (loads.size === 0) return callsIn(recorder, scope).some(isRead) ? 0 : undefined;
      return [...loads.values()];
    },
  },
  loadsAtOnce: { about: 'peak number of concurrent loads', of: loadsAtOnce },
  ackedWritesLost: {
    about: 'acknowledged writes that were later missing, among those of continuous probe clients',
    of: ({ losses }, scope) => losses.filter(isIn(scope)).length,
  },
  sessionsLost: {
    about: 'sessions that a call found missing before their TTL had run out',
    of: (recorder, scope) =>
      callsIn(recorder, scope).some(({ group }) => recorder.sessionGroups.has(group))
        ? recorder.lostSessions.filter(isIn(scope)).length
        : undefined,
  },
  jobsLost: {
    about: 'acknowledged jobs that no worker finished, and that are no longer queued at the end',
    of: (recorder, scope) => countOf(jobsIn(recorder, scope), ({ isLost }) => isLost),
  },
  jobsRunTwice: {
    about:
      'jobs that workers started more than once, or would with what is still queued at the end',
    of: (recorder, scope) => countOf(jobsIn(recorder, scope), ({ isRunTwice }) => isRunTwice),
  },
  jobWaitMs: {
    about: 'time from the push of a job until a worker first started it',
    of: (recorder, scope) =>
      jobsIn(recorder, scope).flatMap(({ waitedUs }) =>
        waitedUs === undefined ? [] : waitedUs / 1000,
      ),
  },
  replicationLagMs: {
    about: "replication lag of each node's replicas",
    of: ({ samples }, scope) =>
      samples
        .filter(isIn({ fromUs: scope.fromUs, toUs: scope.toUs }))
        .flatMap(({ members }) => [...members.values()])
        .flatMap(({ lagMs }) => (lagMs === undefined ? [] : [lagMs])),
  },
  failovers: {
    about: 'shards that failed over because their node died',
    of: ({ happenings }, scope) =>
      happenings.filter(
        ({ atUs, kind }) => kind === 'failover' && atUs >= scope.fromUs && atUs < scope.toUs,
      ).length,
  },
} as const satisfies Readonly<Record<string, Measure>>;

export type MeasureName = keyof typeof MEASURES;

export const STATISTICS = ['min', 'p50', 'p95', 'p99', 'max'] as const;
export type Statistic = (typeof STATISTICS)[number];

/**
 * @param statistic applies if the measure is a distribution
 * @returns undefined if there was nothing to measure
 */
export function measure(
  recorder: Recorder,
  name: MeasureName,
  scope: Scope,
  statistic: Statistic = 'max',
): number | undefined {
  const found = MEASURES[name].of(recorder, scope);
  return typeof found === 'object' ? statisticOf(found, statistic) : found;
}

/** @returns undefined if the distribution is empty */
export function statisticOf(spread: Spread, statistic: Statistic): number | undefined {
  if (spread.length === 0) return undefined;
  const sorted = spread.toSorted((a, b) => a - b);
  const parts = { min: 0, p50: 0.5, p95: 0.95, p99: 0.99, max: 1 };
  return sorted[Math.max(0, Math.ceil(sorted.length * parts[statistic]) - 1)];
}

/** An interval in which a shard had commands outstanding and answered none. */
export interface Gap {
  readonly shard: number;
  readonly fromUs: number;
  /** Infinity if the shard never answered again. */
  readonly toUs: number;
}

/**
 * The intervals from a sent command to the next reply, however short, by shard and then by time.
 */
export function gapsOf(commands: readonly RecordedCommand[]): Gap[] {
  const byShard = new Map<number, RecordedCommand[]>();
  for (const command of commands) {
    const own = byShard.get(command.shard);
    if (own === undefined) byShard.set(command.shard, [command]);
    else own.push(command);
  }
  return [...byShard].flatMap(([shard, own]) => {
    const answered = own.filter(({ isAnswered }) => isAnswered);
    const answeredUs = answered.map(endOf).toSorted((a, b) => a - b);
    const gaps: Gap[] = [];
    let next = 0;
    let toUs = -Infinity;
    for (const { atUs: fromUs } of own.toSorted((a, b) => a.atUs - b.atUs)) {
      if (fromUs < toUs) continue;
      while (next < answeredUs.length && answeredUs[next] < fromUs) next += 1;
      toUs = answeredUs.at(next) ?? Infinity;
      gaps.push({ shard, fromUs, toUs });
    }
    return gaps;
  });
}

/** The longest gap of each shard, clipped to the scope. */
function unavailableMs({ commands }: Recorder, scope: Scope): Spread {
  const isMeant = isIn({ ...scope, fromUs: -Infinity, toUs: Infinity });
  const worst = new Map<number, number>();
  for (const { shard, fromUs, toUs } of gapsOf(commands.filter(isMeant))) {
    const withinUs = Math.min(toUs, scope.toUs) - Math.max(fromUs, scope.fromUs);
    if (withinUs >= 0) worst.set(shard, Math.max(worst.get(shard) ?? 0, withinUs / 1000));
  }
  return [...worst.values()];
}

/** Seconds count from the start of the scope, up to its last read or load. */
function loadsPerSecond(recorder: Recorder, scope: Scope): Spread {
  const secondOf = (atUs: number): number => Math.floor((atUs - Math.max(0, scope.fromUs)) / 1e6);
  const lastRead = callsIn(recorder, scope).findLast(isRead);
  if (lastRead === undefined) return [];
  const counts = Array.from({ length: secondOf(endOf(lastRead)) + 1 }, () => 0);
  for (const { atUs } of loadsIn(recorder, scope)) {
    while (counts.length <= secondOf(atUs)) counts.push(0);
    counts[secondOf(atUs)] += 1;
  }
  return counts;
}

function loadsAtOnce(recorder: Recorder, scope: Scope): number | undefined {
  if (!callsIn(recorder, scope).some(isRead)) return undefined;
  const edges = loadsIn(recorder, scope)
    .flatMap(({ atUs, tookUs }) => [
      { atUs, change: 1 },
      { atUs: atUs + tookUs, change: -1 },
    ])
    .sort((a, b) => a.atUs - b.atUs || a.change - b.change);
  let now = 0;
  let most = 0;
  for (const { change } of edges) {
    now += change;
    most = Math.max(most, now);
  }
  return most;
}
