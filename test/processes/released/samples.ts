/**
 * Files that earlier releases wrote, and the answers that they gave. The archives are outside the
 * repository, with a README that describes each file.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { z } from 'zod';
import type { Ran } from '../../harness/cachectl.ts';

export const RELEASES = ['e95b7d1', 'a0fac94', '6de3ecd', '00c5a4a'] as const;
type Release = (typeof RELEASES)[number];

const archives = join(import.meta.dirname, '../../../../shared/released');
const created = z.object({ data: z.object({ secret: z.string() }) });

/** Returns true, and prints a notice, if the archives are missing. */
export function samplesAreMissing(): boolean {
  if (existsSync(archives)) return false;
  process.stderr.write(`${archives} is missing: data of earlier releases is not tested\n`);
  return true;
}

export function expectSuccess({ exit, output }: Ran): void {
  expect(exit, output).toBe(0);
}

/** A copy of one release's files, which is removed when the current test ends. */
export class Sample {
  readonly #directory = mkdtempSync(join(tmpdir(), 'cachectl-released-'));

  constructor(release: Release) {
    onTestFinished(() => rmSync(this.#directory, { recursive: true }));
    execFileSync('tar', ['-xzf', join(archives, `${release}.tgz`), '-C', this.#directory]);
  }

  path(...parts: string[]): string {
    return join(this.#directory, ...parts);
  }

  has(file: string): boolean {
    return existsSync(this.path(file));
  }

  text(file: string): string {
    return readFileSync(this.path(file), 'utf8');
  }

  lines(file: string): string[] {
    return this.text(file).trimEnd().split('\n');
  }

  /** The secret in the saved output of a `create` command. */
  secret(file: string): string {
    return created.parse(JSON.parse(this.text(file))).data.secret;
  }
}
