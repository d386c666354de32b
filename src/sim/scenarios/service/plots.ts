/** Sparklines for a terminal: one line per series, followed by its maximum. */
import { rounded } from './expectation.ts';
import type { ServiceFile } from './schema.ts';
import { seriesOf } from './series.ts';
import type { Recorder } from './recorder.ts';

const BARS = '▁▂▃▄▅▆▇█';
const SLICES_MAX = 60;
const SLICES_MIN = 20;
/** Columns reserved for the title and the maximum. */
const LABEL_WIDTH = 38;

/**
 * @param room the width of the terminal, in columns
 * @returns lines: the phases and steps, then one plot per series
 */
export function plots(
  service: Pick<ServiceFile, 'lasts' | 'phases' | 'timeline'>,
  recorder: Recorder,
  room = Infinity,
): string[] {
  const slices = Math.max(SLICES_MIN, Math.min(SLICES_MAX, room - LABEL_WIDTH));
  const series = seriesOf(recorder, service.lasts, slices);
  const width = Math.max(...series.map(({ title }) => title.length));
  const at = (ms: number): number =>
    Math.min(slices - 1, Math.floor((ms * slices) / service.lasts));
  const marks = Array.from({ length: slices }, () => ' ');
  for (const step of service.timeline) marks[at(step.at)] = '▼';
  const phases = Array.from({ length: slices }, () => ' ');
  for (const [name, from] of Object.entries(service.phases)) {
    Array.from(`|${name}`).forEach((letter, i) => {
      if (at(from) + i < slices) phases[at(from) + i] = letter;
    });
  }
  const row = (title: string, text: string, most = ''): string =>
    `${title.padEnd(width)}  ${text}  ${most}`.trimEnd();
  return [
    ...(Object.keys(service.phases).length === 0 ? [] : [row('', phases.join(''))]),
    row('', marks.join('')),
    ...series.map(({ title, unit, values }) => {
      const most = Math.max(0, ...values.flatMap((value) => value ?? []));
      const line = values.map((value) => (value === undefined ? ' ' : barOf(value, most))).join('');
      return row(title, line, `${rounded(most)}${unit === '' ? '' : ` ${unit}`} at most`);
    }),
  ];
}

function barOf(value: number, most: number): string {
  const share = most === 0 ? 0 : value / most;
  return BARS[Math.min(BARS.length - 1, Math.floor(share * BARS.length))];
}
