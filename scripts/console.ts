/**
 * `npm run build:console`: builds the console that meta peers serve from `src/console`. It does
 * nothing if the bundle is up to date, so that `npm start` can run it every time.
 */
import { existsSync, globSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';

const root = join(import.meta.dirname, '..');
const sources = join(root, 'src', 'console');
/** The folder from which meta peers serve the console. */
export const consoleBundle = join(sources, 'bundle');

/** The bundle's inputs outside `src/console`. */
const OTHERS = [
  'package-lock.json',
  'scripts/console.ts',
  'src/model/quantities.ts',
  'src/model/slots.ts',
  'src/meta/admin/key-text.ts',
  'src/meta/admin/format.ts',
];

export async function buildConsole(): Promise<void> {
  if (!isStale()) return;
  const { build } = await import('vite');
  const made = join(root, '.cache', `console-${process.pid}`);
  await build({
    root: sources,
    // Relative URLs, so that a reverse proxy can serve the page under a prefix.
    base: './',
    configFile: false,
    logLevel: 'warn',
    oxc: { jsx: { runtime: 'automatic', importSource: 'preact', development: false } },
    build: {
      outDir: made,
      emptyOutDir: true,
      assetsDir: 'console',
      assetsInlineLimit: 0,
      // The licenses of bundled dependencies, which the package ships.
      license: { fileName: 'licenses.md' },
      modulePreload: false,
      rolldownOptions: { checks: { bundlerTimings: false } },
      reportCompressedSize: false,
      target: 'es2023',
    },
  });
  replaceBundle(made);
}

/** Swaps by rename, so that a peer that starts meanwhile never finds a partial bundle. */
function replaceBundle(made: string): void {
  const old = `${made}-old`;
  try {
    if (existsSync(consoleBundle)) renameSync(consoleBundle, old);
    renameSync(made, consoleBundle);
  } catch (error) {
    // A concurrent build of the same sources has finished first.
    if (!existsSync(consoleBundle)) throw error;
  }
  for (const folder of [made, old]) rmSync(folder, { recursive: true, force: true });
}

function isStale(): boolean {
  const builtAtMs =
    statSync(join(consoleBundle, 'index.html'), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const own = globSync('**/*.{ts,tsx,css,html,svg}', { cwd: sources, exclude: ['bundle'] });
  const files = [...own.map((path) => join(sources, path)), ...OTHERS.map((p) => join(root, p))];
  return files.some((path) => statSync(path).mtimeMs > builtAtMs);
}

if (import.meta.main) await buildConsole();
