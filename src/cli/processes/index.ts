/**
 * Runs servers as child processes, for `--processes` and for `cachectl dev`.
 *
 * Reading order: `serve-together.ts` (several processes as one node), `process-plans.ts` and
 * `alone-plans.ts` (what each is started with) with `flags-for.ts` and `whole-name.ts`,
 * `process-group.ts` (restarts), `local-part.ts` (one child) with `partition.ts`, `own-directory.ts`,
 * `own-cluster.ts` (for warm restarts).
 */
