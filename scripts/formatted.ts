/** Formats generated text with the project's formatter. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

const root = join(import.meta.dirname, '..');
const formatter = join(root, 'node_modules', 'oxfmt', 'bin', 'oxfmt');

/** @param path determines the language */
export function formatted(path: string, text: string): string {
  const args = [formatter, '--stdin-filepath', path];
  return execFileSync(process.execPath, args, { cwd: root, input: text, encoding: 'utf8' });
}
