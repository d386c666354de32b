/**
 * Runs campaigns in the real process: seed by seed, on as many threads as asked for.
 *
 * A run is a function of its seed, so which thread runs it when makes no difference to its result.
 */
import { Worker } from 'node:worker_threads';
import { Campaign, seedResult, type SeedResult } from '../campaign.ts';
import { openTarget, type Target } from '../target.ts';
import { WORLDS } from '../worlds.ts';

export interface CampaignOptions {
  readonly target: Target;
  readonly seedFirst: number;
  /** At most so many seeds. */
  readonly seeds: number;
  /** No seed is begun after this long. */
  readonly milliseconds: number;
  readonly jobs: number;
  /** Called with each result, in no particular order; a thread goes on when it is done with it. */
  readonly onResult: (result: SeedResult, campaign: Campaign) => Promise<void> | void;
  readonly signal?: AbortSignal;
}

export async function runCampaign(options: CampaignOptions): Promise<Campaign> {
  const { target, onResult } = options;
  const runnable = openTarget(target, WORLDS);
  const campaign = new Campaign(runnable.world.points);
  const seeds = seedsOf(options);
  const take = async (result: SeedResult): Promise<void> => {
    campaign.add(result);
    await onResult(result, campaign);
  };
  if (options.jobs <= 1) {
    for (const seed of seeds) {
      await take(seedResult(await runnable.runAsync(seed)));
      // A run does not let the event loop turn, by which signals come.
      await new Promise((resume) => void setImmediate(resume));
    }
  } else {
    const threads = Math.min(options.jobs, options.seeds);
    await Promise.all(Array.from({ length: threads }, () => workThrough(target, seeds, take)));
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

function workThrough(
  target: Target,
  seeds: Generator<number>,
  take: (result: SeedResult) => Promise<void>,
): Promise<void> {
  const file = import.meta.url.endsWith('.ts') ? './worker.ts' : './worker.js';
  const worker = new Worker(new URL(file, import.meta.url), { workerData: target });
  return new Promise((resolve, reject) => {
    const next = (): void => {
      const seed = seeds.next();
      if (seed.done === true) {
        resolve(worker.terminate().then(() => undefined));
      } else {
        // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has none
        worker.postMessage(seed.value);
      }
    };
    const goOn = async (result: SeedResult): Promise<void> => {
      await take(result);
      next();
    };
    worker.on('message', (result: SeedResult) => void goOn(result).catch(reject));
    worker.on('error', reject);
    next();
  });
}
