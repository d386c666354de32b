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
import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { CachectlError } from '../../model/errors.ts';
import {
  DATA_FILE,
  summarizeDataFile,
  type SavedSummary,
  type WarmRestartOptions,
} from '../../node/index.ts';
import type { Done, FileLock } from '../../base/runtime/index.ts';
import { clock } from '../../base/runtime/node/clock.ts';
import { createDisk } from '../../base/runtime/node/disk.ts';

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
 * Creates the directory, and locks it until this process ends. Without warm restarts, a directory
 * that no node has used is left alone.
 *
 * @returns a warning for the log, if saved data was discarded
 * @throws {CachectlError} `ERR_CACHECTL_DATA_DIR`
 */
export async function openDataDirectory(
  directory: string,
  processes: number,
  warmRestart: WarmRestartOptions | undefined,
): Promise<string | undefined> {
  // CACHECTL_DATA_DIR may be meant for a meta peer.
  if (warmRestart === undefined && !existsSync(join(directory, LOCK_FILE))) return undefined;
  try {
    mkdirSync(directory, { recursive: true, mode: DIRECTORY_MODE });
    await lockOf(directory);
    const warning = await discardUnusable(directory, processes, warmRestart);
    for (let index = 0; warmRestart && processes > 1 && index < processes; index++) {
      mkdirSync(directoryOfProcess(directory, index), { recursive: true, mode: DIRECTORY_MODE });
    }
    await resultOf((done) => createDisk(directory).syncDirectory('.', done));
    return warning;
  } catch (cause) {
    if (cause instanceof CachectlError || !(cause instanceof Error)) throw cause;
    const isInUse = 'code' in cause && cause.code === 'EBUSY';
    const message = `cannot use the data directory ${directory}: ${isInUse ? 'another process is using it' : cause.message}`;
    const hint = isInUse
      ? { hint: 'Give each node its own --data-dir, or wait until the previous node has stopped.' }
      : {};
    throw new CachectlError('ERR_CACHECTL_DATA_DIR', message, { cause, ...hint });
  }
}

async function discardUnusable(
  directory: string,
  processes: number,
  warmRestart: WarmRestartOptions | undefined,
): Promise<string | undefined> {
  const ofProcesses = directoryOfProcesses(directory);
  const ofMeta = join(ofProcesses, 'meta');
  const names = existsSync(ofProcesses) ? readdirSync(ofProcesses) : [];
  const parts = names.filter((name) => /^p\d+$/.test(name)).map((name) => join(ofProcesses, name));
  // Processes outlive a parent that was killed, and may still be saving.
  for (const part of parts) {
    const lock = await lockOf(part);
    await resultOf((done) => lock.release(done));
  }
  const savedBy = Math.max(1, parts.length);
  const places = [directory, ...parts].filter((place) => existsSync(join(place, DATA_FILE)));
  if (warmRestart !== undefined && places.length > 0 && savedBy === processes) return undefined;
  const reason =
    warmRestart === undefined
      ? '--warm-restart is not set'
      : await faultOf(places, warmRestart, existsSync(ofMeta));
  if (reason === undefined) {
    const message = `the data in ${directory} was saved with --processes ${savedBy}, and cannot be loaded with ${processes}`;
    const hint = `Start with --processes ${savedBy}. To start empty, start once with --no-warm-restart.`;
    throw new CachectlError('ERR_CACHECTL_DATA_DIR', message, { hint });
  }
  rmSync(join(directory, DATA_FILE), { force: true });
  for (const place of [...parts, ofMeta]) rmSync(place, { recursive: true, force: true });
  if (parts.length > 0 && readdirSync(ofProcesses).length === 0)
    rmSync(ofProcesses, { recursive: true });
  return places.length === 0 ? undefined : `warm restart: the saved data is not used: ${reason}`;
}

/** Why the files in these directories can be discarded; undefined if that would lose data. */
async function faultOf(
  places: readonly string[],
  { downtimeMsMax }: WarmRestartOptions,
  hasOwnMeta: boolean,
): Promise<string | undefined> {
  let fault = 'it has no keys';
  for (const place of places) {
    const saved = await resultOf<SavedSummary | undefined>((done) =>
      summarizeDataFile(createDisk(place), done),
    );
    if (saved === undefined) fault = 'the file is damaged, or from a newer release';
    else if (saved.keys === 0 && !(saved.hasLibraries && (saved.isStandalone || hasOwnMeta)))
      continue;
    else if (downtimeMsMax === 0 || clock.wallUs() / 1000 - saved.stoppedAtMs <= downtimeMsMax) {
      return undefined;
    } else fault = 'it is older than --max-downtime';
  }
  return fault;
}

async function lockOf(directory: string): Promise<FileLock> {
  return resultOf<FileLock>((done) => createDisk(directory).lock(LOCK_FILE, done));
}

async function resultOf<Result = void>(act: (done: Done<Result>) => void): Promise<Result> {
  return new Promise((resolve, reject) => {
    act((error, result) => (error ? reject(error) : resolve(result)));
  });
}
