/** The user's command: finds it, runs it without a shell, and stops it. */
import { spawn } from 'node:child_process';
import { accessSync, constants as modes, existsSync, statSync } from 'node:fs';
import { constants } from 'node:os';
import { delimiter, join } from 'node:path';
import { timers } from '../../base/runtime/node/clock.ts';
import type { Guardian } from './guardian.ts';
import { sendSignal } from './process-tree.ts';

/** How a run ended. */
export interface Ending {
  readonly exitCode: number;
  readonly cause: string;
}

/** The exit codes of shells and of timeout(1). */
export const EXIT_CODES = { timedOut: 124, notExecutable: 126, notFound: 127 } as const;
/** How long a command may take to exit after a signal, before it is killed. */
const GRACE_MS = 3000;

export const exitCodeOf = (signal: NodeJS.Signals): number => 128 + constants.signals[signal];

/** Why the program cannot be run; undefined if it can. Checked before the cluster is started. */
export function checkProgram(program: string): Ending | undefined {
  const hasPath = program.includes('/');
  const folders = (process.env['PATH'] ?? '/usr/bin:/bin').split(delimiter);
  const paths = hasPath ? [program] : folders.map((folder) => join(folder, program));
  const found = program === '' ? [] : paths.filter((path) => existsSync(path));
  if (found.some(isExecutable)) return undefined;
  if (found.length > 0) {
    return {
      exitCode: EXIT_CODES.notExecutable,
      cause: `the command '${found[0]}' is not executable`,
    };
  }
  const cause = `the command '${program}' was not found${hasPath ? '' : ' in PATH'}`;
  return { exitCode: EXIT_CODES.notFound, cause };
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, modes.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

export class UserCommand {
  readonly ended: Promise<Ending>;
  readonly #pid: number;
  #hasEnded = false;

  constructor([program, ...args]: readonly string[], env: NodeJS.ProcessEnv, guardian: Guardian) {
    // In a process group of its own, so that a signal can reach its children too.
    const child = spawn(program, args, {
      stdio: 'inherit',
      detached: true,
      env: { ...env, ...guardian.marker },
    });
    this.#pid = child.pid ?? 0;
    guardian.watch(this.#pid);
    this.ended = new Promise<Ending>((resolve) => {
      child.on('error', ({ code, message }: NodeJS.ErrnoException) => {
        const isMissing = code === 'ENOENT';
        resolve({
          exitCode: isMissing ? EXIT_CODES.notFound : EXIT_CODES.notExecutable,
          cause: `the command '${program}' could not be started: ${isMissing ? 'its interpreter was not found' : message}`,
        });
      });
      child.on('exit', (code, signal) => {
        if (signal === null)
          resolve({ exitCode: code ?? 1, cause: `the command exited with ${code}` });
        else
          resolve({ exitCode: exitCodeOf(signal), cause: `the command was killed by ${signal}` });
      });
    }).finally(() => (this.#hasEnded = true));
  }

  /** Signals its process group, and kills the group if the command does not exit in time. */
  async stop(signal: NodeJS.Signals): Promise<void> {
    if (this.#hasEnded || this.#pid === 0) return;
    sendSignal(-this.#pid, signal);
    const timer = timers.after(GRACE_MS, () => sendSignal(-this.#pid, 'SIGKILL'));
    await this.ended;
    timer.cancel();
  }
}
