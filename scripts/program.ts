/**
 * Bundles the CLI and everything that it starts, including dependencies. A few large files load
 * faster than many small ones.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { deflateRawSync } from 'node:zlib';
import type { InlineConfig, Plugin, Rolldown } from 'vite';
import { instrumentedLua } from '../src/base/lua/instrumented.ts';
import { BUILD_FILE, buildOf } from '../src/cli/build.ts';
import { buildConsole, consoleBundle } from './console.ts';

const sources = join(import.meta.dirname, '..', 'src');

/**
 * Files that are loaded by path: the commands, oclif's hooks, the build's helpers and worker
 * threads. Also the files that resolve other files relative to themselves.
 */
const ENTRIES = [
  ...globSync('commands/**/*.ts', { cwd: sources, exclude: ['**/*.test.ts'] }),
  ...['main', 'manifest', 'help', 'not-found'].map((name) => `cli/${name}.ts`),
  ...['tools/load/worker.ts', 'sim/host/worker.ts', 'sim/host/drill-worker.ts'],
  ...['tools/load/fleet.ts', 'sim/host/campaign-runner.ts', 'sim/host/drill-pool.ts'],
  ...['sim/scenarios/instances/seed-pool.ts', 'sim/scenarios/instances/seed-worker.ts'],
  'cli/live/guardian-main.ts',
  'meta/http/console.ts',
];

/**
 * V8 keeps the source of each loaded file in memory, with two bytes for each character unless all are
 * Latin-1. Lines and the names of functions stay, for stack traces.
 */
const COMPACT_OUTPUT = {
  entryFileNames: '[name].js',
  chunkFileNames: 'chunks/[name]-[hash].js',
  comments: false,
  minify: {
    compress: false,
    mangle: { toplevel: false, keepNames: true },
    codegen: { removeWhitespace: false, asciiOnly: true },
  },
};

const MODEL = join(sources, 'model') + sep;

const nameOf = (path: string): string => path.slice(0, -'.ts'.length);

/** @param folder `program`, next to a `package.json` with the version */
export async function buildProgram(folder: string): Promise<void> {
  await buildConsole();
  rmSync(folder, { recursive: true, force: true });
  const { optimizeRequestPath } = await import('./optimize/index.ts');
  await bundleForNode(folder, {
    root: sources,
    plugins: [
      embedLua(join(sources, 'base', 'lua', 'instrumented.ts')),
      optimizeRequestPath(sources),
    ],
    target: 'node24',
    input: Object.fromEntries(ENTRIES.map((path) => [nameOf(path), join(sources, path)])),
    // So a process builds only the schemas that it uses, and not all that `model/index.ts` exports.
    treeshake: { moduleSideEffects: (id) => (join(id).startsWith(MODEL) ? false : undefined) },
  });
  writeFileSync(join(folder, BUILD_FILE), `${buildOf(join(sources, '..'))}\n`);
  cpSync(consoleBundle, join(folder, 'console', 'bundle'), { recursive: true });
  describeCommands(folder);
}

interface Bundle extends Pick<Rolldown.InputOptions, 'input' | 'treeshake'> {
  readonly root: string;
  readonly plugins: NonNullable<InlineConfig['plugins']>;
  readonly target: string;
  /** The dependencies that stay outside the bundle. */
  readonly external?: string[];
}

/** Adds a bundle, and the licenses of its dependencies, to a folder. */
export async function bundleForNode(
  folder: string,
  { root, plugins, target, external = [], ...inputs }: Bundle,
): Promise<void> {
  const { build } = await import('vite');
  await build({
    root,
    configFile: false,
    logLevel: 'warn',
    plugins,
    ssr: { noExternal: true, external },
    build: {
      ssr: true,
      outDir: folder,
      emptyOutDir: false,
      copyPublicDir: false,
      license: { fileName: 'licenses.md' },
      minify: false,
      target,
      rolldownOptions: { ...inputs, output: COMPACT_OUTPUT, checks: { bundlerTimings: false } },
    },
  });
  checkWorkerPaths(folder);
}

/**
 * One top-level `await` anywhere makes the bundler move the code of entries into `chunks`, where
 * they no longer find their workers.
 */
function checkWorkerPaths(folder: string): void {
  const moved = globSync('chunks/*.js', { cwd: folder }).filter((path) =>
    /worker.*import\.meta\.url/i.test(readFileSync(join(folder, path), 'utf8')),
  );
  if (moved.length > 0) {
    throw new Error(`${moved.join(', ')} cannot find their workers: remove any top-level await`);
  }
}

/** Instruments Lua's interpreter now, so that a node does not stall for it at its first script. */
export function embedLua(path: string): Plugin {
  const packed = (): string => deflateRawSync(instrumentedLua()).toString('base64');
  return {
    name: 'embed-lua',
    enforce: 'pre',
    load: (id) =>
      join(id) === path
        ? `import { inflateRawSync } from 'node:zlib';
           export const instrumentedLua = () => inflateRawSync(Buffer.from('${packed()}', 'base64'));`
        : undefined,
  };
}

/** Writes oclif's manifest by running the bundle, which also tests it before it ships. */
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
