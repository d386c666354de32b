/** A seeded sample of the matrix: larger with `--all`, and complete with a higher `EFFORT`. */
import { createHash } from 'node:crypto';
import { EFFORT, IS_ALL } from '../harness/effort.ts';

const SEED = process.env['CACHECTL_TEST_SEED'] ?? '1';
export const IS_WHOLE = EFFORT > 1;

/** About 1 in `every` items (a third of that without `--all`), at least one, chosen by `salt`. */
export function sample<Item>(items: readonly Item[], every: number, salt: string): Item[] {
  if (IS_WHOLE) return [...items];
  const rank = (at: number) => createHash('sha1').update(`${SEED} ${salt} ${at}`).digest('hex');
  const ranks = items.map((_, at) => rank(at));
  const chosen = new Set(
    ranks.toSorted().slice(0, Math.ceil(items.length / every / (IS_ALL ? 1 : 3))),
  );
  return items.filter((_, at) => chosen.has(ranks[at]));
}
