/**
 * Runs the trial in network, mount and PID namespaces of its own. Its traffic cannot leave them, its
 * names cannot collide with another run's, and the kernel removes all of it however the trial ends.
 */
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const DIRECTORY_VARIABLE = 'CACHECTL_TRIAL_DIRECTORY';
const COMMANDS = ['ip', 'nft', 'mount', 'setpriv', 'unshare'];
const NAMESPACES = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
const INTERRUPTED = 130;

export const isInstalled = (command: string): boolean => spawnSync('which', [command]).status === 0;

export function missingRequirement(): string | undefined {
  if (process.platform !== 'linux') return 'it needs Linux';
  if (process.getuid?.() !== 0) return 'it needs root, to create namespaces';
  const absent = COMMANDS.find((command) => !isInstalled(command));
  if (absent !== undefined) return `${absent} is not installed`;
  const isAllowed = spawnSync('unshare', [...NAMESPACES, 'true']).status === 0;
  return isAllowed ? undefined : 'this machine does not allow new namespaces';
}

/** The directory for the trial's files. Undefined outside the sandbox. */
export function sandboxDirectory(): string | undefined {
  return process.pid === 1 ? process.env[DIRECTORY_VARIABLE] : undefined;
}

/** Returns the script's exit code. Its directory is kept only if it fails. */
export async function runInSandbox(script: string, args: readonly string[]): Promise<number> {
  const directory = mkdtempSync(join(tmpdir(), 'cachectl-partitions-'));
  const command = [
    '--pdeathsig',
    'KILL',
    'unshare',
    ...NAMESPACES,
    process.execPath,
    script,
    ...args,
  ];
  const env = { ...process.env, [DIRECTORY_VARIABLE]: directory };
  const child = spawn('setpriv', command, { env, stdio: ['ignore', 'inherit', 'inherit'] });
  let isInterrupted = false;
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.on(signal, () => {
      isInterrupted = true;
      child.kill('SIGKILL');
    });
  }
  const code = await new Promise<number>((resolve) => {
    child.on('exit', (status) => resolve(isInterrupted ? INTERRUPTED : (status ?? 2)));
  });
  if (code === 0 || code === INTERRUPTED) rmSync(directory, { recursive: true, maxRetries: 10 });
  else console.log(`histories and logs: ${directory}`);
  return code;
}
