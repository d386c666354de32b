/**
 * Builds the published CLI package in `build/cachectl`: the `files` of package.json, and a manifest
 * without the fields that only a checkout needs. It has no scripts, because npm asks for approval
 * of the scripts of each package that it installs.
 */
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';

const manifestSchema = z.looseObject({ files: z.array(z.string()) });
/** npm always includes these, whatever `files` says. */
const ALWAYS = ['README.md', 'LICENSE'];
const BUILT = ['dist', 'program'];

/** @param out has the built folders, and gets `build/cachectl` */
export function writeCommandPackage(root: string, out: string): void {
  const target = join(out, 'build', 'cachectl');
  rmSync(target, { recursive: true, force: true });
  mkdirSync(target, { recursive: true });
  const text = readFileSync(join(root, 'package.json'), 'utf8');
  const {
    scripts: _scripts,
    devDependencies: _dependencies,
    allowScripts: _allowed,
    ...manifest
  } = manifestSchema.parse(JSON.parse(text));
  for (const path of [...manifest.files, ...ALWAYS]) {
    cpSync(join(BUILT.includes(path) ? out : root, path), join(target, path), { recursive: true });
  }
  writeFileSync(join(target, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`);
}
