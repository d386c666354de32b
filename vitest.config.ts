/**
 * The tests run in three phases, each after the one before has ended, so that a test on the real clock
 * never competes with one that only computes. The path of a file decides its phase.
 */
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { LongestFirst } from './scripts/test-order.ts';
import { ALL_TAG, IS_ALL } from './test/harness/effort.ts';

type Options = NonNullable<TestProjectInlineConfiguration['test']>;

const cores = availableParallelism();
const globalSetup = 'scripts/test-program.ts';
const CHECKS = 'scripts/checks.test.ts';
const LINT = 'scripts/lint.test.ts';
const besideSources = (kind: string) => `{src,scripts,bench}/**/*${kind}.test.ts`;

/** Files that run only with `--all`. Shorter tests cover the same mechanisms. */
const LONG_FILES = [
  // These need other programs, such as redis-server.
  'test/{external,differential}/**',
  'test/processes/transfer/{servers,splitting,eviction}.test.ts',
  // These repeat with real processes what the simulator or the conformance matrix checks.
  'test/conformance/{cli,production/production}.test.ts',
  'test/processes/cli/sim-live.test.ts',
  'test/processes/clients/roles.test.ts',
  'test/processes/cluster/{join-token,operators,processes}.test.ts',
  'test/processes/deploy/package.test.ts',
  'test/processes/raft/peer.test.ts',
  'test/processes/sdk/sdk-model.test.ts',
  'test/timing/{dev,long-scripts,outage,quotas,replaced-peers}.test.ts',
  'src/tools/load/fleet.io.test.ts',
];
const leftOut = IS_ALL ? [] : LONG_FILES;

/** Deterministic and CPU-bound. */
const COMPUTE = { sequence: { groupOrder: 0 }, maxWorkers: cores } satisfies Options;
/** Real sockets and processes. These tests also wait, so there is one more worker than cores. */
const PROCESSES = {
  sequence: { groupOrder: 1 },
  maxWorkers: Math.min(cores + 1, 8),
  globalSetup,
  // A node that gets no CPU for a moment must not lose its shards.
  env: { CACHECTL_TEST_LEASE_MS: '3000' },
} satisfies Options;
/** One file at a time, in a process of its own, with the real lease. */
const TIMING = {
  sequence: { groupOrder: 2 },
  maxWorkers: 1,
  isolate: true,
  globalSetup,
} satisfies Options;

const project = (name: string, phase: Options, options: Options) => ({
  test: {
    name,
    // A process for each file would spend a third of the time on loading the same modules.
    isolate: false,
    // Node.js loads the sources itself. Vite's loader makes each import a getter, which slows hot loops.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    setupFiles: ['scripts/test-setup.ts'],
    // Some tests compute for seconds, and many times as long on a busy machine.
    testTimeout: 300_000,
    hookTimeout: 300_000,
    expect: { poll: { timeout: 60_000 } },
    ...phase,
    ...options,
  },
});

// Keeps the state files of started processes out of the user's home.
process.env['XDG_STATE_HOME'] = join(import.meta.dirname, '.cache/state');
// Workers, their threads and their child processes strip the types of each source only once.
process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, '.cache/compiled');
// The warm-up is two thirds of a node's start. The production row of the conformance matrix has it.
process.env['CACHECTL_JIT_WARM_UP'] = 'no';

export default defineConfig({
  test: {
    // In the order in which they start.
    projects: [
      project('checks', COMPUTE, { include: [CHECKS] }),
      project('lint', COMPUTE, { include: [LINT] }),
      project('simulation', COMPUTE, {
        include: ['src/sim/**/*.test.ts'],
        exclude: [besideSources('.io')],
        // The garbage collector settings of `cachectl sim run`, explained in bin/cachectl.js.
        execArgv: [
          '--min-semi-space-size=64',
          '--max-semi-space-size=64',
          '--external-memory-accounted-in-global-limit',
        ],
      }),
      project('slow', COMPUTE, { include: [besideSources('.slow')], exclude: ['src/sim/**'] }),
      project('unit', COMPUTE, {
        include: [besideSources('')],
        exclude: [CHECKS, LINT, 'src/sim/**', besideSources('.{slow,io}')],
      }),
      project('processes', PROCESSES, {
        include: ['test/**/*.test.ts', besideSources('.io')],
        exclude: ['test/timing/**', ...leftOut],
      }),
      project('timing', TIMING, { include: ['test/timing/**/*.test.ts'], exclude: leftOut }),
    ],
    ...(IS_ALL ? {} : { testNamePattern: `^(?!.*${ALL_TAG})` }),
    sequence: { sequencer: LongestFirst },
  },
});
