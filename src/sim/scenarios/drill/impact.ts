/** What a failure did to each tenant in one run, in plain data at the scale of the simulation. */
import type { Raw } from '../scenario-source.ts';
import { compile } from '../service/compile.ts';
import { measure } from '../service/measures.ts';
import { recordRun } from '../service/record.ts';
import { hasFailed, isOfCache, type RecordedCall, type Recorder } from '../service/recorder.ts';
import { serviceFileSchema } from '../service/schema.ts';
import { seriesOf, type Series } from '../service/series.ts';
import { isNode } from '../../worlds/cluster/scenario.ts';
import { tenantsOf, workloadsOf } from './plan.ts';

export interface Trial {
  /** A valid scenario. */
  readonly raw: Raw;
  readonly seed: number;
  /** When the failure begins. */
  readonly atMs: number;
  /** For how long after that rejections are not counted. */
  readonly graceMs: number;
  /** A group that is not measured. */
  readonly ignored: string | undefined;
}

export interface Impact {
  readonly tenant: string;
  /** Calls since the failure began. */
  readonly calls: number;
  /** Whether any request got no answer, or was stalled. */
  readonly isAffected: boolean;
  /** The longest outage: from a request that got no answer to the last one that followed it. */
  readonly downtimeMs: number;
  /** Whether that outage lasted until the end of the run. */
  readonly isStillDown: boolean;
  /** Fractions of the reads and writes that failed during that outage. */
  readonly failedReadShare: number;
  readonly failedWriteShare: number;
  /** Whether writes failed with `-NOREPLICAS`. */
  readonly lacksReplicas: boolean;
  /** Calls that got no answer or were rejected. */
  readonly failedCalls: number;
  /** Calls that were rejected after the grace period. */
  readonly rejectedCalls: number;
  /** The quota or guardrail that rejected most of them; `max-memory` for any `-OOM`. */
  readonly rejectedBy: string | undefined;
  readonly lostWrites: number;
  readonly jobsLost: number | undefined;
  readonly jobsRunTwice: number | undefined;
  /** Loads in the busiest second. */
  readonly originPeak: number;
  /** Loads per second before the failure. */
  readonly originBefore: number;
  readonly loadsPerKey: number;
  /** The hit rate before the failure, less that at the end of the run. */
  readonly hitRateDrop: number;
  /** For the timeline of the report. */
  readonly series: readonly Series[];
}

export interface Impacts {
  readonly tenants: readonly Impact[];
  /** A checker of the simulator that failed, with its message. */
  readonly violation: string | undefined;
  /** Nodes that were running but not serving at the end. */
  readonly fencedNodes: number;
  readonly cluster: Pick<Recorder, 'samples' | 'happenings'>;
}

const SECOND_US = 1_000_000;
/** Failures that are closer than this belong to one outage. */
const SAME_OUTAGE_US = 1.5 * SECOND_US;
/** A call that takes this long has waited for a failover. */
const STALLED_US = SECOND_US / 2;
const SLICE_MS = 250;
/** The last part of a run, in which the hit rate is compared with that before the failure. */
const END_US = 1.5 * SECOND_US;

export async function simulateImpact(trial: Trial): Promise<Impacts> {
  const { raw, seed, atMs } = trial;
  const service = serviceFileSchema.parse(raw);
  const { result, recorder } = await recordRun(compile({ service, raw }, seed));
  const window = { fromUs: atMs * 1000, toUs: service.lasts * 1000 };
  const { failure } = result;
  const { samples, happenings } = recorder;
  return {
    tenants: tenantsOf(workloadsOf(service)).map((tenant) =>
      impactOn(recorder, tenant, trial, window),
    ),
    fencedNodes: [...(samples.at(-1)?.members ?? [])].filter(
      ([name, { status, isServing }]) => isNode(name) && status === 'running' && !isServing,
    ).length,
    cluster: { samples, happenings },
    violation: failure && `${failure.oracle}: ${failure.sentence}`,
  };
}

interface Span {
  readonly fromUs: number;
  readonly toUs: number;
}

const shareOf = <T>(all: readonly T[], is: (one: T) => boolean): number =>
  all.length === 0 ? 0 : all.filter(is).length / all.length;

