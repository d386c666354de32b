/**
 * How many times the runs of `npm test` a search does. There they are enough for the mistakes that it
 * was written for; `npm run campaign` looks for others.
 */
export const EFFORT = Number(process.env['CACHECTL_TEST_EFFORT'] ?? 1);

/**
 * Whether `npm run campaign` is running the tests. It runs each file that mentions this once, so such a
 * file can leave its expensive cases and most of its fixed seeds out of `npm test`.
 */
export const IS_CAMPAIGN = EFFORT > 1;
