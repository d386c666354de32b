/**
 * Most tests run the sources, while users run the bundle that `scripts/optimize` rewrites. A trace
 * hash covers every event and random draw of a run, so equal hashes show equal behaviour.
 */
import { expect, test } from 'vitest';
import { runScenarioAsync } from '../../../src/sim/runner/run.ts';
import { WORLDS } from '../../../src/sim/worlds/index.ts';
import { startCachectl } from '../../harness/cachectl.ts';
import { IS_ALL } from '../../harness/effort.ts';
import { suiteDirectory } from '../../harness/directories.ts';

const SEED = 7;
const failures = suiteDirectory();

const worlds = WORLDS.filter(({ name }) => IS_ALL || name === 'cluster');

test.each(worlds)('the bundle and the sources give equal trace hashes in $name', async (world) => {
  const { traceHash } = await runScenarioAsync(world, world.draw(SEED));
  const args = ['--seed', String(SEED), '--json', '--failures', failures];
  await using bundle = startCachectl(['sim', 'run', world.name, ...args]);
  const { out } = await bundle.ended();
  expect(JSON.parse(out)).toMatchObject({ data: [{ traceHashes: { [SEED]: traceHash } }] });
});
