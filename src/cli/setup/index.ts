/**
 * Support for the commands that set a cluster up from files.
 *
 * Reading order:
 * - `init`: `inventory.ts`, `init-input.ts`, `machine-files.ts`, `cluster-directory.ts`, `init-report.ts`.
 * - `apply`: `manifest-files.ts` and `apply-report.ts`. The format and the diff are in `src/tools/manifest`.
 */
