/** A local process's CPU time, from Linux's `/proc/PID/stat` (proc_pid_stat(5)). */
import { readFileSync } from 'node:fs';

export interface CpuTime {
  readonly userMs: number;
  readonly systemMs: number;
}

/** Linux reports to user space in 10 ms ticks, whatever the kernel's tick rate. */
const TICK_MS = 10;

/** Undefined if the process or `/proc` does not exist. */
export function readCpuTime(pid: number): CpuTime | undefined {
  let text: string;
  try {
    text = readFileSync(`/proc/${pid}/stat`, 'utf8');
  } catch {
    return undefined;
  }
  // The second field is the program's name in parentheses, and may hold spaces and parentheses.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return { userMs: Number(fields[11]) * TICK_MS, systemMs: Number(fields[12]) * TICK_MS };
}
