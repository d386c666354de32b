/** Plots of the cluster's load. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { ObjectiveView } from '../meta/admin/index.ts';
import { UNITS, type Unit } from './axes.ts';
import type { EventMark } from './event-marks.ts';
import { clusterIntervals, hitPercent, timelineOf, type Interval, type Value } from './history.ts';
import { MarkList, useMarks } from './mark-list.tsx';
import { goodShare } from './objectives.ts';
import { Plot, type Series } from './plot.tsx';
import { usePolled } from './polled.ts';
import { SPANS, TimeControls, useTimeRange, type Span, type TimeRange } from './time-range.tsx';

type Sample = ReturnType<typeof clusterIntervals>[number];

type NodeSample = NonNullable<Sample['nodes']>[number];

interface Row {
  readonly title: string;
  readonly unit: Unit;
  readonly label: string;
  readonly value: (sample: Sample) => Value;
  /** Gives a series for each node. */
  readonly ofNode?: (node: NodeSample) => Value;
  /** The nodes' series replace the cluster's. */
  readonly isRedundant?: true;
}

const ms = (us: Value = null): Value => (us === null ? null : us / 1000);

/** A figure of each node, and their total. */
function totalRow(title: string, unit: Unit, field: 'opsPerSecond' | 'usedBytes'): Row {
  return { title, unit, label: 'All nodes', value: (it) => it[field], ofNode: (it) => it[field] };
}

const ROWS: readonly Row[] = [
  totalRow('Operations per second', UNITS.count, 'opsPerSecond'),
  {
    title: 'Latency of GET and SET, p99',
    unit: UNITS.latencyMs,
    label: 'Slowest node',
    value: (it) => ms(it.p99Us),
    ofNode: (it) => ms(it.p99Us),
    isRedundant: true,
  },
  { title: 'Hit rate', unit: UNITS.percent, label: 'All reads', value: hitPercent },
  totalRow('Memory in use', UNITS.bytes, 'usedBytes'),
  {
    title: 'Evictions per second',
    unit: UNITS.count,
    label: 'All nodes',
    value: (it) => (1000 * it.evicted) / it.forMs,
  },
  {
    title: 'Replication lag',
    unit: UNITS.lagMs,
    label: 'Slowest replica',
    value: (it) => it.lagMs,
  },
];

/** No red, which marks failures. */
const NODE_COLORS = ['second', 'third', 'fourth', 'fifth', 'sixth', 'seventh', 'ink'];

function seriesOf(row: Row, names: readonly string[]): Array<Series<Sample>> {
  const { label, value, ofNode, isRedundant = false } = row;
  const whole = { label, value, color: 'accent' };
  if (ofNode === undefined || names.length === 0) return [whole];
  const nodes = names.map((name, at) => ({
    label: name,
    color: NODE_COLORS[at % NODE_COLORS.length],
    value: (sample: Sample) => {
      const node = sample.nodes?.find((it) => it.name === name);
      return node === undefined ? null : ofNode(node);
    },
  }));
  return isRedundant ? nodes : [whole, ...nodes];
}

/** The nodes of all samples, or none if the latest has none, as in a cluster that has grown large. */
function nodeNames(samples: readonly Pick<Sample, 'nodes'>[]): string[] {
  if (samples.at(-1)?.nodes === undefined) return [];
  const names = new Set(samples.flatMap(({ nodes = [] }) => nodes.map(({ name }) => name)));
  return [...names].toSorted((one, other) => one.localeCompare(other, 'en', { numeric: true }));
}

/** The interval at which `live.ts` polls the objectives. */
const OBJECTIVES_MS = 5000;
/** An hour. */
const OBJECTIVE_SAMPLES_MAX = 720;

type Objectives = readonly ObjectiveView[] | undefined;

export function Plots({ objectives }: { readonly objectives: Objectives }) {
  const [span, setSpan] = useState<Span>('minutes');
  const { pollMs } = SPANS[span];
  const recentPath = `v1/history?span=${span === 'minutes' ? span : 'hour'}`;
  const recent = usePolled<'cluster.history'>(recentPath, pollMs).answer;
  const day = usePolled<'cluster.history'>(
    span === 'day' ? 'v1/history' : undefined,
    pollMs,
  ).answer;
  const timeline = useMemo(
    () =>
      timelineOf(
        clusterIntervals(span === 'day' ? (day?.samples ?? []) : [], recent?.samples ?? []),
      ),
    [span, day, recent],
  );
  // The day's samples have no nodes.
  const names = span === 'day' ? [] : nodeNames(recent?.samples ?? []);
  const marks = useMarks();
  const [openedMs] = useState(() => Date.now());
  const time = useTimeRange(span, recent?.nowMs ?? recent?.samples.at(-1)?.atMs ?? openedMs);
  return (
    <section aria-label={SPANS[span].title}>
      <TimeControls {...{ span, time }} onSpan={setSpan} />
      <div class="plots">
        {ROWS.map((row) => (
          <Plot
            key={row.title}
            title={row.title}
            unit={row.unit}
            series={seriesOf(row, names)}
            {...{ timeline, time, marks }}
          />
        ))}
        <ObjectivePlot {...{ objectives, time, marks }} />
      </div>
      <MarkList {...{ marks }} range={time.range} />
    </section>
  );
}

interface ObjectiveProps {
  readonly objectives: Objectives;
  readonly time: TimeRange;
  readonly marks: readonly EventMark[];
}

/** The peers keep no history of the latency objectives, so this begins when the page is opened. */
function ObjectivePlot({ objectives, time, marks }: ObjectiveProps) {
  const [samples, setSamples] = useState<ReadonlyArray<Interval & { share: number }>>([]);
  useEffect(() => {
    const shares = (objectives ?? []).flatMap((one) =>
      one.kind === 'latency' ? (goodShare(one) ?? []) : [],
    );
    if (shares.length === 0) return;
    const atMs = Date.now() - OBJECTIVES_MS;
    const sample = { atMs, forMs: OBJECTIVES_MS, share: Math.min(...shares) };
    setSamples((before) => [...before, sample].slice(-OBJECTIVE_SAMPLES_MAX));
  }, [objectives]);
  const timeline = useMemo(() => timelineOf(samples), [samples]);
  if (samples.length === 0) return null;
  return (
    <Plot
      title="Calls within threshold"
      unit={UNITS.percent}
      series={[{ label: 'Worst tenant', color: 'accent', value: ({ share }) => 100 * share }]}
      {...{ timeline, time, marks }}
    />
  );
}
