import type { ObjectiveView } from '../meta/admin/index.ts';

/** The recent share of good requests, from the shortest window's burn rate; undefined if idle. */
export function goodShare({
  target,
  burnRates,
  isIdle,
}: Pick<ObjectiveView, 'target' | 'burnRates' | 'isIdle'>): number | undefined {
  return isIdle === true ? undefined : 1 - (burnRates[0]?.rate ?? 0) * (1 - target);
}
