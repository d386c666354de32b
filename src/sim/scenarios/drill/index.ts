/**
 * Drills: the standard failures, run on a scenario without its timeline (`cachectl sim drill`).
 *
 * What it guarantees:
 * - Each drill and each remedy is an ordinary scenario, so `sim run` can repeat it.
 * - A remedy is named only if a run with it met the limits that the tenant had missed.
 * - The result depends on the scenario and the seed, not on the order in which runs finish.
 *
 * Reading order:
 * - The scenarios: `failures.ts`, with `remedies.ts`.
 * - One run: `impact.ts` measures it, and `findings.ts` compares that with the limits.
 * - All runs: `drill.ts`.
 * - The result: `rows.ts`, `page.ts`, `junit.ts`.
 */
export { runDrills, type DrillResult, type Simulate } from './drill.ts';
export { simulateImpact, type Impacts, type Trial } from './impact.ts';
export { drillJunit } from './junit.ts';
export { drillPage } from './page.ts';
export { cellsOf, COLUMNS, rowsOf, type Row } from './rows.ts';
