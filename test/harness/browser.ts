/**
 * Debian's Chromium for tests, which contacts no external host. If it is missing, the tests that
 * need it are skipped with a notice, or fail under `CI=true`.
 */
import { spawnSync } from 'node:child_process';
import { chromium, type Browser } from 'playwright-core';
import { reportMissing } from './missing.ts';

const QUIET = ['--disable-gpu', '--disable-background-networking', '--disable-component-update'];

export function findBrowser(): string | undefined {
  const path = spawnSync('sh', ['-c', 'command -v chromium'], { encoding: 'utf8' }).stdout.trim();
  if (path !== '') return path;
  reportMissing('chromium', 'Debian: apt-get install chromium');
  return undefined;
}

export async function startBrowser(executablePath: string): Promise<Browser> {
  const args = [...QUIET, '--disable-sync', '--no-first-run'];
  return chromium.launch({ executablePath, args });
}
