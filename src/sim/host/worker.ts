/** A worker thread that runs the seeds that it is sent, one at a time. */
import { parentPort, workerData } from 'node:worker_threads';
import { seedResult } from '../runner/campaign.ts';
import { openTarget, type Target } from '../scenarios/target.ts';
import { WORLDS } from '../worlds/index.ts';

// oxlint-disable-next-line typescript/no-unsafe-type-assertion -- set by `campaign-runner.ts`
const { runAsync } = openTarget(workerData as Target, WORLDS);

async function run(seed: number): Promise<void> {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a worker has no origin
  parentPort?.postMessage(seedResult(await runAsync(seed)));
}

parentPort?.on('message', (seed: number) => void run(seed));
