/**
 * `import --check`: whether a source can move to cachectl, and which settings it needs there. It
 * reads every key, and stores a sample in a scratch node to estimate memory. It never writes to the
 * source. Start with `check.ts` and `survey.ts`.
 */
export { checkSource, type CheckResult } from './check.ts';
