import type { ObjectiveView } from '../meta/admin/index.ts';

/** What was good of the last minutes, which the burn rate of the shortest window tells; undefined without requests. */
export function goodShare({
  target,
  burnRates,
  isIdle,
}: Pick<ObjectiveView, 'target' | 'burnRates' | 'isIdle'>): number | undefined {
  return isIdle === true ? undefined : 1 - (burnRates[0]?.rate ?? 0) * (1 - target);
}
