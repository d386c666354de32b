/**
 * Installs examples/express-shop with its libraries, and runs its tests against this checkout: three
 * bugs are found, and the correct version passes. Set SEEDS for a longer search.
 *
 * Needs the registry, and `npm run build`.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';

const root = join(import.meta.dirname, '..');
const cwd = join(root, '.cache', 'express-shop');
const link = join(cwd, 'node_modules', 'cachectl');

rmSync(link, { force: true });
cpSync(join(root, 'examples', 'express-shop'), cwd, { recursive: true });
execFileSync('npm', ['pkg', 'delete', 'devDependencies'], { cwd });
const flags = ['--no-audit', '--no-fund', '--ignore-scripts', '--prefix', cwd];
execFileSync('npm', ['install', ...flags], { cwd, stdio: ['ignore', 2, 2] });
symlinkSync(join(root, 'build', 'cachectl'), link);
execFileSync(process.execPath, ['shop.test.js'], { cwd, stdio: 'inherit' });
