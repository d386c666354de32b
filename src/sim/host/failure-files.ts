/** Writes failure files, and reads them for replay or shrinking. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { findPackageJSON } from 'node:module';
import { dirname, join, normalize, sep } from 'node:path';
import { decodeText } from '../../model/text.ts';
import type { RunResult } from '../runner/run.ts';
import type { Scenario } from '../runner/scenario.ts';
import { failureFile, parseFailureFile, type FailureFile } from '../scenarios/scenario-file.ts';
import { ScenarioFileError } from '../scenarios/scenario-source.ts';
import type { World } from '../runner/world.ts';
import { WORLDS } from '../worlds/index.ts';
import { failureText } from './failure-text.ts';

/** @returns the path, `failure-<oracle>-<hash8>.json` in `directory` */
export function writeFailure(
  directory: string,
  scenario: Scenario,
  result: RunResult,
  cachectl: string,
): string {
  const { failure, traceHash } = result;
  if (failure === undefined) throw new Error('the run has not failed');
  const { oracle, sentence, timeUs } = failure;
  const versions = { cachectl, commit: commit(), node: process.version };
  const content = failureFile({ oracle, sentence, timeUs, traceHash, versions, scenario });
  const path = join(
    directory,
    `failure-${oracle.replaceAll(' ', '-')}-${traceHash.slice(0, 8)}.json`,
  );
  mkdirSync(directory, { recursive: true });
  writeFileSync(path, failureText(content));
  return path;
}

/** @throws {ScenarioFileError} */
export function readFailure(path: string): {
  readonly failure: FailureFile;
  readonly world: World;
} {
  return parseFailureFile(readText(path), path, WORLDS);
}

/**
 * A path below `scenarios/` that does not exist in the working directory names a shipped scenario.
 *
 * @throws {ScenarioFileError} when it cannot be read
 */
export function readText(path: string): string {
  try {
    return decodeText(readFileSync(shippedPath(path) ?? path));
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    throw new ScenarioFileError(path, undefined, '', `cannot be read: ${message}`);
  }
}

function shippedPath(path: string): string | undefined {
  if (existsSync(path) || !normalize(path).startsWith(`scenarios${sep}`)) return undefined;
  const manifest = findPackageJSON(import.meta.url);
  if (manifest === undefined) return undefined;
  const shipped = join(dirname(manifest), path);
  return existsSync(shipped) ? shipped : undefined;
}

/** The commit of the running sources, if they are a Git checkout. */
function commit(): string {
  if (!import.meta.filename.endsWith('.ts')) return 'unknown';
  const run = spawnSync('git', ['rev-parse', 'HEAD'], { cwd: import.meta.dirname });
  return run.status === 0 ? run.stdout.toString().trim() : 'unknown';
}
