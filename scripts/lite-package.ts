/**
 * Builds `build/cachectl-lite-VERSION.tgz`, the package for a project's dependencies: the SDK, the
 * simulator and the CLI, on the project's own Node.js. It is named `cachectl` too, so programs run with
 * either package. It leaves out Node.js and the manual, and its library is bundled: small files would
 * take twice the disk space.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { z } from 'zod';
import { reachedFrom } from './imports.ts';
import { bundleForNode, embedLua } from './program.ts';

const COPIED = ['LICENSE', 'bin', 'deploy', 'program', 'scenarios', 'dist/sim/require.cjs'];
/** Files that are loaded by path, or that find other files relative to themselves. */
const LOADED_BY_PATH = [
  'sim/host/simulate',
  ...['seed-pool', 'seed-worker', 'sandbox/realms'].map(
    (name) => `sim/scenarios/instances/${name}`,
  ),
];
/** Programs pass its arbitraries to the simulator. The other dependencies are bundled. */
const SHARED = 'fast-check';
const README = `# cachectl

The SDK, the simulator and the CLI of cachectl, for an application and its tests. This package includes no Node.js: the SDK needs version 20 or newer, and the simulator and the CLI need version 24 or newer.

The manual is in the \`docs\` folder of the repository, and of the full package.
`;

const manifestSchema = z.looseObject({
  version: z.string(),
  exports: z.record(z.string(), z.union([z.string(), z.looseObject({ types: z.string() })])),
  dependencies: z.record(z.string(), z.string()),
  peerDependencies: z.record(z.string(), z.string()),
});

/** @param out has `dist` and `build/cachectl`, and gets `build/lite` and its archive */
export async function writeLitePackage(out: string): Promise<void> {
  const [dist, full, target] = ['dist', 'build/cachectl', 'build/lite'].map((it) => join(out, it));
  rmSync(target, { recursive: true, force: true });
  mkdirSync(target, { recursive: true });
  for (const path of COPIED) cpSync(join(full, path), join(target, path), { recursive: true });
  const {
    files: _files,
    optionalDependencies: _nodes,
    ...manifest
  } = manifestSchema.parse(JSON.parse(readFileSync(join(full, 'package.json'), 'utf8')));
  const external = [SHARED, ...Object.keys(manifest.peerDependencies)];
  const types = Object.values(manifest.exports).flatMap((entry) =>
    typeof entry === 'string' ? [] : [join(out, entry.types)],
  );
  copyTypes(types, external, dist, join(target, 'dist'));
  const entries = types.map((file) => relative(dist, file).slice(0, -'.d.ts'.length));
  await bundleForNode(join(target, 'dist'), {
    root: dist,
    plugins: [embedLua(join(dist, 'base', 'lua', 'instrumented.js'))],
    target: 'node20',
    external,
    input: Object.fromEntries(
      [...entries, ...LOADED_BY_PATH].map((entry) => [entry, join(dist, `${entry}.js`)]),
    ),
  });
  const dependencies = { [SHARED]: manifest.dependencies[SHARED] };
  const text = JSON.stringify({ ...manifest, dependencies }, undefined, 2);
  writeFileSync(join(target, 'package.json'), `${text}\n`);
  writeFileSync(join(target, 'README.md'), README);
  pack(target, join(out, 'build', `cachectl-lite-${manifest.version}.tgz`));
}

/** The public types name those of zod, which are included: the whole library takes 8 MB. */
function copyTypes(
  entries: readonly string[],
  external: string[],
  dist: string,
  folder: string,
): void {
  const zod = dirname(fileURLToPath(import.meta.resolve('zod')));
  for (const file of [...reachedFrom([join(zod, 'index.d.ts')], []), join(zod, 'LICENSE')]) {
    cpSync(file, join(folder, 'zod', relative(zod, file)));
  }
  for (const file of reachedFrom(entries, [...external, 'zod'])) {
    const path = relative(dist, file);
    const included = `${'../'.repeat(path.split(sep).length - 1)}zod/index.js`;
    const text = readFileSync(file, 'utf8').replaceAll(/(['"])zod\1/g, `'${included}'`);
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
}

/** npm would give the archive the same name as that of the full package. */
function pack(folder: string, archive: string): void {
  const options = { cwd: folder, encoding: 'utf8', shell: process.platform === 'win32' } as const;
  // npm passes the options of an outer command on to this one.
  const args = ['pack', '--silent', '--json=false', '--dry-run=false', '--pack-destination=.'];
  renameSync(
    join(folder, execFileSync('npm', [...args, '--global=false'], options).trim()),
    archive,
  );
}
