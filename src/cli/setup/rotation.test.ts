import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ClusterDirectory } from './cluster-directory.ts';
import { rotate } from './rotation.ts';
import { testDirectory } from '../../../test/harness/directories.ts';

test('the meta peers of 0.2.0 keep their admin token until the upgrade is finalized', async () => {
  const templates = join(import.meta.dirname, '../../../deploy');
  const directory = new ClusterDirectory(testDirectory(), templates);
  const machine = { host: '10.0.0.1', meta: 'm1' };
  await directory.create([machine]);
  rmSync(directory.tokens.pathOf('peer'));
  directory.writeTokens();
  const environment = () => readFileSync(join(directory.folderOf(machine), 'meta.env'), 'utf8');
  const rotateAdmin = (isUpgraded: boolean) =>
    rotate(directory, 'admin', {
      timeoutMs: 1000,
      confirm: () => Promise.resolve(),
      isUpgraded: () => Promise.resolve(isUpgraded),
    });

  const before = [directory.tokens.all(), environment()];
  expect(environment()).toContain('CACHECTL_ADMIN_TOKEN=');
  await expect(rotateAdmin(false)).rejects.toThrow('needs feature version 4');
  expect([directory.tokens.all(), environment()]).toEqual(before);

  await rotateAdmin(true);
  expect(environment()).not.toContain('CACHECTL_ADMIN_TOKEN=');
});
