/** What a failure did to each tenant in one run, in plain data at the scale of the simulation. */
import type { Raw } from '../scenario-source.ts';
import { compile } from '../service/compile.ts';
import { measure } from '../service/measures.ts';
import { recordRun } from '../service/record.ts';
import { hasFailed, isOfCache, type RecordedCall, type Recorder } from '../service/recorder.ts';
import { serviceFileSchema } from '../service/schema.ts';

export interface Trial {
  /** A valid scenario. */
  readonly raw: Raw;
  readonly seed: number;
  /** When the failure begins. */
  readonly atMs: number;
  /** A group that is not measured. */
  readonly ignored: string | undefined;
}

export interface Impact {
  readonly tenant: string;
  /** The longest outage: from a request that got no answer to the last one that followed it. */
  readonly downtimeMs: number;
  /** Whether that outage lasted until the end of the run. */
  readonly isStillDown: boolean;
  /** Fractions of the reads and writes that failed during that outage. */
  readonly failedReadShare: number;
  readonly failedWriteShare: number;
  /** Calls that got no answer or were rejected. */
  readonly failedCalls: number;
  readonly rejectedShare: number;
  readonly lostWrites: number;
  readonly jobsLost: number | undefined;
  readonly jobsRunTwice: number | undefined;
  /** Loads in the busiest second. */
  readonly originPeak: number;
  readonly loadsPerKey: number;
  /** The hit rate before the failure, less that at the end of the run. */
  readonly hitRateDrop: number;
}

export interface Impacts {
  readonly tenants: readonly Impact[];
  /** A checker of the simulator that failed, with its message. */
  readonly violation: string | undefined;
}

const SECOND_US = 1_000_000;
/** Failures that are closer than this belong to one outage. */
const SAME_OUTAGE_US = 1.5 * SECOND_US;
/** What is looked at as the end of a run. */
const END_US = 1.5 * SECOND_US;

export async function simulateImpact({ raw, seed, atMs, ignored }: Trial): Promise<Impacts> {
  const service = serviceFileSchema.parse(raw);
  const { result, recorder } = await recordRun(compile({ service, raw }, seed));
  const users = [...Object.values(service.traffic), ...Object.values(service.queues)];
  const window = { fromUs: atMs * 1000, toUs: service.lasts * 1000 };
  const { failure } = result;
  return {
    tenants: [...new Set(users.map(({ tenant }) => tenant))].map((tenant) =>
      impactOn(recorder, tenant, ignored, window),
    ),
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
  ignored: string | undefined,
  window: Span,
): Impact {
  const isOwn = (one: { readonly tenant: string; readonly group: string }): boolean =>
    one.tenant === tenant && one.group !== ignored;
  const isAfter = ({ atUs }: { readonly atUs: number }): boolean => atUs >= window.fromUs;
  const all = recorder.calls.filter(isOwn);
  const calls = all.filter(isAfter);
  const outage = longestOutage(recorder.commands.filter((one) => isOwn(one) && !one.isAnswered));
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
    downtimeMs: Math.round((outage.toUs - outage.fromUs) / 1000),
    isStillDown: outage.toUs > window.toUs - SECOND_US / 2,
    failedReadShare: shareOf(during.filter(isRead), hasFailed),
    failedWriteShare: shareOf(
      during.filter((one) => !isRead(one)),
      hasFailed,
    ),
    failedCalls: calls.filter(hasFailed).length,
    rejectedShare: shareOf(calls, ({ outcome }) => outcome === 'refused'),
    lostWrites: recorder.losses.filter((loss) => loss.tenant === tenant).length,
    jobsLost: measure(recorder, 'jobsLost', scope),
    jobsRunTwice: measure(recorder, 'jobsRunTwice', scope),
    originPeak: busiestSecond(loads.map(({ atUs }) => atUs)),
    loadsPerKey: [...byKey.values()].reduce((most, own) => Math.max(most, own.length), 0),
    hitRateDrop: last.length === 0 ? 0 : shareOf(before, isOfCache) - shareOf(last, isOfCache),
  };
}

const isRead = (call: RecordedCall): boolean => call.isRead;

/**
 * Unlike the measure `unavailableMs`, this also sees a shard that answers reads and fails writes.
 */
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
