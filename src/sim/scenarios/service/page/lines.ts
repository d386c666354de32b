/** Plots of the measured series, with one line per group of clients. */
import { rounded } from '../expectation.ts';
import { seriesOf } from '../series.ts';
import type { Recorder } from '../recorder.ts';
import { markup, type Markup } from './markup.ts';
import { LEFT, round, WIDTH, type Scale } from './scale.ts';

const SLICES = 120;
const HEIGHT = 70;
const TOP = 10;

export interface Line {
  readonly name: string;
  readonly values: ReadonlyArray<number | undefined>;
}

/** @param groups the names of the groups */
export function lines(recorder: Recorder, groups: readonly string[], scale: Scale): Markup[] {
  const all = groups.map((name) => ({
    name,
    series: seriesOf(recorder, scale.lastsMs, SLICES, name),
  }));
  return (all.at(0)?.series ?? []).map(({ title, unit, isOfCluster }, at) => {
    const drawn = isOfCluster ? all.slice(0, 1) : all;
    const own = drawn.map(({ name, series }) => ({ name, values: series[at].values }));
    return plot(title, unit, own, scale);
  });
}

export function plot(title: string, unit: string, own: readonly Line[], scale: Scale): Markup {
  const most = Math.max(0, ...own.flatMap(({ values }) => values.flatMap((value) => value ?? [])));
  const y = (value: number): number =>
    round(HEIGHT - 6 - ((HEIGHT - TOP - 6) * value) / (most || 1));
  const right = scale.x(scale.lastsMs) + 6;
  return markup`<svg viewBox="0 0 ${WIDTH} ${HEIGHT}" role="img" aria-label="${title}">${scale.bands(HEIGHT)}<text class="label" x="${LEFT - 10}" y="${HEIGHT / 2 + 4}">${title}</text><text class="tick most" x="${right}" y="${TOP + 4}">${rounded(most)} ${unit}</text><text class="tick most" x="${right}" y="${HEIGHT - 4}">0</text>${own.map(
    ({ name, values }, i) =>
      markup`<path class="line l${i % 6}" d="${pathOf(values, scale, y)}"><title>${name}</title></path>`,
  )}</svg>`;
}

/** Leaves a gap for each slice without a value. */
function pathOf(values: Line['values'], scale: Scale, y: (value: number) => number): string {
  const sliceMs = scale.lastsMs / values.length;
  let isDrawing = false;
  let path = '';
  values.forEach((value, i) => {
    if (value !== undefined) {
      path += `${isDrawing ? 'L' : 'M'}${scale.x((i + 0.5) * sliceMs)} ${y(value)}`;
      // Makes an isolated point visible.
      if (!isDrawing) path += 'h0.1';
    }
    isDrawing = value !== undefined;
  });
  return path;
}
