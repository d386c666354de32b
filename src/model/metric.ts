/**
 * Metrics are defined as tables. Each row describes and reads one metric, so the Prometheus output
 * and the docs have one source. Names follow Prometheus' conventions.
 *
 * Labels never contain a key. User-defined label values are capped, and the rest count as `OTHER`.
 */
import type { TlsFacts } from '../base/runtime/index.ts';

export type Labels = Readonly<Record<string, string>>;

export interface MetricSample {
  readonly value: number;
  readonly labels: Labels;
  /** Which series of a histogram it is. */
  readonly part?: 'bucket' | 'sum' | 'count';
}

export interface MetricRow<View> {
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
  /** Its label names, excluding a histogram's `le`. */
  readonly labels: readonly string[];
  /** One number, a sample per label combination, or undefined if it does not apply. */
  read(view: View): number | readonly MetricSample[] | undefined;
}

/** Returns a function that defines rows of this type. It adds the prefix to their names. */
export const metricRow =
  <View>(type: MetricRow<View>['type']) =>
  (name: string, help: string, read: MetricRow<View>['read'], labels: readonly string[] = []) => ({
    name: `cachectl_${name}`,
    type,
    help,
    labels,
    read,
  });

/** The rows that every kind of process has. */
export const tlsMetrics = <View>(tlsOf: (view: View) => TlsFacts | undefined) => [
  metricRow<View>('gauge')(
    'certificate_end_seconds',
    'Earliest expiry of the certificates that the process depends on, in Unix seconds.',
    (view) => {
      const endsMs = tlsOf(view)?.certificateEndsMs;
      return endsMs === undefined ? undefined : endsMs / 1000;
    },
  ),
  metricRow<View>('counter')(
    'plain_members_total',
    'Plaintext connections to other cluster members, if the process has certificates.',
    (view) => tlsOf(view)?.plainMembers,
  ),
];

/** A row that was read. */
export interface Metric extends Omit<MetricRow<never>, 'read' | 'labels'> {
  readonly samples: readonly MetricSample[];
}

/** Metrics in short steps, so that the caller can yield between them. Undefined: more follows. */
export type MetricSteps = Iterable<Metric | undefined>;

/** The label value that sums up everything beyond the cap. */
export const OTHER = 'other';

export function* readMetrics<View>(rows: ReadonlyArray<MetricRow<View>>, view: View): MetricSteps {
  for (const row of rows) {
    const { name, type, help } = row;
    const read = row.read(view);
    const samples = typeof read === 'number' ? [{ value: read, labels: {} }] : read;
    if (samples !== undefined && samples.length > 0) yield { name, type, help, samples };
  }
}

export function sample(value: number, labels: Labels = {}): MetricSample {
  return { value, labels };
}
