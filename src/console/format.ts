/** Formats numbers and times. Sizes use the CLI's format. */
import type { LatencyView } from '../meta/admin/index.ts';
import { roughLatency } from '../meta/admin/format.ts';

const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat('en', { notation: 'compact', maximumFractionDigits: 1 });

/** Exact below ten thousand, and abbreviated from there on. */
export const count = (value: number): string =>
  value < 10_000 ? whole.format(value) : short.format(value);

/** "1 shard", "2 shards". */
export const counted = (value: number, one: string, many = `${one}s`): string =>
  `${count(value)} ${value === 1 ? one : many}`;

/** In the browser's time zone. */
export function dateAndTime(atMs: number): string {
  const at = new Date(atMs);
  return `${at.toLocaleDateString('en-CA')} ${at.toTimeString().slice(0, 8)}`;
}

/** Omits the date if it is today. */
export function clockTime(atMs: number): string {
  const isToday = new Date(atMs).toDateString() === new Date().toDateString();
  return isToday ? dateAndTime(atMs).slice(-8) : dateAndTime(atMs);
}

/** The median and the 99th percentile. */
export function describeLatency(time: LatencyView['get'] | undefined): string {
  if (time === null || time === undefined) return '–';
  return `p50 ${roughLatency(time.p50Us)}, p99 ${roughLatency(time.p99Us)}`;
}
