import { mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { manifestIsStale, storeManifest } from './manifest.ts';

let base: string;
const command = () => join(base, 'commands', 'get.ts');
const manifest = () => join(base, 'oclif.manifest.json');

function touch(path: string, seconds: number): void {
  utimesSync(path, seconds, seconds);
}

beforeEach(() => {
  base = mkdtempSync(join(tmpdir(), 'cachectl-manifest-'));
  mkdirSync(join(base, 'commands'));
  writeFileSync(command(), '');
  writeFileSync(manifest(), '{}');
  touch(command(), 1000);
  touch(join(base, 'commands'), 1000);
  touch(manifest(), 2000);
});

afterEach(() => {
  rmSync(base, { recursive: true });
});

describe('the command manifest is regenerated', () => {
  test('not while nothing has changed', () => {
    expect(manifestIsStale(base)).toBe(false);
  });

  test('when it is missing', () => {
    rmSync(manifest());
    expect(manifestIsStale(base)).toBe(true);
  });

  test('when a source file is newer, but not for other files', () => {
    writeFileSync(join(base, 'commands', 'notes.md'), '');
    touch(join(base, 'commands'), 1000);
    expect(manifestIsStale(base)).toBe(false);
    touch(command(), 3000);
    expect(manifestIsStale(base)).toBe(true);
  });

  test('when a source file was removed', () => {
    rmSync(command());
    expect(manifestIsStale(base)).toBe(true);
  });
});

test('without throwing or leaving temporary files if it cannot be written', () => {
  rmSync(manifest());
  // This blocks the write for root too, which ignores permissions.
  mkdirSync(join(manifest(), 'in-the-way'), { recursive: true });
  expect(storeManifest(base, '{}')).toBe(false);
  expect(storeManifest(join(base, 'nowhere'), '{}')).toBe(false);
  expect(readdirSync(base).toSorted()).toEqual(['commands', 'oclif.manifest.json']);
});
