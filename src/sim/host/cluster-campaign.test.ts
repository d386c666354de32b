/** Random runs of the cluster world, which together must reach every coverage point. */
import { availableParallelism } from 'node:os';
import { expect, test } from 'vitest';
import { IS_ALL, IS_CAMPAIGN } from '../../../test/harness/effort.ts';
import { clusterWorld } from '../worlds/cluster/index.ts';
import { runCampaign } from './index.ts';

const BATCH_SEEDS = IS_CAMPAIGN ? 90 : IS_ALL ? 30 : 3;
/** The rarest point occurs in about one run in 100. Batches stop once every point is reached. */
const SEEDS_MAX = IS_ALL ? 900 : BATCH_SEEDS;
/** The runs are bounded by events, not by time. */
const TIMEOUT_MS = 1_800_000;

test('the cluster passes random runs under all faults', { timeout: TIMEOUT_MS }, async () => {
  let missed = clusterWorld.points;
  for (let seedFirst = 1; seedFirst <= SEEDS_MAX && missed.length > 0; seedFirst += BATCH_SEEDS) {
    const failures: string[] = [];
    const batch = await runCampaign({
      target: { kind: 'world', name: 'cluster' },
      seedFirst,
      seeds: BATCH_SEEDS,
      milliseconds: Infinity,
      jobs: IS_ALL ? availableParallelism() : 1,
      onResult: ({ seed, failure }) => {
        if (failure !== undefined) failures.push(`seed ${seed}: ${failure.oracle}`);
      },
    });
    expect(failures).toEqual([]);
    missed = missed.filter((point) => batch.missed.includes(point));
  }
  if (IS_ALL) expect(missed).toEqual([]);
});
