/**
 * Drills: the steady state and the standard failures, run on a scenario (`cachectl sim drill`).
 *
 * Each failure is a series of plans that differ in their victims. Every plan runs as an ordinary
 * scenario, each tenant's worst run is compared with the limits, and a bad result starts a search
 * for a remedy. Guarantees:
 * - A row is `ok` only for what was measured against a known limit. The rest is `not judged`.
 * - A remedy is named only if the tenant passed the failure with it, and the steady state held.
 * - `sim run` can repeat every run.
 * - The result depends on the scenario and the seeds, not on the order in which runs finish.
 *
 * Start with `failures.ts`, `assess.ts` and `drill.ts`.
 */
export { runDrills } from './drill.ts';
export { isSkipped } from './failures.ts';
export { simulateImpact, type Impacts, type Trial } from './impact.ts';
export { drillJunit } from './junit.ts';
export { assumptionsOf, remediesOf, singlePointsOf, tallyOf } from './notes.ts';
export { drillPage } from './page.ts';
export { cellsOf, COLUMNS, entriesOf, type Row } from './rows.ts';
