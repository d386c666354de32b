/**
 * `npm run build:console`: the page that meta peers serve, from `src/console`. Does nothing where
 * it is as new as its sources, so that `npm start` can ask for it each time.
 */
import { existsSync, globSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';

const root = join(import.meta.dirname, '..');
const sources = join(root, 'src', 'console');
/** Where the page is, as its peers find it. */
export const consoleBundle = join(sources, 'bundle');

/** What the page is made of beside its own sources. */
const OTHERS = [
  'package-lock.json',
  'scripts/console.ts',
  'src/model/quantities.ts',
  'src/model/slots.ts',
  'src/meta/admin/key-words.ts',
  'src/meta/admin/words.ts',
];

export async function buildConsole(): Promise<void> {
  if (!isStale()) return;
  const { build } = await import('vite');
  const made = join(root, '.cache', `console-${process.pid}`);
  await build({
    root: sources,
    // The page also works where a proxy has it under a path of its own.
    base: './',
    configFile: false,
    logLevel: 'warn',
    oxc: { jsx: { runtime: 'automatic', importSource: 'preact', development: false } },
    build: {
      outDir: made,
      emptyOutDir: true,
      assetsDir: 'console',
      assetsInlineLimit: 0,
      // Licenses of what it has from others, which the package ships with it.
      license: { fileName: 'licenses.md' },
      modulePreload: false,
      rolldownOptions: { checks: { bundlerTimings: false } },
      reportCompressedSize: false,
      target: 'es2023',
    },
  });
  replaceBundle(made);
}

/** A peer that starts meanwhile finds the old one or the new one whole. */
function replaceBundle(made: string): void {
  const old = `${made}-old`;
  try {
    if (existsSync(consoleBundle)) renameSync(consoleBundle, old);
    renameSync(made, consoleBundle);
  } catch (error) {
    // Another process has built the same at the same time, and was first.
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
