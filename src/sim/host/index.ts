/**
 * The simulator's real process: threads to run campaigns on, and the files that failures are kept
 * in. Nothing here runs inside a simulation.
 *
 * Reading order: `campaign-runner.ts`, `worker.ts`, `failure-files.ts`, `failure-text.ts`; for
 * drills, `drill-pool.ts` and `drill-worker.ts`.
 */
export { runCampaign, runSeed } from './campaign-runner.ts';
export { DrillPool } from './drill-pool.ts';
export { readFailure, readText, writeFailure } from './failure-files.ts';
