/** Temporary directories for the child processes of one command. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const NAMES = /^cachectl-(?<purpose>[a-z]+)-(?<pid>\d+)-/;

/** Creates a directory named after this process, and removes those left by dead processes. */
export function makeOwnDirectory(purpose: 'dev' | 'node'): string {
  for (const name of readdirSync(tmpdir())) {
    const found = NAMES.exec(name)?.groups;
    if (found?.['purpose'] !== purpose || isRunning(Number(found['pid']))) continue;
    rmSync(join(tmpdir(), name), { recursive: true, force: true });
  }
  return mkdtempSync(join(tmpdir(), `cachectl-${purpose}-${process.pid}-`));
}

function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return !(error instanceof Error && 'code' in error && error.code === 'ESRCH');
  }
}
