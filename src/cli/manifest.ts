/**
 * oclif's list of commands with their flags and help. With it, one command's file is loaded where
 * without it all are: that is most of the start-up time.
 *
 * In a package it is made by the build. In a checkout it is made anew whenever a source is newer.
 */
import { readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Plugin, type Interfaces } from '@oclif/core';

const FILE = 'oclif.manifest.json';

/**
 * @param base `src` or `dist`: the folder that holds `commands`.
 * @returns whether it is there now: the folder may be another user's, or on a disk for reading only
 */
export async function writeManifest(base: string, pjson: Interfaces.PJSON): Promise<boolean> {
  const plugin = new Plugin({
    root: base,
    pjson,
    isRoot: true,
    ignoreManifest: true,
    errorOnManifestCreate: true,
  });
  await plugin.load();
  return storeManifest(base, JSON.stringify(plugin.manifest));
}

/** False where the system does not let it be written. */
export function storeManifest(base: string, text: string): boolean {
  const unfinished = join(base, `${FILE}.${process.pid}`);
  try {
    writeFileSync(unfinished, text);
    renameSync(unfinished, join(base, FILE));
    return true;
  } catch {
    rmSync(unfinished, { force: true });
    return false;
  }
}

/** True where a source, or a folder of them, has changed since the manifest was written. */
export function manifestIsStale(base: string): boolean {
  const made = statSync(join(base, FILE), { throwIfNoEntry: false })?.mtimeMs;
  if (made === undefined) return true;
  const isNewer = (path: string) => statSync(path).mtimeMs > made;
  return readdirSync(base, { recursive: true, withFileTypes: true }).some(
    (entry) =>
      (entry.isDirectory() || entry.name.endsWith('.ts')) &&
      isNewer(join(entry.parentPath, entry.name)),
  );
}
