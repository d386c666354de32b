/**
 * Support for `cachectl sim`: it reads scenario files, runs campaigns and drills on threads, and
 * turns their results into reports. The simulator itself is in `src/sim`.
 *
 * Start with `simulation.ts`, which implements `sim run`.
 */
