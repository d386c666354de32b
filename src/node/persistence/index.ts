/**
 * Warm restarts: a node saves its data at a clean stop, and loads it once at its next start. Nothing is
 * written while it serves. docs/warm-restarts.md has the safety argument.
 *
 * Reading order:
 * - `rules.ts`: when saved data may be used.
 * - `file-format.ts` and `data-file.ts`: the file, and how it reaches the disk. `summary.ts` reads its head.
 * - `contents.ts` (what is saved), `record-saver.ts` and `record-loader.ts`: between the engine and the file.
 * - `warm-restart.ts`: the start and the stop of a node, with `standalone-load.ts` and `shard-load.ts`
 *   (in a cluster). `leader-report.ts` puts the outcome into the cluster's events.
 */
export type { WarmRestartOptions, WarmRestartRules } from './rules.ts';
export { DATA_FILE } from './data-file.ts';
export { summarizeDataFile, type SavedSummary } from './summary.ts';
export { DOWNTIME_MS_DEFAULT, WarmRestart } from './warm-restart.ts';
