/** Runs in each worker, before each test file. */
import { flushCompileCache } from 'node:module';
import fc from 'fast-check';
import { beforeAll } from 'vitest';

// A fixed seed, so that only a change decides whether a property passes. `npm run campaign` sets others.
fc.configureGlobal({ seed: Number(process.env['CACHECTL_TEST_SEED'] ?? 1) });

// Node.js writes the cache at exit, which is too late for the threads and processes that tests start.
beforeAll(() => flushCompileCache());
