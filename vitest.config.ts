import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { LongestFirst } from './scripts/test-order.ts';

// Some tests compute for seconds; a machine that does other work as well takes many times that.
const patience = {
  testTimeout: 300_000,
  hookTimeout: 300_000,
  expect: { poll: { timeout: 60_000 } },
};
const setupFiles = ['scripts/test-seed.ts'];
/** Tests of the client start servers, too. */
const globalSetup = 'scripts/test-program.ts';
const shared = {
  // With more process tests at once, nodes would miss their leases, which last a second.
  maxWorkers: 3,
  // A process for each file would spend a third of the time on loading the same modules.
  isolate: false,
  // Node.js loads the sources itself. Vite's loader makes each import a getter, which slows hot loops.
  experimental: { viteModuleRunner: false, nodeLoader: false },
  globalSetup,
  setupFiles,
  ...patience,
};

// What processes remember of those before them is none of the user's here.
process.env['XDG_STATE_HOME'] = join(import.meta.dirname, '.cache/state');

export default defineConfig({
  test: {
    projects: [
      {
        // The only project of `npm test -- --quick`.
        test: {
          name: 'unit',
          include: ['{src,scripts,bench}/**/*.test.ts'],
          exclude: ['src/sim/**', '**/*.slow.test.ts'],
          ...shared,
        },
      },
      {
        test: {
          name: 'slow',
          include: ['{src,scripts,bench}/**/*.slow.test.ts'],
          exclude: ['src/sim/**'],
          ...shared,
        },
      },
      {
        test: {
          name: 'simulation',
          include: ['src/sim/**/*.test.ts'],
          // The garbage collector settings of `cachectl sim run`, explained in bin/cachectl.js.
          execArgv: [
            '--min-semi-space-size=64',
            '--max-semi-space-size=64',
            '--external-memory-accounted-in-global-limit',
          ],
          ...shared,
        },
      },
      {
        test: {
          name: 'processes',
          include: ['test/**/*.test.ts'],
          exclude: ['test/timing/sketch-memory.test.ts'],
          ...shared,
        },
      },
      {
        // What looks at its whole process.
        test: {
          name: 'alone',
          include: ['test/timing/sketch-memory.test.ts'],
          maxWorkers: 1,
          sequence: { groupOrder: 1 },
          setupFiles,
          ...patience,
        },
      },
    ],
    sequence: { sequencer: LongestFirst },
  },
});
