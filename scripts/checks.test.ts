/** Static checks. As tests, they use a compute-phase worker and finish before the next phase. */
import { expect, test } from 'vitest';
import { QUICK_CHECKS, runCheck } from './checks.ts';

test.each(QUICK_CHECKS)('$name', { timeout: 900_000 }, async (check) => {
  // The compiler is written in Go. It frees little, so frequent garbage collections are wasted.
  const { isOk, findings } = await runCheck(check, { GOMAXPROCS: '1', GOGC: '400' });
  expect(isOk, findings).toBe(true);
});
