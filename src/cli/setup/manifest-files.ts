/** Reads manifests and the secrets they refer to from disk and from the environment. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { CachectlError } from '../../model/errors.ts';
import { decodeText } from '../../model/text.ts';
import { parseManifest, type ManifestFile, type SecretSource } from '../../tools/manifest/index.ts';
import { readInput } from '../input/input.ts';

/** Relative paths in it are resolved against the working directory. */
const STANDARD_INPUT = '<stdin>';
const MANIFEST_NAME = /^[^.].*(?<!\.schema)\.(?:ya?ml|json)$/;

/**
 * @param paths files, directories, or `-`
 * @throws {CachectlError} `ERR_CACHECTL_CONFIG_FILE`
 */
export async function readManifest(paths: readonly string[]) {
  const files: ManifestFile[] = [];
  for (const path of new Set(paths.flatMap(filesAt))) {
    const name = path === '-' ? STANDARD_INPUT : path;
    const text = await readInput(path).catch((cause: unknown) => {
      throw unreadable(name, reasonOf(cause));
    });
    files.push({ name, text });
  }
  const [first, ...others] = files;
  return parseManifest([first, ...others]);
}

function filesAt(path: string): string[] {
  if (path === '-' || statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) {
    return [path];
  }
  const names = readdirSync(path).filter((name) => MANIFEST_NAME.test(name));
  if (names.length === 0) throw unreadable(path, 'no .yaml, .yml or .json file in this directory');
  return names.toSorted().map((name) => join(path, name));
}

/** @throws {Error} that says why there is no such secret */
export function readSecret({ file, env = '' }: SecretSource, manifestFile: string): string {
  if (file === undefined) {
    const value = process.env[env];
    if (value === undefined) throw new Error(`the environment variable ${env} is not set`);
    return value;
  }
  const path = resolve(dirname(manifestFile), file);
  try {
    return decodeText(readFileSync(path));
  } catch (cause) {
    throw new Error(`cannot read ${path}: ${reasonOf(cause)}`, { cause });
  }
}

function reasonOf(cause: unknown): string {
  if (!(cause instanceof Error)) return String(cause);
  return 'code' in cause && cause.code === 'ENOENT' ? 'no such file' : cause.message;
}

function unreadable(path: string, reason: string): CachectlError {
  const hint = 'Nothing was changed.';
  return new CachectlError('ERR_CACHECTL_CONFIG_FILE', `${path}: ${reason}`, { hint });
}
