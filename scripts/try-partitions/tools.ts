/** Commands, waits and progress output. */
import { execFile, type ExecFileOptions } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

const COMMAND_MS = 90_000;
const POLL_MS = 100;

export const nowMs = (): number => Math.round(performance.now());

export const seconds = (ms: number): string => `${(ms / 1000).toFixed(2)} s`;

export function say(message: string): void {
  console.log(`${String(Math.round(nowMs() / 1000)).padStart(5)} s  ${message}`);
}

/** Returns the standard output, and throws if the command fails. */
export async function run(
  [file, ...args]: readonly string[],
  options: ExecFileOptions = {},
): Promise<string> {
  const { stdout } = await promisify(execFile)(file, args, {
    timeout: COMMAND_MS,
    ...options,
    encoding: 'utf8',
  });
  return stdout;
}

/** Returns whether the condition was met in time. */
export async function within(
  limitMs: number,
  isMet: () => Promise<boolean> | boolean,
): Promise<boolean> {
  for (const endMs = nowMs() + limitMs; nowMs() < endMs; await sleep(POLL_MS)) {
    if (await isMet()) return true;
  }
  return false;
}

export async function waitFor(
  what: string,
  isMet: () => Promise<boolean> | boolean,
): Promise<void> {
  if (!(await within(COMMAND_MS, isMet))) throw new Error(`timed out waiting for ${what}`);
}
