/** Plots of one tenant's load, with its current quotas. */
import { useMemo, useState } from 'preact/hooks';
import type { TenantView } from '../meta/admin/index.ts';
import type { RefusalCause, TenantSample } from '../model/index.ts';
import { UNITS, type Unit } from './axes.ts';
import { Fault, Warnings } from './dialog.tsx';
import { hitPercent, timelineOf, type Value } from './history.ts';
import { MarkList, useMarks } from './mark-list.tsx';
import { Plot, type Series } from './plot.tsx';
import { usePolled } from './polled.ts';
import { SPANS, TimeControls, useTimeRange, type Span } from './time-range.tsx';

type TenantSeries = Series<TenantSample>;

const line = (label: string, value: TenantSeries['value'], color = 'accent'): TenantSeries => ({
  label,
  value,
  color,
});

const refusedBy = (cause: RefusalCause, label: string, color: string): TenantSeries =>
  line(label, ({ refusedPerSecond }) => refusedPerSecond[cause], color);

const ms = (us: Value): Value => (us === null ? null : us / 1000);

const REFUSED = line(
  'Refused',
  ({ refusedPerSecond }) => Object.values(refusedPerSecond).reduce((sum, rate) => sum + rate, 0),
  'second',
);

const CAUSES = [
  refusedBy('operations', 'Operations quota', 'second'),
  refusedBy('bandwidth', 'Bandwidth quota', 'third'),
  refusedBy('cpu', 'CPU quota', 'fourth'),
  refusedBy('connections', 'Connection quota', 'accent'),
  refusedBy('memory', 'Memory quota', 'bad'),
  refusedBy('cluster', 'Cluster faults', 'ink'),
];

type Row = readonly [title: string, Unit, readonly TenantSeries[], quota?: number | undefined];

function plotsOf(tenant: TenantView, samples: readonly TenantSample[]): Row[] {
  const { maxQps, maxMemoryBytes, maxCpu, maxBandwidthBytes, maxConnections } = tenant;
  const { count, percent, latencyMs, bytes, cores } = UNITS;
  const causes = CAUSES.filter((cause) => samples.some((sample) => cause.value(sample) !== 0));
  const executed = line('Executed', (it) => it.perSecond.operations);
  const latencies = [line('p50', (it) => ms(it.p50Us)), line('p99', (it) => ms(it.p99Us), 'third')];
  const moved = line('In and out', (it) => it.perSecond.movedBytes);
  return [
    ['Operations per second', count, [executed, REFUSED], maxQps],
    ['Hit rate', percent, [line('Hits', (it) => hitPercent(it.perSecond))]],
    ['Latency', latencyMs, latencies],
    ['Memory', bytes, [line('Used', (it) => it.bytes)], maxMemoryBytes],
    ['Refusals per second', count, causes.length > 0 ? causes : [REFUSED]],
    ['CPU cores', cores, [line('Used', (it) => it.perSecond.cpuUs / 1e6)], maxCpu],
    ['Evictions per second', count, [line('Keys', (it) => it.perSecond.evicted)]],
    ['Bytes per second', bytes, [moved], maxBandwidthBytes],
    ['Connections', count, [line('Open', (it) => it.connections)], maxConnections],
  ];
}

interface Props {
  readonly tenant: TenantView;
  /** The token is restricted to this tenant. */
  readonly isRestricted: boolean;
}

export function TenantPlots({ tenant, isRestricted }: Props) {
  const marks = useMarks(!isRestricted);
  const [span, setSpan] = useState<Span>('minutes');
  const path = `v1/tenants/${tenant.name}/history?span=${span}`;
  const { answer, error } = usePolled<'tenant.history'>(path, SPANS[span].pollMs);
  const timeline = useMemo(() => timelineOf(answer?.samples ?? []), [answer]);
  const time = useTimeRange(span, answer?.nowMs ?? 0);
  if (answer === undefined) return error === undefined ? null : <Fault {...{ error }} />;
  return (
    <section aria-label={SPANS[span].title}>
      <Warnings warnings={answer.warnings} />
      <TimeControls {...{ span, time }} onSpan={setSpan} />
      <div class="plots">
        {plotsOf(tenant, answer.samples).map(([title, unit, series, quota]) => (
          <Plot key={title} {...{ title, unit, series, quota, timeline, time, marks }} />
        ))}
      </div>
      <MarkList {...{ marks }} range={time.range} />
      <p class="quiet note">
        A gap has no data. In a shaded interval, some nodes or proxies did not report.
      </p>
    </section>
  );
}
