/**
 * Tracks the processes of a run, so that all of them can be killed.
 *
 * A process belongs to the run if it is in a watched process group. On Linux it also does if its
 * parent does, or if its environment has the run's marker. That covers daemons, which leave both
 * their group and their parent.
 */
import { readdirSync, readFileSync } from 'node:fs';

interface Entry {
  readonly parent: number;
  readonly group: number;
  /** Distinguishes it from a later process with the same id. */
  readonly startTime: string;
  readonly isZombie: boolean;
}

export class ProcessTree {
  /** The leaders of the watched process groups. */
  readonly groups = new Set<number>();
  readonly #marker: string;
  /** Start times, by process id. */
  readonly #own = new Map<number, string>();
  #seen = new Set<number>();

  /** @param marker `NAME=value`, unique to the run */
  constructor(marker: string) {
    this.#marker = marker;
  }

  /** Examines the processes that have appeared since the last call, while their parents live. */
  poll(): void {
    const pids = listProcesses();
    for (const [pid, startTime] of this.#own) {
      if (entryOf(pid)?.startTime !== startTime) this.#own.delete(pid);
    }
    const fresh = pids.filter((pid) => !this.#seen.has(pid) && !this.#own.has(pid));
    const entries = fresh.map((pid) => ({ pid, entry: entryOf(pid) }));
    // Parents first.
    entries.sort((a, b) => Number(a.entry?.startTime ?? 0) - Number(b.entry?.startTime ?? 0));
    for (const { pid, entry } of entries) {
      if (entry !== undefined && this.#belongs(pid, entry)) this.#own.set(pid, entry.startTime);
    }
    this.#seen = new Set(pids);
  }

  /** Sends `SIGKILL` to all processes. @returns those that were still running, where known */
  kill(): number[] {
    this.#seen.clear();
    this.poll();
    const running = [...this.#own.keys()].filter((pid) => entryOf(pid)?.isZombie === false);
    for (const target of [...running, ...Array.from(this.groups, (leader) => -leader)]) {
      sendSignal(target, 'SIGKILL');
    }
    return running;
  }

  #belongs(pid: number, { parent, group }: Entry): boolean {
    if (this.groups.has(group) || this.#own.has(parent)) return true;
    return readProc(pid, 'environ')?.split('\0').includes(this.#marker) === true;
  }
}

/** Does nothing if the target is gone. A negative target is a process group. */
export function sendSignal(target: number, signal: NodeJS.Signals): void {
  try {
    process.kill(target, signal);
  } catch {
    // It has exited.
  }
}

function listProcesses(): number[] {
  try {
    return readdirSync('/proc').map(Number).filter(Number.isInteger);
  } catch {
    return [];
  }
}

function entryOf(pid: number): Entry | undefined {
  const stat = readProc(pid, 'stat');
  if (stat === undefined) return undefined;
  // The name before the fields may contain spaces and parentheses. See proc_pid_stat(5).
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const [state, parent, group] = fields;
  return {
    parent: Number(parent),
    group: Number(group),
    startTime: fields[19],
    isZombie: state === 'Z',
  };
}

function readProc(pid: number, file: string): string | undefined {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'latin1');
  } catch {
    return undefined;
  }
}
