/**
 * `npm run mutate -- FILE… [--tests PART,…] [--lines FROM-TO] [--removals]`: makes one small mistake after another
 * in a source, and lists those that its tests do not notice. These are the tests in its folder, or
 * those whose path has one of the parts in it; what runs in processes of its own sees no mistake.
 * The file itself stays as it is. `--removals` only removes checks and calls, one at a time.
 */
import { readFileSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { createVitest } from 'vitest/node';
import { apply, mutationsOf, removalsOf, type Mutation } from './mutations.ts';
import { setup as buildWhatTestsStart } from './test-program.ts';

/** A mistake may make a loop endless: then the tests take so many times as long as without it. */
const PATIENCE = 10;
const PATIENCE_MS_MIN = 30_000;
/** A mistake may also have a test wait for ever. */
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

/** What is loaded in the place of a file. */
let mistaken: { readonly path: string; readonly text: string } | undefined;

await buildWhatTestsStart();
const vitest = await createVitest(
  {
    // The projects have plugins of their own.
    config: false,
    // Else what was loaded once is taken from the disk.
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
        load: (id) => (id === mistaken?.path ? mistaken.text : undefined),
      },
    ],
  },
);

/** Whether all tests pass with the file as it is now. */
async function passes(path: string, parts: readonly string[], msMax: number): Promise<boolean> {
  vitest.invalidateFile(path);
  const specifications = await vitest.globTestSpecifications([...parts]);
  if (specifications.length === 0) throw new Error(`there are no tests in ${parts.join(', ')}`);
  let isEndless = false;
  const timer = setTimeout(() => {
    isEndless = true;
    // The first asks the worker, which does not hear; the second ends it.
    void vitest.cancelCurrentRun('keyboard-input');
    void vitest.cancelCurrentRun('keyboard-input');
  }, msMax);
  const { testModules, unhandledErrors } = await vitest.runTestSpecifications(specifications);
  clearTimeout(timer);
  return !isEndless && unhandledErrors.length === 0 && testModules.every((module) => module.ok());
}

function describeMistake(path: string, text: string, { line, start, end, by }: Mutation): string {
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
  const msMax = Math.max(PATIENCE_MS_MIN, PATIENCE * (performance.now() - startedMs));
  const all = values.removals === true ? removalsOf(text) : mutationsOf(text);
  const mutations = all.filter(({ line }) => lineFirst <= line && line <= lineLast);
  let missed = 0;
  for (const mutation of mutations) {
    mistaken = { path, text: apply(text, mutation) };
    if (!(await passes(path, parts, msMax))) continue;
    missed += 1;
    console.log(describeMistake(file, text, mutation));
  }
  mistaken = undefined;
  console.log(`${file}: ${missed} of ${mutations.length} mistakes are not noticed`);
}
await vitest.close();
