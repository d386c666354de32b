/** Generated `include` patterns select the same files, in the same order, as in Redis. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { test } from 'vitest';
import { readConf } from '../../../src/cli/redis-conf/read.ts';
import { suiteDirectory } from '../../harness/directories.ts';
import { EFFORT, runs } from '../../harness/effort.ts';
import { redisServerIsMissing } from '../../harness/redis-server.ts';

const root = suiteDirectory();
const FOLDERS = ['a', 'B', '{a,b}', '+(1)', '.h', '[x]', 'é', 'a/deep'];
const FILES = ['1.conf', 'b.conf', '.c.conf', '-', ']'];
const OF_FOLDERS = [
  ...['*', '**', '?', '??', 'a', 'link', 'l*', '{a,b}', '+(1)', '.h*', '..', '[!a]*', '[a-z]'],
  ...['[[:upper:]]', '\\[x]', '[x]', '[[]x*', 'link/..'],
];
const OF_FILES = [
  '*',
  '*.conf',
  '.*.conf',
  '[0-9]*',
  '[^1].conf',
  '[]]',
  '[a-]',
  '[!]]',
  '?',
  '[',
  '[z-a]',
];

/**
 * Each file renames the command that the one before it must have made, so Redis starts only if it has
 * read exactly these files in this order. Otherwise it stops at an earlier line than the last.
 */
function redisAgrees(conf: string, files: readonly string[], all: readonly string[]): boolean {
  const steps = (path: string): string[] =>
    files.flatMap((file, at) => (file === path ? [`rename-command c${at} c${at + 1}\n`] : []));
  for (const path of all) writeFileSync(path, steps(path).join('') || 'unexpected\n');
  const input = `rename-command echo c0\n${conf}rename-command c${files.length} end\nreached\n`;
  const options = { input, encoding: 'utf8', env: { ...process.env, LC_ALL: 'C' } } as const;
  const { stdout, stderr } = spawnSync('redis-server', ['-'], options);
  return `${stdout}${stderr}`.includes(">>> 'reached'");
}

test.skipIf(redisServerIsMissing())('include reads the files that Redis reads', () => {
  // Deep enough that no pattern leaves the test's directory.
  const base = join(root, 'up/up/base');
  const all = ['', ...FOLDERS].flatMap((folder) => {
    mkdirSync(join(base, folder), { recursive: true });
    return FILES.map((file) => join(base, folder, file));
  });
  symlinkSync('a/deep', join(base, 'link'));
  const patterns = fc.tuple(
    fc.constantFrom('.', 'link', '[x]'),
    fc.array(fc.constantFrom(...OF_FOLDERS), { maxLength: 2 }),
    fc.constantFrom(...OF_FILES),
  );
  fc.assert(
    fc.property(patterns, ([directory, folders, file]) => {
      for (const path of all) writeFileSync(path, `file "${path}"\n`);
      const conf = `dir ${base}/${directory}\ninclude ${[...folders, file].join('/')}\n`;
      writeFileSync(join(root, 'redis.conf'), conf);
      const { directives, problems } = readConf(join(root, 'redis.conf'));
      const files = directives.map(({ args }) => args[0]);
      fc.pre(new Set(files).size === files.length);
      assert.deepEqual(problems, []);
      assert(redisAgrees(conf, files, all), `Redis does not read ${files.join(', ')}`);
    }),
    { numRuns: runs(200) * EFFORT },
  );
});
