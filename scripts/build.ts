/**
 * `npm run build`: builds the CLI into `program` and the library into `dist`, and then the two
 * published packages, `build/cachectl` and the standalone client in `build/client`.
 */
import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeCommandPackage } from './command-package.ts';
import { writeClientPackage } from './client-package.ts';
import { buildProgram } from './program.ts';

const root = join(import.meta.dirname, '..');

rmSync(join(root, 'dist'), { recursive: true, force: true });
const tsc = join(root, 'node_modules/typescript/bin/tsc');
const { status } = spawnSync(
  process.execPath,
  [tsc, '-p', 'tsconfig.build.json', '--singleThreaded'],
  {
    cwd: root,
    stdio: 'inherit',
  },
);
if (status !== 0) process.exit(1);
await writeClientPackage(root);
await buildProgram(join(root, 'program'));
writeCommandPackage(root);
