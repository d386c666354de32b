/**
 * oclif's manifest: the commands with their flags and help. With it only one command's file is
 * loaded. Without it all are, which dominates the start-up time.
 *
 * The build writes it for a package. In a checkout it is rewritten whenever a source is newer.
 */
import { readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Plugin, type Interfaces } from '@oclif/core';

const FILE = 'oclif.manifest.json';

/**
 * @param base `src` or `dist`: the folder that holds `commands`.
 * @returns whether it was written; the folder may be read-only, or belong to another user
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

/** Returns false if the file cannot be written. */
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

/** Whether a source file or folder has changed since the manifest was written. */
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
