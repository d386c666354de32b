/**
 * The one build that tests and benchmarks start: the program as it is in a package. It is rebuilt
 * when a source has changed, or the commit that its version names.
 */
import { spawnSync } from 'node:child_process';
import {
  cpSync,
  globSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { BUILD_FILE, buildOf } from '../src/cli/build.ts';
import { buildProgram } from './program.ts';

const root = join(import.meta.dirname, '..');
/** A folder as npm makes it. */
export const installed = join(root, '.cache', 'installed');
const stamp = join(installed, 'built');

function isStale(): boolean {
  const builtAtMs = statSync(stamp, { throwIfNoEntry: false })?.mtimeMs;
  if (builtAtMs === undefined) return true;
  if (readFileSync(join(installed, 'program', BUILD_FILE), 'utf8').trim() !== buildOf(root))
    return true;
  const made = [
    'bin/*.js',
    'src/**/*.{ts,tsx,css,html,svg}',
    'scripts/{,optimize/}*.ts',
    'package*.json',
  ];
  return globSync(made, { cwd: root, exclude: ['**/*.test.ts'] }).some(
    (path) => statSync(join(root, path)).mtimeMs > builtAtMs,
  );
}

/** Child processes inherit it, so they do not replace the build while tests are using it. */
const BUILT = 'CACHECTL_TEST_BUILT';

export async function setup(): Promise<void> {
  const isCurrent = process.env[BUILT] === installed || !isStale();
  process.env[BUILT] = installed;
  if (isCurrent) return;
  rmSync(installed, { recursive: true, force: true });
  mkdirSync(installed, { recursive: true });
  for (const path of ['bin', 'package.json']) {
    cpSync(join(root, path), join(installed, path), { recursive: true });
  }
  for (const path of ['node_modules', 'scenarios', 'deploy']) {
    symlinkSync(join(root, path), join(installed, path));
  }
  await buildProgram(join(installed, 'program'));
  fillCompileCache();
  writeFileSync(stamp, '');
}

/** Node.js writes the cache at exit, but tests kill their servers. A usage error loads the same code. */
function fillCompileCache(): void {
  for (const role of ['node', 'proxy', 'meta']) {
    spawnSync(process.execPath, [join(installed, 'bin', 'cachectl.js'), role, 'start', '--none']);
  }
}
