/**
 * The part of the simulator that runs in the real process: worker threads for campaigns and drills,
 * and failure files. Nothing here runs inside a simulation.
 *
 * Start with `campaign-runner.ts`.
 */
export { runCampaign, runSeed } from './campaign-runner.ts';
export { DrillPool } from './drill-pool.ts';
export { readFailure, readText, writeFailure } from './failure-files.ts';
