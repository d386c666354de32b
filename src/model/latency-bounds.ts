/**
 * Upper bounds of the latency buckets for `GET` and `SET`, in milliseconds. One more bucket holds
 * the rest. An objective's threshold must be one of these.
 */
export const LATENCY_BOUNDS_MS: readonly number[] = Object.freeze([
  0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1000,
]);
