/**
 * Detects how the previous process ended. A file exists while a process runs, so finding it at
 * start-up means that the previous one was killed.
 *
 * If the kernel's OOM kill count has grown since the file was written, that is taken as the cause.
 */
import { readFileSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';

/** The interval at which the OOM kill count is refreshed. */
const REFRESH_MS = 10_000;

export type Death = 'killed' | 'out-of-memory';

export interface RunRecord {
  /** What killed the previous process; undefined after a clean exit or on the first start. */
  readonly death: Death | undefined;
  /** Call on a clean exit. */
  end(): Promise<void>;
}

/**
 * The path of a process's state file. systemd's `StateDirectory=` takes precedence.
 *
 * @param file a name that is unique among this user's processes, without path separators
 */
export function statePath(file: string, environment: NodeJS.ProcessEnv = process.env): string {
  const { STATE_DIRECTORY: own = '', XDG_STATE_HOME: state = '' } = environment;
  if (own !== '') return join(own.split(':')[0], file);
  const base = state === '' ? join(homedir(), '.local', 'state') : state;
  return join(base, 'cachectl', file);
}

export const runRecordPath = (name: string, environment?: NodeJS.ProcessEnv): string =>
  statePath(`${name}.run`, environment);

/** Starts a record. If the file cannot be written, no death is ever reported. */
export async function beginRun(path: string, vmstat = '/proc/vmstat'): Promise<RunRecord> {
  const before = Number.parseInt(textOf(path) ?? '', 10);
  let kills = killsIn(vmstat);
  const death = Number.isNaN(before) ? undefined : kills > before ? 'out-of-memory' : 'killed';
  const write = async (): Promise<void> => {
    try {
      await mkdir(dirname(path), { recursive: true, mode: 0o700 });
      await writeFile(path, `${kills}\n`, { mode: 0o600 });
    } catch {
      // The next process will not detect a kill.
    }
  };
  await write();
  const timer = setInterval(() => {
    const now = killsIn(vmstat);
    if (now === kills) return;
    kills = now;
    void write();
  }, REFRESH_MS).unref();
  return {
    death,
    end: async () => {
      clearInterval(timer);
      await rm(path, { force: true }).catch(() => undefined);
    },
  };
}

function killsIn(vmstat: string): number {
  return Number(/^oom_kill (\d+)$/m.exec(textOf(vmstat) ?? '')?.[1] ?? 0);
}

function textOf(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}
