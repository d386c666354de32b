/** The options with which uPlot draws a plot. Its colors come from the style sheet. */
import type UPlot from 'uplot';
import type { EventMark } from './event-marks.ts';
import type { Range } from './history.ts';

export const HEIGHT_PX = 170;
const FONT = '12px system-ui, sans-serif';
const DAY_S = 86_400;

/** What is drawn besides the series. It is read again for each drawing. */
export interface Scene {
  readonly range: Range;
  readonly ticks: readonly number[];
  readonly partial: readonly Range[];
  readonly quota: number | undefined;
  readonly marks: readonly EventMark[];
  format(value: number): string;
  onZoom(range: Range | undefined): void;
  /** The index of the sample under the pointer. */
  onPoint(index: number | undefined): void;
}

/** @param colors the names of the series' CSS variables */
export function optionsOf(
  element: HTMLElement,
  colors: readonly string[],
  scene: () => Scene,
): UPlot.Options {
  // A canvas does not resolve `light-dark()`, but the computed color of an element does.
  const color = (name: string) => () => {
    element.style.color = `var(--${name})`;
    return getComputedStyle(element).color;
  };
  const axis = {
    stroke: color('quiet'),
    grid: { stroke: color('grid'), width: 1 },
    ticks: { show: false },
    font: FONT,
  };
  const series = colors.map((name): UPlot.Series => {
    const points = { show: false, size: 5, fill: color(name), filter: isolatedPoints };
    return { stroke: color(name), width: 1.75, points };
  });
  return {
    width: element.clientWidth,
    height: HEIGHT_PX,
    padding: [10, 28, 0, 0],
    legend: { show: false },
    cursor: {
      y: false,
      points: { show: false },
      sync: { key: 'plots' },
      drag: { setScale: false, dist: 6 },
      bind: { dblclick: () => null },
    },
    scales: {
      x: { range: () => [...scene().range] },
      y: { range: () => [0, scene().ticks.at(-1) ?? 1] },
    },
    series: [{}, ...series],
    axes: [
      { ...axis, size: 26, space: 62, values: (_plot, splits) => timeLabels(splits) },
      {
        ...axis,
        size: 58,
        splits: () => [...scene().ticks],
        values: (_plot, splits) => splits.map((value) => scene().format(value)),
      },
    ],
    hooks: {
      init: [({ over }) => over.addEventListener('dblclick', () => scene().onZoom(undefined))],
      drawAxes: [
        (plot) => shade(plot, scene().partial, color('partial')()),
        (plot) => drawMarks(plot, scene(), 'change', color('quiet')()),
        (plot) => drawMarks(plot, scene(), 'failure', color('bad')()),
      ],
      draw: [(plot) => drawQuota(plot, scene().quota, color('bad')())],
      setCursor: [({ cursor }) => scene().onPoint(cursor.idx ?? undefined)],
      setSelect: [(plot) => zoomToSelection(plot, scene())],
    },
  };
}

/** A value between two gaps has no line. */
function isolatedPoints({ data }: UPlot, series: number): number[] {
  const values = Array.from(data[series], (value) => value ?? null);
  const isGap = (at: number) => (values[at] ?? null) === null;
  return values.flatMap((_, at) => (!isGap(at) && isGap(at - 1) && isGap(at + 1) ? [at] : []));
}

function timeLabels(splits: readonly number[]): string[] {
  const hasSeconds = splits.some((at) => at % 60 !== 0);
  return splits.map((at) => {
    const date = new Date(at * 1000);
    const isMidnight = (at - date.getTimezoneOffset() * 60) % DAY_S === 0;
    if (isMidnight) return date.toLocaleDateString('en', { month: 'short', day: 'numeric' });
    return date.toTimeString().slice(0, hasSeconds ? 8 : 5);
  });
}

function shade(plot: UPlot, ranges: readonly Range[], color: string): void {
  const { ctx, bbox } = plot;
  const xOf = (at: number) =>
    Math.round(Math.min(bbox.left + bbox.width, Math.max(bbox.left, plot.valToPos(at, 'x', true))));
  ctx.save();
  ctx.fillStyle = color;
  for (const [from, to] of ranges) {
    ctx.fillRect(xOf(from), bbox.top, xOf(to) - xOf(from), bbox.height);
  }
  ctx.restore();
}

function drawMarks(plot: UPlot, scene: Scene, kind: EventMark['kind'], color: string): void {
  const { ctx, bbox } = plot;
  const [from, to] = scene.range;
  ctx.save();
  ctx.strokeStyle = color;
  ctx.lineWidth = devicePixelRatio;
  ctx.setLineDash(kind === 'change' ? [3 * devicePixelRatio, 3 * devicePixelRatio] : []);
  ctx.beginPath();
  for (const mark of scene.marks) {
    if (mark.kind !== kind || mark.at < from || mark.at > to) continue;
    const x = Math.round(plot.valToPos(mark.at, 'x', true));
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
  }
  ctx.stroke();
  ctx.restore();
}

function drawQuota(plot: UPlot, quota: number | undefined, color: string): void {
  if (quota === undefined) return;
  const { ctx, bbox } = plot;
  const y = plot.valToPos(quota, 'y', true);
  ctx.save();
  ctx.strokeStyle = color;
  ctx.lineWidth = 1.5 * devicePixelRatio;
  ctx.setLineDash([6 * devicePixelRatio, 4 * devicePixelRatio]);
  ctx.beginPath();
  ctx.moveTo(bbox.left, y);
  ctx.lineTo(bbox.left + bbox.width, y);
  ctx.stroke();
  ctx.restore();
}

function zoomToSelection(plot: UPlot, scene: Scene): void {
  const { left, width } = plot.select;
  if (width <= 0) return;
  scene.onZoom([plot.posToVal(left, 'x'), plot.posToVal(left + width, 'x')]);
  plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
}
