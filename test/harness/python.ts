/**
 * Scripts for Debian's redis-py. Without it the tests that need it say so and are passed over; under
 * `CI=true` that is a failure.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';

/** Debian's own: another Python in the path has other packages. */
const PYTHON = '/usr/bin/python3';

/** True where redis-py is missing, after saying so. Throws instead under `CI=true`. */
export function redisPyIsMissing(): boolean {
  if (spawnSync(PYTHON, ['-c', 'import redis.cluster']).status === 0) return false;
  const words = 'redis-py is not installed (Debian: apt-get install python3-redis)';
  if (process.env['CI'] === 'true') throw new Error(words);
  process.stderr.write(`${words}: tests with it are passed over\n`);
  return true;
}

/** Runs a script, and gives what it has printed as JSON. */
export async function runPython(script: string, ...args: readonly string[]): Promise<unknown> {
  const child = spawn(PYTHON, ['-c', script, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  let printed = '';
  let words = '';
  child.stdout.on('data', (chunk) => (printed += String(chunk)));
  child.stderr.on('data', (chunk) => (words += String(chunk)));
  await once(child, 'close');
  if (child.exitCode !== 0) throw new Error(words);
  return JSON.parse(printed);
}
