import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { BUILD_FILE, buildOf, versionOf } from './build.ts';

let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'cachectl-build-'));
  mkdirSync(join(root, 'src'));
  write('package.json', '{}');
  write('src/one.ts', 'export const one = 1;');
});

afterEach(() => rmSync(root, { recursive: true }));

const write = (path: string, text: string): void => writeFileSync(join(root, path), text);

function git(...args: readonly string[]): string {
  const identity = ['-c', 'user.name=t', '-c', 'user.email=t@example.org', '-c', 'core.hooksPath='];
  return execFileSync('git', [...identity, ...args], { cwd: root, encoding: 'utf8' }).trim();
}

test('the build ID of a checkout is its commit, plus a hash of local changes', () => {
  git('init', '-q');
  git('add', '.');
  git('commit', '-q', '-m', 'first');
  const commit = git('rev-parse', 'HEAD').slice(0, 7);
  expect(versionOf('1.2.3', join(root, 'src'))).toBe(`1.2.3+${commit}`);
  write('src/one.test.ts', 'export {};');
  write('notes.txt', 'of no concern');
  expect(buildOf(root)).toBe(commit);
  write('src/one.ts', 'export const one = 2;');
  const changed = buildOf(root);
  expect(changed).toMatch(new RegExp(`^${commit}\\.files-[0-9a-f]{8}$`));
  write('src/two.ts', '');
  expect(buildOf(root)).not.toBe(changed);
});

test('without git, the build ID is a hash of the non-test sources', () => {
  const before = buildOf(root);
  expect(before).toMatch(/^files-[0-9a-f]{8}$/);
  write('src/one.test.ts', 'export {};');
  expect(buildOf(root)).toBe(before);
  write('src/one.ts', 'export const one = 2;');
  expect(buildOf(root)).not.toBe(before);
});

test('a package reads its build ID from the build file', () => {
  write(`src/${BUILD_FILE}`, 'a0fac94\n');
  expect(versionOf('1.2.3', join(root, 'src'))).toBe('1.2.3+a0fac94');
});
