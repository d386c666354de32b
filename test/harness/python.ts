/**
 * Runs scripts with Debian's redis-py. If it is missing, the tests that need it are skipped with a
 * notice, or fail under `CI=true`.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { reportMissing } from './missing.ts';

/** Debian's Python. Another one in `PATH` would have different packages. */
export const PYTHON = '/usr/bin/python3';

/** Returns true, and prints a notice, if redis-py is missing. Throws instead under `CI=true`. */
export function redisPyIsMissing(): boolean {
  if (spawnSync(PYTHON, ['-c', 'import redis.cluster']).status === 0) return false;
  reportMissing('redis-py', 'Debian: apt-get install python3-redis');
  return true;
}

/** Runs a script, and parses its output as JSON. */
export async function runPython(script: string, ...args: readonly string[]): Promise<unknown> {
  const child = spawn(PYTHON, ['-c', script, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  let printed = '';
  let message = '';
  child.stdout.on('data', (chunk) => (printed += String(chunk)));
  child.stderr.on('data', (chunk) => (message += String(chunk)));
  await once(child, 'close');
  if (child.exitCode !== 0) throw new Error(message);
  return JSON.parse(printed);
}
