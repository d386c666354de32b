/** Runs in each worker, before each test file. */
import { flushCompileCache } from 'node:module';
import fc from 'fast-check';
import { afterEach, beforeAll } from 'vitest';
import { stateReporters } from '../test/harness/until.ts';

// A fixed seed, so that only a change decides whether a property passes. `npm run campaign` sets others.
fc.configureGlobal({ seed: Number(process.env['CACHECTL_TEST_SEED'] ?? 1) });

// Node.js writes the cache at exit, which is too late for the threads and processes that tests start.
beforeAll(() => flushCompileCache());

// After a test's own timeout its processes are still running, and no failed wait has described them.
afterEach(({ task }) => {
  if (task.result?.state !== 'fail') return;
  for (const describe of stateReporters) console.error(describe());
});
