/**
 * Support for `cachectl sim`.
 *
 * Reading order: `simulation.ts` (`run`), `expectations.ts` (its results), `exploration.ts` (`explore`
 * and `explain`), `capture.ts`, `drill.ts`. They share `scenario-text.ts` and `usage-error.ts`.
 */
