/**
 * `npm run mutate -- FILE… [--tests PART,…] [--lines FROM-TO] [--removals]`: mutation testing. It
 * applies one small mutation at a time to a source file, and lists those that the tests miss. The
 * tests are those in the file's folder, or those whose path contains one of the parts. Mutations
 * exist only in memory, so child processes do not see them. `--removals` only removes checks and
 * calls.
 */
import { readFileSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { createVitest } from 'vitest/node';
import { apply, mutationsOf, removalsOf, type Mutation } from './mutations.ts';
import { setup as buildWhatTestsStart } from './test-program.ts';

/** A mutation may cause an endless loop, so a run may take only this many times the baseline. */
const TIMEOUT_FACTOR = 10;
const TIMEOUT_MS_MIN = 30_000;
/** A mutation may also make a test wait forever. */
const TEST_MS_MAX = 30_000;
const FIRST_MS_MAX = 1_800_000;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    tests: { type: 'string' },
    lines: { type: 'string', default: '1-Infinity' },
    removals: { type: 'boolean' },
  },
});
const [lineFirst, lineLast] = values.lines.split('-').map(Number);
if (positionals.length === 0 || !(lineFirst <= lineLast)) {
  console.error('mutate: takes the paths of sources, and --lines as 10-20');
  process.exit(2);
}

/** The mutated text that is loaded instead of a file. */
let mutated: { readonly path: string; readonly text: string } | undefined;

await buildWhatTestsStart();
const vitest = await createVitest(
  {
    // The configured projects have their own plugins.
    config: false,
    // Otherwise a module that was loaded once would come from the disk cache.
    fsModuleCache: false,
    watch: false,
    reporters: [{}],
    bail: 1,
    maxWorkers: 1,
    testTimeout: TEST_MS_MAX,
    include: ['{src,scripts,bench}/**/*.test.ts'],
    exclude: ['scripts/checks.test.ts'],
  },
  {
    plugins: [
      {
        name: 'mistake',
        enforce: 'pre',
        load: (id) => (id === mutated?.path ? mutated.text : undefined),
      },
    ],
  },
);

/** Whether all tests pass with the current mutation. */
async function passes(path: string, parts: readonly string[], msMax: number): Promise<boolean> {
  vitest.invalidateFile(path);
  const specifications = await vitest.globTestSpecifications([...parts]);
  if (specifications.length === 0) throw new Error(`there are no tests in ${parts.join(', ')}`);
  let isEndless = false;
  const timer = setTimeout(() => {
    isEndless = true;
    // The first call asks the worker, which cannot respond; the second kills it.
    void vitest.cancelCurrentRun('keyboard-input');
    void vitest.cancelCurrentRun('keyboard-input');
  }, msMax);
  const { testModules, unhandledErrors } = await vitest.runTestSpecifications(specifications);
  clearTimeout(timer);
  return !isEndless && unhandledErrors.length === 0 && testModules.every((module) => module.ok());
}

function describeMutation(path: string, text: string, { line, start, end, by }: Mutation): string {
  const was = text.slice(start, end).replaceAll(/\s+/g, ' ');
  return `${path}:${line}: ${was} -> ${by === ';' ? 'nothing' : by}`;
}

for (const file of positionals) {
  const path = resolve(file);
  const text = readFileSync(path, 'utf8');
  const parts = values.tests?.split(',') ?? [`${relative(process.cwd(), dirname(path))}/`];
  const startedMs = performance.now();
  if (!(await passes(path, parts, FIRST_MS_MAX)))
    throw new Error('the tests fail without a mistake');
  const msMax = Math.max(TIMEOUT_MS_MIN, TIMEOUT_FACTOR * (performance.now() - startedMs));
  const all = values.removals === true ? removalsOf(text) : mutationsOf(text);
  const mutations = all.filter(({ line }) => lineFirst <= line && line <= lineLast);
  let missed = 0;
  for (const mutation of mutations) {
    mutated = { path, text: apply(text, mutation) };
    if (!(await passes(path, parts, msMax))) continue;
    missed += 1;
    console.log(describeMutation(file, text, mutation));
  }
  mutated = undefined;
  console.log(`${file}: ${missed} of ${mutations.length} mistakes are not noticed`);
}
await vitest.close();
