/** A time series plot. Its legend has the values under the pointer, or else the latest shown. */
import { useEffect, useRef, useState } from 'preact/hooks';
import UPlot from 'uplot';
import { ticksOf, type Unit } from './axes.ts';
import type { EventMark } from './event-marks.ts';
import { clockTime } from './format.ts';
import { columnOf, type Interval, type Timeline, type Value } from './history.ts';
import { HEIGHT_PX, optionsOf, type Scene } from './plot-canvas.ts';
import type { TimeRange } from './time-range.tsx';

/** A quota that is this many times the highest value would flatten the series. */
const QUOTA_FACTOR_MAX = 10;
/** The latest sample counts as current for this long after its end. */
const CURRENT_MS = 20_000;

export interface Series<Sample> {
  readonly label: string;
  /** The name of a CSS variable. */
  readonly color: string;
  value(sample: Sample): Value;
}

interface Props<Sample> {
  readonly title: string;
  readonly unit: Unit;
  readonly timeline: Timeline<Sample>;
  readonly series: ReadonlyArray<Series<Sample>>;
  readonly quota?: number | undefined;
  readonly time: TimeRange;
  readonly marks: readonly EventMark[];
}

export function Plot<Sample extends Interval>(props: Props<Sample>) {
  const { title, unit, timeline, series, quota, time, marks } = props;
  const { at, samples, partial } = timeline;
  const { range } = time;
  const [pointed, setPointed] = useState<number>();
  const columns = series.map((one) => columnOf(timeline, (sample) => one.value(sample)));
  // The lines continue to the nearest samples outside the range.
  const drawn = at.flatMap((_, i) =>
    (at[i + 1] ?? at[i]) >= range[0] && (at[i - 1] ?? at[i]) <= range[1] ? [i] : [],
  );
  const highest = Math.max(0, ...columns.flatMap((values) => drawn.map((i) => values[i] ?? 0)));
  const isAbove = quota !== undefined && highest > 0 && quota > QUOTA_FACTOR_MAX * highest;
  const line = isAbove ? undefined : quota;
  const place = useCanvas(series.map(({ color }) => color).join(' '), at, columns, {
    ...{ range, partial, marks, quota: line, format: (value) => unit.format(value) },
    ticks: ticksOf(unit, Math.max(highest, 1.05 * (line ?? 0))),
    onZoom: (to) => time.zoom(to),
    onPoint: setPointed,
  });
  const last = at.findLastIndex((second) => second <= range[1]);
  const { atMs = 0, forMs = 0 } = samples[last] ?? {};
  const isCurrent = atMs + forMs + Math.max(forMs, CURRENT_MS) >= range[1] * 1000;
  const index = pointed ?? (isCurrent ? last : -1);
  const textOf = (value: Value = null) => (value === null ? '–' : unit.format(value));
  return (
    <figure class="plot" aria-label={title}>
      <figcaption class="line">
        <strong>{title}</strong>
        {index in at && <span class="quiet end">{clockTime(at[index] * 1000)}</span>}
      </figcaption>
      <div ref={place} aria-hidden="true" />
      <ul class="legend">
        {series.map(({ label, color }, column) => (
          <li key={label}>
            <span class="swatch" style={{ color: `var(--${color})` }} />
            {label} <strong>{textOf(columns[column][index])}</strong>
          </li>
        ))}
        {quota !== undefined && (
          <li>
            <span class="swatch quota" />
            Quota <strong>{unit.format(quota)}</strong> {isAbove && '(above the plot)'}
          </li>
        )}
      </ul>
    </figure>
  );
}

/** Draws into the element that gets the returned ref. */
function useCanvas(colors: string, at: readonly number[], columns: Value[][], scene: Scene) {
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot | undefined>(undefined);
  const latest = useRef({ columns, scene });
  useEffect(() => {
    latest.current = { columns, scene };
  });
  useEffect(() => {
    const { current: element } = place;
    if (element === null) return undefined;
    const names = colors.split(' ');
    const options = optionsOf(element, names, () => latest.current.scene);
    const drawn = new UPlot(options, [[], ...names.map(() => [])], element);
    plot.current = drawn;
    const sizes = new ResizeObserver(() => {
      drawn.setSize({ width: element.clientWidth, height: HEIGHT_PX });
    });
    sizes.observe(element);
    const darkness = matchMedia('(prefers-color-scheme: dark)');
    const redraw = () => drawn.redraw(false);
    darkness.addEventListener('change', redraw);
    return () => {
      darkness.removeEventListener('change', redraw);
      sizes.disconnect();
      drawn.destroy();
    };
  }, [colors]);
  const [from, to] = scene.range;
  useEffect(() => {
    const { current: drawn } = plot;
    drawn?.batch(() => {
      drawn.setData([[...at], ...latest.current.columns], false);
      drawn.setScale('x', { min: from, max: to });
      drawn.setScale('y', { min: 0, max: latest.current.scene.ticks.at(-1) ?? 1 });
    });
  }, [colors, at, from, to, scene.quota, scene.marks]);
  return place;
}
