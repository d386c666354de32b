/**
 * What tests and measurements of real processes start: the program as a package has it. Made anew
 * where a source has changed since.
 */
import { cpSync, globSync, mkdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildProgram } from './program.ts';

const root = join(import.meta.dirname, '..');
/** A folder as npm makes it. */
export const installed = join(root, '.cache', 'installed');
const stamp = join(installed, 'built');

function isStale(): boolean {
  const builtAtMs = statSync(stamp, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const made = [
    'bin/*.js',
    'src/**/*.{ts,tsx,css,html,svg}',
    'scripts/{,optimize/}*.ts',
    'package*.json',
  ];
  return globSync(made, { cwd: root }).some(
    (path) => statSync(join(root, path)).mtimeMs > builtAtMs,
  );
}

export async function setup(): Promise<void> {
  if (!isStale()) return;
  rmSync(installed, { recursive: true, force: true });
  mkdirSync(installed, { recursive: true });
  for (const path of ['bin', 'package.json']) {
    cpSync(join(root, path), join(installed, path), { recursive: true });
  }
  for (const path of ['node_modules', 'scenarios', 'deploy']) {
    symlinkSync(join(root, path), join(installed, path));
  }
  await buildProgram(join(installed, 'program'));
  writeFileSync(stamp, '');
}
