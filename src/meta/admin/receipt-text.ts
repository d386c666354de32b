/** Describes receipts, for `status`, `why`, `dev` and the console. */
import { plural } from '../../model/few.ts';
import type { ReceiptView } from './views.ts';
import { roughTime } from './format.ts';

export const mayHaveLost = ({ isEmpty, writesAtRisk }: ReceiptView): boolean =>
  isEmpty === true || writesAtRisk !== 0;

/** The object of "may have lost", for failovers that kept their shards' data. */
export function lossOfReceipts(receipts: readonly ReceiptView[]): string {
  const sum = (countOf: (receipt: ReceiptView) => number): number =>
    receipts.reduce((total, receipt) => total + countOf(receipt), 0);
  const bounded = sum(({ writesAtRisk }) => writesAtRisk ?? 0);
  if (receipts.every(({ writesAtRisk }) => writesAtRisk !== null)) {
    return `up to ${plural(bounded, 'acknowledged write')}`;
  }
  const estimate = bounded + sum(({ writesEstimated = 0 }) => writesEstimated);
  const windowMs = Math.max(...receipts.map(({ msAtRisk }) => msAtRisk ?? Infinity));
  const details = [
    ...(windowMs === Infinity ? [] : [`those of up to ${roughTime(windowMs)} before the failure`]),
    ...(estimate === 0 ? [] : [`estimate: ${estimate}`]),
  ];
  const unknown = 'an unknown number of acknowledged writes';
  return details.length === 0 ? unknown : `${unknown} (${details.join('; ')})`;
}
