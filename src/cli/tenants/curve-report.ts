/** Plots a tenant's hit rate by memory size on a terminal, and reports sizing advice. */
import { few } from '../../model/few.ts';
import { hitRateAt, plottedRates } from '../../model/hit-curve.ts';
import type { AdviceView, CurveView } from '../../meta/admin/index.ts';
import { describeAdvice, NO_ESTIMATE, roughSize } from '../../meta/admin/format.ts';
import type { Report } from '../output/output.ts';

const WIDTH = 48;
const HEIGHT = 10;

type Curve = NonNullable<CurveView>;

const percent = (share: number): string => `${(100 * share).toFixed(1)} %`;

/** The memory axis is logarithmic; `●` marks the tenant's current size. */
export function describeCurve(name: string, curve: CurveView): string {
  if (curve === null) return `No reads of tenant '${name}' were reported in the last 30 seconds.`;
  const { capacityBytes, points, policies } = curve;
  const now = hitRateAt(curve, capacityBytes);
  const others = policies.map(({ policy, hitRate }) => {
    const change = 100 * (hitRate - now);
    return `policy ${policy}: ${percent(hitRate)}, ${change >= 0 ? '+' : ''}${change.toFixed(1)} points`;
  });
  const values = points.map(({ memoryBytes, hitRate }) => {
    const mark = memoryBytes === capacityBytes ? '  now' : '';
    return `${roughSize(memoryBytes).padStart(9)}  ${percent(hitRate).padStart(7)}${mark}`;
  });
  if (curve.isPartial === true)
    return `The hit rate is ${percent(now)}. Other sizes are unknown: ${NO_ESTIMATE}.`;
  return ['hit rate by memory', '', ...plotOf(curve), '', ...values, '', ...others]
    .join('\n')
    .trimEnd();
}

function plotOf(curve: Curve): string[] {
  const { capacityBytes, points } = curve;
  const [first, last] = [points.at(0)?.memoryBytes ?? 1, points.at(-1)?.memoryBytes ?? 1];
  const { top, bottom } = plottedRates(curve);
  const rowOf = (hitRate: number): number =>
    Math.round(((top - hitRate) / (top - bottom)) * (HEIGHT - 1));
  const memoryAt = (column: number): number => first * (last / first) ** (column / (WIDTH - 1));
  const own = Math.round((Math.log(capacityBytes / first) / Math.log(last / first)) * (WIDTH - 1));
  const lines = Array.from({ length: HEIGHT }, (_, row) => {
    const label = row === 0 ? percent(top) : row === HEIGHT - 1 ? percent(bottom) : '';
    const cells = Array.from({ length: WIDTH }, (__, column) => {
      if (rowOf(hitRateAt(curve, memoryAt(column))) !== row) return ' ';
      return column === own ? '●' : '·';
    });
    return `${label.padStart(8)} │${cells.join('').trimEnd()}`;
  });
  const [from, to] = [roughSize(first), roughSize(last)];
  return [
    ...lines,
    `${' '.repeat(9)}└${'─'.repeat(WIDTH)}`,
    `${' '.repeat(10)}${from}${to.padStart(WIDTH - from.length)}`,
  ];
}

export function adviceReport(
  advice: readonly AdviceView[],
  unknown: readonly string[] = [],
): Report {
  const lines = [
    ...advice.map(describeAdvice),
    ...(unknown.length === 0 ? [] : [`No advice yet for ${few(unknown)}: ${NO_ESTIMATE}.`]),
  ];
  return {
    kind: 'AdviceList',
    data: advice,
    view:
      lines.length === 0
        ? 'No tenant could release memory or would gain much from more.'
        : lines.join('\n'),
    names: [...new Set(advice.map(({ tenant }) => tenant))],
    warnings: unknown.map((tenant) => `no advice yet for tenant '${tenant}': ${NO_ESTIMATE}`),
  };
}
