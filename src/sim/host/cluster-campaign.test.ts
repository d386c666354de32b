/** The share of the campaigns of the whole cluster that every run of the tests does. */
import { availableParallelism } from 'node:os';
import { expect, test } from 'vitest';
import { IS_CAMPAIGN } from '../../../test/harness/effort.ts';
import { runCampaign } from './index.ts';

const SEEDS = IS_CAMPAIGN ? 90 : 30;
/** Some points are rare: where a campaign has not reached all, others follow, up to so many. */
const CAMPAIGNS_MAX = IS_CAMPAIGN ? 5 : 1;
/** It is bounded by events, not by time. */
const TIMEOUT_MS = 1_800_000;

test(
  `the cluster holds under all faults, with ${SEEDS} seeds or more`,
  { timeout: TIMEOUT_MS },
  async () => {
    const failures: string[] = [];
    let missed: readonly string[] | undefined;
    for (let campaign = 0; campaign < CAMPAIGNS_MAX && missed?.length !== 0; campaign++) {
      const found = await runCampaign({
        target: { kind: 'world', name: 'cluster' },
        seedFirst: 1 + campaign * SEEDS,
        seeds: SEEDS,
        milliseconds: Infinity,
        jobs: availableParallelism(),
        onResult: ({ seed, failure }) => {
          if (failure !== undefined) failures.push(`seed ${seed}: ${failure.oracle}`);
        },
      });
      missed = found.missed.filter((point) => missed?.includes(point) !== false);
    }
    expect(failures).toEqual([]);
    if (IS_CAMPAIGN) expect(missed).toEqual([]);
  },
);
