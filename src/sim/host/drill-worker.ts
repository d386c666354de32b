/** A worker thread that runs the trials of a drill, one after another. */
import { parentPort } from 'node:worker_threads';
import { simulateImpact, type Trial } from '../scenarios/drill/index.ts';

async function run(trial: Trial): Promise<void> {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a worker has no origin
  parentPort?.postMessage(await simulateImpact(trial));
}

parentPort?.on('message', (trial: Trial) => void run(trial));
