/**
 * `import --check`: whether a source can move to cachectl, and what it needs there.
 *
 * Reading order: `check.ts`, `survey.ts` (the keys) and `settings.ts` (the configuration).
 */
export { checkSource, type CheckResult } from './check.ts';
