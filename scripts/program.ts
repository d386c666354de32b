/**
 * The command line and all that it starts, put together from `src/commands`: a few large files load
 * in less time than the many small ones that they are made of, those of other packages included.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, globSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BUILD_FILE, buildOf } from '../src/cli/build.ts';
import { buildConsole, consoleBundle } from './console.ts';

const sources = join(import.meta.dirname, '..', 'src');

/**
 * What is loaded by its path: each command, what oclif and the build ask for, and what runs as a
 * thread. Beside these whatever looks for files from where it is itself.
 */
const ENTRIES = [
  ...globSync('commands/**/*.ts', { cwd: sources, exclude: ['**/*.test.ts'] }),
  ...['main', 'manifest', 'help', 'not-found'].map((name) => `cli/${name}.ts`),
  ...['tools/load/worker.ts', 'sim/host/worker.ts', 'sim/host/drill-worker.ts'],
  ...['tools/load/fleet.ts', 'sim/host/campaign-runner.ts', 'sim/host/drill-pool.ts'],
  'meta/http/console.ts',
];

const nameOf = (path: string): string => path.slice(0, -'.ts'.length);

/** @param folder `program`, beside a `package.json` that names the version */
export async function buildProgram(folder: string): Promise<void> {
  await buildConsole();
  rmSync(folder, { recursive: true, force: true });
  const { build } = await import('vite');
  const { optimizeRequestPath } = await import('./optimize/index.ts');
  await build({
    root: sources,
    configFile: false,
    logLevel: 'warn',
    plugins: [optimizeRequestPath(sources)],
    // Its WebAssembly is a file that is read.
    ssr: { noExternal: true, external: ['wasmoon-lua5.1'] },
    build: {
      ssr: true,
      outDir: folder,
      emptyOutDir: false,
      copyPublicDir: false,
      license: { fileName: 'licenses.md' },
      minify: false,
      target: 'node24',
      rolldownOptions: {
        input: Object.fromEntries(ENTRIES.map((path) => [nameOf(path), join(sources, path)])),
        output: { entryFileNames: '[name].js', chunkFileNames: 'chunks/[name]-[hash].js' },
        checks: { bundlerTimings: false },
      },
    },
  });
  writeFileSync(join(folder, BUILD_FILE), `${buildOf(join(sources, '..'))}\n`);
  cpSync(consoleBundle, join(folder, 'console', 'bundle'), { recursive: true });
  describeCommands(folder);
}

/** The list of commands, made by what was built, so that it is tried before it is shipped. */
function describeCommands(folder: string): void {
  const script = `
    import { describePackage } from './cli/main.js';
    import { writeManifest } from './cli/manifest.js';
    const isWritten = await writeManifest(process.cwd(), describePackage());
    process.exit(isWritten ? 0 : 1);`;
  const args = ['--input-type=module', '--eval', script];
  const run = spawnSync(process.execPath, args, { cwd: folder, stdio: 'inherit' });
  if (run.status !== 0) throw new Error(`the commands of ${folder} cannot be listed`);
}
