/**
 * Each sample file gives the values that `redis-server` loads from it. If a file is too new for
 * that server, only key counts are compared: put a newer one first in `PATH` to compare values.
 */
import { cpSync, existsSync, globSync, mkdtempSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { openInput } from '../../../src/cli/transfer/files.ts';
import { createRuntime } from '../../../src/base/runtime/node/index.ts';
import { idleTimers } from '../../../src/base/runtime/node/idle-timers.ts';
import {
  copyToServer,
  openFiles,
  Server,
  Tally,
  Target,
  verify,
} from '../../../src/tools/transfer/index.ts';
import { startCacheNode } from '../../harness/cache-node.ts';
import { redisServerIsMissing, startRedisServer } from '../../harness/redis-server.ts';
import { contentsOf } from './data.ts';
import { suiteDirectory } from '../../harness/directories.ts';

const samples = join(import.meta.dirname, '../../../../shared/rdb');
const names = existsSync(samples) ? globSync('**/*.{rdb,aof}', { cwd: samples }).toSorted() : [];
if (names.length === 0) process.stderr.write(`${samples} is missing: its files are not tested\n`);
const REFUSED = /Can't handle RDB format version|Wrong signature|Unknown command/;
const directory = suiteDirectory();

/** The key count that servers of several releases load from it, per the samples' README. */
function listedKeys(name: string): number {
  const lines = readFileSync(join(samples, 'public/README.md'), 'utf8').split('\n');
  const cells = lines
    .find((line) => line.includes(`\`${name.replace('public/', '')}\``))
    ?.split('|');
  return Math.max(...(cells ?? []).slice(4, 7).map((cell) => Number.parseInt(cell, 10) || 0));
}

const refusedHeaders = new Set<string>();

/** Undefined if the server refuses the file. */
async function loadedByRedis(name: string) {
  const header = readFileSync(join(samples, name)).toString('latin1', 0, 9);
  if (refusedHeaders.has(header)) return undefined;
  const own = mkdtempSync(join(directory, 'redis-'));
  const isAof = name.endsWith('.aof');
  cpSync(join(samples, name), join(own, isAof ? 'appendonly.aof' : 'dump.rdb'));
  const options = ['--dir', own, '--appendonly', isAof ? 'yes' : 'no'];
  await using redis = await startRedisServer(...options).catch((error: unknown) => {
    if (!REFUSED.test(String(error))) throw error;
    if (!isAof) refusedHeaders.add(header);
    return undefined;
  });
  return redis === undefined ? undefined : await contentsOf(redis.port);
}

describe.skipIf(names.length === 0 || redisServerIsMissing())(
  'a sample file is imported @all',
  () => {
    const runtime = createRuntime();
    const stop = new AbortController().signal;

    test.each(names.length === 0 ? ['none'] : names)('%s', async (name) => {
      using stack = new DisposableStack();
      await using node = await startCacheNode({
        policy: 'noeviction',
        memoryBytes: 16 * 1024 ** 2,
      });
      const seeds = [{ host: '127.0.0.1', port: node.port }];
      using server = await Server.connect({ role: 'target', runtime, seeds, timeoutMs: 60_000 });
      const tally = new Tally();
      const files = openInput(join(samples, name), stack);
      const source = await openFiles({ ...runtime, timers: idleTimers }, files, tally, stack);
      const target = await Target.open(server, tally, false);
      await copyToServer(source, target, tally, stop);
      await verify(source, target, tally, stop);

      expect(tally.differences.all).toEqual([]);
      const contents = await contentsOf(node.port);
      if (basename(name).includes('module')) {
        expect(tally.skipped.all).toMatchObject([
          { reason: expect.stringMatching(/^module type /) },
        ]);
        const total = [...source.keys.values()].reduce((sum, count) => sum + count);
        expect(Object.keys(contents)).toHaveLength(total - tally.skipped.count);
        return;
      }
      expect(tally.skipped.all).toEqual([]);
      expect(tally.libraries > 0).toBe(basename(name).startsWith('function'));
      const expected = await loadedByRedis(name);
      if (expected === undefined) expect(Object.keys(contents)).toHaveLength(listedKeys(name));
      else expect(contents).toEqual(expected);
    });
  },
);
