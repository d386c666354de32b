/**
 * Runs the seeds of a campaign on the requested number of threads.
 *
 * A run depends only on its seed, so the assignment of seeds to threads does not affect results.
 */
import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { Campaign, seedResult, type SeedResult } from '../runner/campaign.ts';
import type { RunResult } from '../runner/run.ts';
import { openTarget, type Runnable, type Target } from '../scenarios/target.ts';
import { WORLDS } from '../worlds/index.ts';

export interface CampaignOptions {
  readonly target: Target;
  /** The target, for runs on this thread, if the caller has opened it. */
  readonly runnable?: Runnable;
  readonly seedFirst: number;
  /** The maximum number of seeds. */
  readonly seeds: number;
  /** No seed is started after this long. */
  readonly milliseconds: number;
  readonly jobs: number;
  /**
   * Called with each result, in no particular order. The thread waits for it before its next seed.
   */
  readonly onResult: (result: SeedResult, campaign: Campaign) => Promise<void> | void;
  /** Ends the campaign at once. Runs in progress are abandoned, and not counted. */
  readonly signal?: AbortSignal;
}

/**
 * Runs a seed on this thread, and lets the event loop deliver signals meanwhile.
 *
 * @returns undefined if it was aborted
 */
export async function runSeed(
  runnable: Runnable,
  seed: number,
  signal: AbortSignal | undefined,
): Promise<RunResult | undefined> {
  const betweenSlices = (): Promise<void> => setImmediate(undefined, { signal });
  try {
    // A short run is a single slice.
    await betweenSlices();
    return await runnable.runAsync(seed, { betweenSlices });
  } catch (error) {
    if (signal?.aborted === true) return undefined;
    throw error;
  }
}

export async function runCampaign(options: CampaignOptions): Promise<Campaign> {
  const { target, onResult, signal, runnable = openTarget(target, WORLDS) } = options;
  const threads = Math.min(options.jobs, options.seeds);
  const campaign = new Campaign(runnable.world.points);
  const seeds = seedsOf(options);
  const take = async (result: SeedResult): Promise<void> => {
    campaign.add(result);
    await onResult(result, campaign);
  };
  if (threads <= 1) {
    for (const seed of seeds) {
      const result = await runSeed(runnable, seed, signal);
      if (result !== undefined) await take(seedResult(result));
    }
  } else {
    await Promise.all(Array.from({ length: threads }, () => workThrough(options, seeds, take)));
  }
  return campaign;
}

function* seedsOf({ seedFirst, seeds, milliseconds, signal }: CampaignOptions): Generator<number> {
  const end = performance.now() + milliseconds;
  for (let done = 0; done < seeds; done += 1) {
    if (performance.now() >= end || signal?.aborted === true) return;
    yield seedFirst + done;
  }
}

async function workThrough(
  { target, signal }: CampaignOptions,
  seeds: Generator<number>,
  take: (result: SeedResult) => Promise<void>,
): Promise<void> {
  const file = import.meta.url.endsWith('.ts') ? './worker.ts' : './worker.js';
  const worker = new Worker(new URL(file, import.meta.url), { workerData: target });
  try {
    // All threads share the generator, so an error in one ends the others, too.
    for (const seed of seeds) {
      // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a worker has no origin
      worker.postMessage(seed);
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- sent by `worker.ts`
      const [result] = (await once(worker, 'message', { signal })) as [SeedResult];
      await take(result);
    }
  } catch (error) {
    if (signal?.aborted !== true) throw error;
  } finally {
    await worker.terminate();
  }
}
