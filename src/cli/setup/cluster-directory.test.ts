import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ClusterDirectory } from './cluster-directory.ts';

test('a failed init removes its own files, and keeps existing ones', async () => {
  const path = mkdtempSync(join(tmpdir(), 'cachectl-init-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  writeFileSync(join(path, 'notes.txt'), 'mine');
  const directory = new ClusterDirectory(path, join(path, 'no-templates'));
  await expect(directory.create([])).rejects.toThrow('ENOENT');
  expect(readdirSync(path)).toEqual(['notes.txt']);
});
