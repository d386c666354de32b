/**
 * Files that earlier releases wrote, and the answers that they gave. The archives are outside the
 * repository, with a README that describes each file.
 */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { z } from 'zod';
import manifest from '../../../package.json' with { type: 'json' };
import type { Ran } from '../../harness/cachectl.ts';

export const RELEASES = ['e95b7d1', 'a0fac94', '6de3ecd', '00c5a4a', '8a6a72a1'] as const;
type Release = (typeof RELEASES)[number];

const root = join(import.meta.dirname, '../../..');
const archives = join(root, '../shared/released');
const created = z.object({ data: z.object({ secret: z.string() }) });

/** Returns true, and prints a notice, if an archive is missing. */
export function samplesAreMissing(): boolean {
  const missing = RELEASES.find((release) => !existsSync(join(archives, `${release}.tgz`)));
  if (missing === undefined) return false;
  process.stderr.write(
    `${archives} has no ${missing}.tgz: data of earlier releases is not tested\n`,
  );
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

  /** Runs one of its programs, for which `cachectl` is this checkout. Returns the output. */
  run(args: readonly string[], environment: Readonly<Record<string, string>> = {}): string {
    const own = this.path('node_modules', 'cachectl');
    mkdirSync(own, { recursive: true });
    const exports: Record<string, string> = {};
    for (const [subpath, entry] of Object.entries(manifest.exports)) {
      if (typeof entry === 'string') continue;
      const source = join(root, entry.default.replace(/^\.\/dist(.*)\.js$/, 'src$1.ts'));
      exports[subpath] = `./${subpath.slice(2) || 'index'}.mjs`;
      writeFileSync(join(own, exports[subpath]), `export * from ${JSON.stringify(source)};`);
    }
    writeFileSync(join(own, 'package.json'), JSON.stringify({ exports }));
    symlinkSync(join(root, 'node_modules', 'fastify'), this.path('node_modules', 'fastify'));
    const env = { ...process.env, ...environment };
    return execFileSync(process.execPath, args, { cwd: this.#directory, env, encoding: 'utf8' });
  }

  /** The secret in the saved output of a `create` command. */
  secret(file: string): string {
    return created.parse(JSON.parse(this.text(file))).data.secret;
  }
}
