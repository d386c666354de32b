/**
 * How much the tests do. `npm test` has a time budget; `npm test -- --all` and CI run everything.
 *
 * To run a test or a `describe` only with `--all`, put `@all` in its title. To reduce its cases or
 * runs, use `sampled`, `runs` or `IS_ALL`. Keep one test of each mechanism in the default run.
 */
export const ALL_TAG = '@all';

/** False only in the budgeted runs: `npm test` without a path, and `--quick`. */
export const IS_ALL = process.env['CACHECTL_TEST_ALL'] !== 'no';

/** All items with `--all`; otherwise every `step`th, starting with the first. */
export function sampled<Item>(items: readonly Item[], step: number): Item[] {
  return items.filter((_, index) => IS_ALL || index % step === 0);
}

/** The runs of a long search: `count` with `--all`, and otherwise a fifth. */
export const runs = (count: number): number => (IS_ALL ? count : Math.ceil(count / 5));

/** The multiplier for the runs of a search. `npm run campaign` raises it to look for new bugs. */
export const EFFORT = Number(process.env['CACHECTL_TEST_EFFORT'] ?? 1);

/**
 * Whether `npm run campaign` is running the tests. It runs each file that mentions this once, so
 * such a file can reserve cases for it that are too expensive even for `--all`.
 */
export const IS_CAMPAIGN = EFFORT > 1;
