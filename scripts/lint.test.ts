import { expect, test } from 'vitest';
import { IS_ALL } from '../test/harness/effort.ts';
import { LINT_CHECKS, runCheck } from './checks.ts';

/** The linter takes a minute, because it checks all types again. `npm run check` also runs it. */
const checks = LINT_CHECKS.filter(({ name }) => IS_ALL || name !== 'lint');

test.each(checks)('$name', { timeout: 900_000 }, async (check) => {
  // The type-aware part of the linter is written in Go, and would take every core.
  const { isOk, findings } = await runCheck(check, { GOMAXPROCS: '1' });
  expect(isOk, findings).toBe(true);
});
