import { formatDuration, formatShare } from '../../model/quantities.ts';
import type { ObjectiveView } from '../../meta/admin/index.ts';
import type { Report } from '../output/output.ts';

const right = 'right' as const;
const WINDOWS = ['5m', '30m', '1h', '6h', '3d'];
/** The windows that decide most alerts; the others need `-o wide`. */
const SHOWN: ReadonlySet<string> = new Set(['5m', '1h', '6h']);

export function objectiveReport(objectives: readonly ObjectiveView[]): Report {
  return {
    kind: 'ObjectiveList',
    data: objectives,
    view: {
      columns: [
        { title: 'tenant' },
        { title: 'objective' },
        { title: 'target', align: right },
        { title: 'within', align: right },
        { title: 'period', align: right, givesWay: true },
        { title: 'budget left', align: right },
        ...WINDOWS.map((window) => {
          return { title: `burn ${window}`, align: right, wide: !SHOWN.has(window) };
        }),
        { title: 'alert' },
        { title: 'revision', align: right, wide: true },
      ],
      rows: objectives.map((objective) => {
        const { tenant, kind, target, thresholdMs, periodMs, budgetLeft } = objective;
        const rates = new Map(
          objective.burnRates.map(({ windowMs, rate }) => [formatDuration(windowMs), rate]),
        );
        return [
          ...[tenant, kind, formatShare(target)],
          thresholdMs === undefined ? undefined : `${thresholdMs}ms`,
          ...[formatDuration(periodMs), `${(100 * budgetLeft).toFixed(1)}%`],
          ...WINDOWS.map((window) => rates.get(window)?.toFixed(1)),
          ...[objective.isAlerting ? 'burning' : undefined, objective.revision],
        ];
      }),
    },
    names: objectives.map(({ tenant, kind }) => `${tenant}/${kind}`),
  };
}