function impactOn(
  recorder: Recorder,
  tenant: string,
  { ignored, graceMs }: Trial,
  window: Span,
): Impact {
  const isOwn = (one: { readonly tenant: string; readonly group: string }): boolean =>
    one.tenant === tenant && one.group !== ignored;
  const isAfter = ({ atUs }: { readonly atUs: number }): boolean => atUs >= window.fromUs;
  const all = recorder.calls.filter(isOwn);
  const calls = all.filter(isAfter);
  const commands = recorder.commands.filter(isOwn);
  const unanswered = commands.filter(({ isAnswered }) => !isAnswered);
  const outage = longestOutage(unanswered);
  const isJudged = ({ atUs }: { readonly atUs: number }): boolean =>
    atUs >= window.fromUs + graceMs * 1000;
  const rejections = commands.filter((one) => one.isAnswered && isJudged(one));
  const during = calls.filter(({ atUs }) => atUs >= outage.fromUs && atUs < outage.toUs);
  const loads = recorder.loads.filter((one) => isOwn(one) && isAfter(one));
  const byKey = Map.groupBy(loads, ({ key }) => key);
  const reads = all.filter(isRead);
  const [before, last] = [
    reads.filter((one) => !isAfter(one)),
    reads.filter(({ atUs }) => atUs >= window.toUs - END_US),
  ];
  const scope = { fromUs: 0, toUs: Infinity, who: tenant };
  return {
    tenant,
    calls: calls.length,
    isAffected:
      unanswered.length > 0 ||
      calls.some(({ tookUs, outcome }) => tookUs > STALLED_US && outcome !== 'loaded'),
    lacksReplicas: unanswered.some(({ error }) => error?.includes('NOREPLICAS')),
    downtimeMs: Math.round((outage.toUs - outage.fromUs) / 1000),
    isStillDown: outage.toUs > window.toUs - SECOND_US / 2,
    failedReadShare: shareOf(during.filter(isRead), hasFailed),
    failedWriteShare: shareOf(
      during.filter((one) => !isRead(one)),
      hasFailed,
    ),
    failedCalls: calls.filter(hasFailed).length,
    rejectedCalls: calls.filter((call) => call.outcome === 'refused' && isJudged(call)).length,
    rejectedBy: commonest(rejections.flatMap(({ error }) => limitIn(error ?? '') ?? [])),
    lostWrites: recorder.losses.filter((loss) => loss.tenant === tenant).length,
    jobsLost: measure(recorder, 'jobsLost', scope),
    jobsRunTwice: measure(recorder, 'jobsRunTwice', scope),
    originPeak: busiestSecond(loads.map(({ atUs }) => atUs)),
    originBefore:
      (recorder.loads.filter((one) => isOwn(one) && !isAfter(one)).length * SECOND_US) /
      Math.max(SECOND_US, window.fromUs),
    series: seriesOf(
      recorder,
      window.toUs / 1000,
      Math.ceil(window.toUs / 1000 / SLICE_MS),
      tenant,
    ),
    loadsPerKey: [...byKey.values()].reduce((most, own) => Math.max(most, own.length), 0),
    hitRateDrop: last.length === 0 ? 0 : shareOf(before, isOfCache) - shareOf(last, isOfCache),
  };
}

const isRead = (call: RecordedCall): boolean => call.isRead;

const QUOTAS: Readonly<Record<string, string>> = {
  ops: 'max-qps',
  bandwidth: 'max-bandwidth',
  connections: 'max-connections',
};

/** The limit that an error message names. */
function limitIn(error: string): string | undefined {
  const [, code, detail] = /(?:^|: )(QUOTA|GUARD|OOM|OVERLOADED) ([a-z-]*)/.exec(error) ?? [];
  if (code === 'QUOTA') return QUOTAS[detail];
  if (code === 'OOM') return 'max-memory';
  return code === 'OVERLOADED' ? 'overload' : detail;
}

const commonest = (all: readonly string[]): string | undefined =>
  [...Map.groupBy(all, (one) => one).values()]
    .toSorted((one, other) => other.length - one.length)
    .at(0)?.[0];

/** Unlike the measure `unavailableMs`, this also sees a shard that answers reads and fails writes. */
function longestOutage(
  failed: ReadonlyArray<{ readonly atUs: number; readonly tookUs: number }>,
): Span {
  let longest: Span = { fromUs: 0, toUs: 0 };
  let current: Span = { fromUs: -Infinity, toUs: -Infinity };
  for (const { atUs, tookUs } of failed.toSorted((one, other) => one.atUs - other.atUs)) {
    const fromUs = atUs - current.toUs < SAME_OUTAGE_US ? current.fromUs : atUs;
    current = { fromUs, toUs: Math.max(current.toUs, atUs + tookUs) };
    if (current.toUs - fromUs > longest.toUs - longest.fromUs) longest = current;
  }
  return longest;
}

function busiestSecond(timesUs: readonly number[]): number {
  const sorted = timesUs.toSorted((one, other) => one - other);
  let [first, most] = [0, 0];
  for (const [last, atUs] of sorted.entries()) {
    while (sorted[first] <= atUs - SECOND_US) first++;
    most = Math.max(most, last - first + 1);
  }
  return most;
}
