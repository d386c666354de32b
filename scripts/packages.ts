/** The library in `dist`, and the packages: `build/cachectl`, `build/lite` and `build/client`. */
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeClientPackage } from './client-package.ts';
import { writeCommandPackage } from './command-package.ts';
import { writeLitePackage } from './lite-package.ts';

const root = join(import.meta.dirname, '..');

/** @param out a folder that has `program`, and from which the dependencies can be resolved */
export async function buildPackages(out: string): Promise<void> {
  const dist = join(out, 'dist');
  rmSync(dist, { recursive: true, force: true });
  const tsc = ['node_modules/typescript/bin/tsc', '-p', 'tsconfig.build.json', '--outDir', dist];
  // `npm run check` checks the types.
  const options = ['--singleThreaded', '--noCheck'];
  execFileSync(process.execPath, [...tsc, ...options], { cwd: root, stdio: 'inherit' });
  await writeClientPackage(root, out);
  writeCommandPackage(root, out);
  await writeLitePackage(out);
}
