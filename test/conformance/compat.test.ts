import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startCacheNode } from '../harness/cache-node.ts';
import { failedCompatCases, readCompatCases } from '../harness/compat-cases.ts';

const path = join(import.meta.dirname, '../../../shared/compat/cts.json');

test('a node passes all standalone cases of resp-compatibility', async ({ skip }) => {
  skip(!existsSync(path), `${path} is missing`);
  await using node = await startCacheNode();
  const cases = readCompatCases(path);
  expect(cases.length).toBeGreaterThan(300);
  expect(await failedCompatCases(node.port, cases)).toEqual([]);
});
