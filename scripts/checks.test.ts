/** Static checks. As tests, they use a compute-phase worker and finish before the next phase. */
import { expect, test } from 'vitest';
import { CHECKS, runCheck } from './checks.ts';

test.each(CHECKS)('$name', { timeout: 900_000 }, async (check) => {
  // The type-aware part of the linter is written in Go, and would take every core.
  const { isOk, findings } = await runCheck(check, { GOMAXPROCS: '1' });
  expect(isOk, findings).toBe(true);
});
