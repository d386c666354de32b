/**
 * `npm test`: the static checks and the tests that fit the time budget. The last line has the totals.
 *
 * - `--quick`: only the unit tests, and the static checks other than the linters.
 * - `--all`: also the linter, the long searches and the tests of optional programs.
 * - `PART… [-t NAME]`: all tests whose path contains one of the parts, and whose title matches NAME.
 */
import { relative } from 'node:path';
import { parseArgs } from 'node:util';
import { startVitest, type TestModule } from 'vitest/node';

/** A test that loops for ever cannot be stopped from within; the run as a whole can. */
const TESTS_MS_MAX = 75 * 60_000;

const SLOWEST_SHOWN = 10;
/** By `groupOrder` in vitest.config.ts. */
const PHASES = ['compute', 'processes', 'timing'];

function readArguments() {
  try {
    return parseArgs({
      allowPositionals: true,
      options: {
        quick: { type: 'boolean', default: false },
        all: { type: 'boolean', default: false },
        name: { type: 'string', short: 't' },
      },
    });
  } catch (error) {
    console.error(`${String(error)}\nUsage: npm test -- [--quick] [--all] [PART…] [-t NAME]`);
    return process.exit(2);
  }
}

const { values: flags, positionals: parts } = readArguments();
const isSelection = parts.length > 0 || flags.name !== undefined;
process.env['CACHECTL_TEST_ALL'] ??= flags.all || isSelection ? 'yes' : 'no';
// It reads that variable when it is loaded.
const { ALL_TAG, IS_ALL } = await import('../test/harness/effort.ts');

const durations: Array<{ path: string; seconds: number }> = [];
/** When each phase ended, in seconds since the start. */
const phaseEnds = new Map<string, number>();
const total = { passed: 0, failed: 0, skipped: 0, leftToAll: 0 };

function printTimes(): void {
  if (durations.length <= 1) return;
  const slowest = durations.toSorted((one, other) => other.seconds - one.seconds);
  console.log('\nSlowest files:');
  for (const { path, seconds } of slowest.slice(0, SLOWEST_SHOWN)) {
    console.log(`${seconds.toFixed(1).padStart(7)} s  ${relative(process.cwd(), path)}`);
  }
  const ends = Array.from(phaseEnds, ([phase, seconds]) => `${phase} ${seconds.toFixed(0)} s`);
  console.log(`Phases ended after: ${ends.join(', ')}`);
}

function finish(): never {
  if (total.leftToAll > 0) {
    console.log(
      `\n\`npm test -- --all\` also runs the long files of vitest.config.ts and ${total.leftToAll} more tests.`,
    );
  }
  const skipped = total.skipped > 0 ? `, ${total.skipped} skipped` : '';
  console.log(`\n${total.passed} passed, ${total.failed} failed${skipped}`);
  process.exit(total.failed === 0 ? 0 : 1);
}

/** What has ended, however it ended, counts once. */
function count(testModule: TestModule): void {
  if (testModule.errors().length > 0) total.failed += 1;
  for (const suite of testModule.children.allSuites()) {
    if (suite.errors().length > 0) total.failed += 1;
  }
  for (const test of testModule.children.allTests()) {
    const { state } = test.result();
    if (state === 'passed') total.passed += 1;
    else if (state !== 'skipped') total.failed += 1;
    else if (!IS_ALL && test.fullName.includes(ALL_TAG)) total.leftToAll += 1;
    else total.skipped += 1;
  }
}

/** Vitest explains failures only at the end of the run. */
function printFailures(testModule: TestModule): void {
  for (const test of testModule.children.allTests('failed')) {
    const [error] = test.result().errors ?? [];
    console.log(`FAILED ${test.fullName}\n${error?.stack ?? ''}\n${error?.diff ?? ''}`);
  }
}

const running = new Set<string>();
setTimeout(() => {
  console.log(`\nStill running after ${TESTS_MS_MAX / 60_000} minutes, given up:`);
  for (const path of running) console.log(`  ${relative(process.cwd(), path)}`);
  total.failed += Math.max(1, running.size);
  finish();
}, TESTS_MS_MAX).unref();

const vitest = await startVitest(parts, {
  watch: false,
  ...(flags.quick ? { project: ['checks', 'unit'] } : {}),
  ...(flags.name === undefined ? {} : { testNamePattern: flags.name }),
  reporters: [
    'default',
    {
      onTestModuleStart: ({ moduleId }) => void running.add(moduleId),
      onTestModuleEnd: (testModule) => {
        running.delete(testModule.moduleId);
        count(testModule);
        printFailures(testModule);
        phaseEnds.set(PHASES[testModule.project.config.sequence.groupOrder], process.uptime());
        durations.push({
          path: testModule.moduleId,
          seconds: testModule.diagnostic().duration / 1000,
        });
      },
    },
  ],
});
total.failed += vitest.state.getUnhandledErrors().length;
printTimes();
await vitest.close();
if (total.passed + total.failed === 0) {
  console.error(`\nNo test ran for: ${process.argv.slice(2).join(' ')}`);
  process.exit(1);
}
finish();
