/**
 * The SemVer build metadata that distinguishes builds of one release: `0.1.0+a0fac94`.
 *
 * A package has it in a file, written when it was packed. A checkout is named after its commit,
 * with a digest of the files that differ from it: `+a0fac94.files-1f2e3d4c`. Without git, the
 * digest is of all sources: `+files-5b6a7988`.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join, matchesGlob } from 'node:path';

/** Next to the `commands` folder of a package. */
export const BUILD_FILE = 'build';

const COMMIT_LENGTH = 7;
const DIGEST_LENGTH = 8;
/** The files that affect the program. */
const SOURCES = ['bin/*.js', 'src/**/*.{ts,tsx,css,html,svg}', 'package.json', 'package-lock.json'];
const TESTS = '**/*.test.{ts,tsx}';

/** @param base `src` of a checkout, `program` of a package */
export function versionOf(release: string, base: string): string {
  const file = join(base, BUILD_FILE);
  const build = existsSync(file) ? readFileSync(file, 'utf8').trim() : buildOf(join(base, '..'));
  return `${release}+${build}`;
}

/** @param root the root of a checkout */
export function buildOf(root: string): string {
  const state = existsSync(join(root, '.git')) ? readGit(root) : undefined;
  if (state === undefined)
    return digestOf(root, globSync(SOURCES, { cwd: root, exclude: [TESTS] }));
  const commit = state.commit.slice(0, COMMIT_LENGTH);
  const changed = state.changed.filter(isSource);
  return changed.length === 0 ? commit : `${commit}.${digestOf(root, changed)}`;
}

function isSource(path: string): boolean {
  return SOURCES.some((pattern) => matchesGlob(path, pattern)) && !matchesGlob(path, TESTS);
}

/** Undefined if git is missing, or does not trust the folder. */
function readGit(root: string): { commit: string; changed: string[] } | undefined {
  // Git sets these for its hooks: they may name another repository.
  const { GIT_DIR: _d, GIT_WORK_TREE: _w, GIT_INDEX_FILE: _i, ...env } = process.env;
  const options = ['--porcelain=v2', '--branch', '--untracked-files=all', '--no-renames', '-z'];
  const args = ['--no-optional-locks', 'status', ...options];
  const run = spawnSync('git', args, { cwd: root, env, encoding: 'utf8' });
  if (run.status !== 0) return undefined;
  const lines = run.stdout.split('\0');
  const commit = lines.find((line) => line.startsWith('# branch.oid '))?.split(' ')[2];
  // `1 XY sub mH mI mW hH hI path`, `u` with two more fields, and `? path`.
  const changed = lines.flatMap(
    (line) => /^(?:1(?: \S+){7}|u(?: \S+){9}|\?) (.+)$/s.exec(line)?.[1] ?? [],
  );
  return commit === undefined || !/^[0-9a-f]+$/.test(commit) ? undefined : { commit, changed };
}

function digestOf(root: string, paths: readonly string[]): string {
  const hash = createHash('sha256');
  for (const path of paths.toSorted()) {
    hash.update(`${path.replaceAll('\\', '/')}\0`);
    const file = join(root, path);
    if (existsSync(file)) hash.update(readFileSync(file));
  }
  return `files-${hash.digest('hex').slice(0, DIGEST_LENGTH)}`;
}
