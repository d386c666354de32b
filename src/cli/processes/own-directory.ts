/** Directories for what processes of one command keep while it runs. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const NAMES = /^cachectl-(?<purpose>[a-z]+)-(?<pid>\d+)-/;

/** Named after this process; what others have left that were killed is removed. */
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
