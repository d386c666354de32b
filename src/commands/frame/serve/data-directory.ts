/**
 * The `--data-dir` of a node:
 *
 *     node.lock
 *     data.warm             saved by a node with one process
 *     processes/pN/         the data directory of each of several processes
 *     processes/meta/       the metadata of a standalone node with several
 *
 * Saved data that this start will not load is removed before the node serves, so no later start finds it.
 */
import { existsSync, mkdirSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { CachectlError } from '../../../cluster/errors.ts';
import { DATA_FILE, type WarmRestartOptions } from '../../../node/index.ts';
import type { SystemError } from '../../../runtime/index.ts';
import { clock } from '../../../runtime/node/clock.ts';
import { createDisk } from '../../../runtime/node/disk.ts';

const LOCK_FILE = 'node.lock';
const PROCESSES = 'processes';
/** The files have every tenant's data, unencrypted. */
export const DATA_FILE_MODE = 0o600;
const DIRECTORY_MODE = 0o700;

export const directoryOfProcesses = (directory: string): string => join(directory, PROCESSES);

/** @param index from 0 */
export const directoryOfProcess = (directory: string, index: number): string =>
  join(directory, PROCESSES, `p${index + 1}`);

/**
 * Creates the directory, and locks it until this process ends. Without warm restarts, a directory that no
 * node has used is left alone.
 *
 * @returns a warning for the log, where saved data was discarded
 * @throws {CachectlError} `ERR_CACHECTL_DATA_DIR`
 */
export async function openDataDirectory(
  directory: string,
  processes: number,
  warmRestart: WarmRestartOptions | undefined,
): Promise<string | undefined> {
  // CACHECTL_DATA_DIR may be meant for a meta peer.
  if (warmRestart === undefined && !existsSync(join(directory, LOCK_FILE))) return undefined;
  const disk = createDisk(directory);
  const call = async (act: (done: (error: SystemError | undefined) => void) => void) =>
    new Promise<void>((resolve, reject) => act((error) => (error ? reject(error) : resolve())));
  try {
    mkdirSync(directory, { recursive: true, mode: DIRECTORY_MODE });
    await call((done) => disk.lock(LOCK_FILE, done));
    const warning = discardUnusable(directory, processes, warmRestart);
    for (let index = 0; warmRestart && processes > 1 && index < processes; index++) {
      mkdirSync(directoryOfProcess(directory, index), { recursive: true, mode: DIRECTORY_MODE });
    }
    await call((done) => disk.syncDirectory('.', done));
    return warning;
  } catch (cause) {
    if (cause instanceof CachectlError || !(cause instanceof Error)) throw cause;
    const isInUse = 'code' in cause && cause.code === 'EBUSY';
    const words = `cannot use the data directory ${directory}: ${isInUse ? 'another process is using it' : cause.message}`;
    const hint = isInUse ? { hint: 'Give each node its own --data-dir.' } : {};
    throw new CachectlError('ERR_CACHECTL_DATA_DIR', words, { cause, ...hint });
  }
}

function discardUnusable(
  directory: string,
  processes: number,
  warmRestart: WarmRestartOptions | undefined,
): string | undefined {
  const ofProcesses = directoryOfProcesses(directory);
  const names = existsSync(ofProcesses) ? readdirSync(ofProcesses) : [];
  const parts = names.filter((name) => /^p\d+$/.test(name)).map((name) => join(ofProcesses, name));
  const savedBy = Math.max(1, parts.length);
  const files = [directory, ...parts]
    .map((place) => join(place, DATA_FILE))
    .filter((file) => existsSync(file));
  if (warmRestart !== undefined && files.length > 0) {
    if (savedBy === processes) return undefined;
    const { downtimeMsMax } = warmRestart;
    const ageMs = clock.wallUs() / 1000 - Math.max(...files.map((file) => statSync(file).mtimeMs));
    if (downtimeMsMax === 0 || ageMs <= downtimeMsMax) {
      const words = `the data in ${directory} was saved with --processes ${savedBy}, and cannot be loaded with ${processes}`;
      const hint = `Start with --processes ${savedBy}. To start empty, start once with --no-warm-restart.`;
      throw new CachectlError('ERR_CACHECTL_DATA_DIR', words, { hint });
    }
  }
  rmSync(join(directory, DATA_FILE), { force: true });
  const own = [...parts, join(ofProcesses, 'meta')];
  for (const place of own) rmSync(place, { recursive: true, force: true });
  if (parts.length > 0 && readdirSync(ofProcesses).length === 0)
    rmSync(ofProcesses, { recursive: true });
  if (files.length === 0) return undefined;
  const reason =
    warmRestart === undefined ? '--warm-restart is not set' : 'it is older than --max-downtime';
  return `warm restart: the saved data is not used: ${reason}`;
}
