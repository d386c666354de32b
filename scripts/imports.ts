/** Follows the imports of compiled files and their type declarations. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const COMMENT = /^\s*\/\*[^]*?\*\//gm;
const IMPORT = /\b(?:from|import|import\()\s*['"]([\w@.][\w@./:-]*)['"]/g;

/**
 * @param packages the packages that the files may import
 * @param bundled a file that is bundled separately, so its imports are not followed
 */
export function reachedFrom(
  entries: readonly string[],
  packages: readonly string[],
  bundled?: string,
): ReadonlySet<string> {
  const reached = new Set(entries);
  for (const file of reached) {
    if (file === bundled) continue;
    for (const [, specifier] of readFileSync(file, 'utf8')
      .replaceAll(COMMENT, '')
      .matchAll(IMPORT)) {
      if (specifier.startsWith('node:') || packages.includes(specifier)) continue;
      if (!specifier.startsWith('.')) {
        throw new Error(`${file} imports '${specifier}', which is not a dependency of its package`);
      }
      const path = join(dirname(file), specifier);
      const isTypes = file.endsWith('.d.ts');
      reached.add(isTypes ? path.replace(/\.[jt]s$/, '.d.ts') : path);
    }
  }
  return reached;
}
