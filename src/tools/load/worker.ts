/** A worker thread of the fleet. It executes tasks one at a time. */
import { parentPort, workerData } from 'node:worker_threads';
import { Driver, type Order } from './driver.ts';
import type { Report, Task, ThreadPlan } from './messages.ts';
import { RequestWriter } from './requests.ts';
import { ClearSource, FillSource, LoadSource } from './source.ts';
import { runtimeFor } from './target-runtime.ts';
import { fillPipeline } from './workload.ts';

// oxlint-disable-next-line typescript/no-unsafe-type-assertion -- what `Fleet` has sent
const plan = workerData as ThreadPlan;
const { workload, stallMs } = plan;
const writer = new RequestWriter(workload);
const depth = Math.max(plan.pipeline, fillPipeline(workload));
const shape = { connections: plan.connections, depth };
const drivers: Driver[] = [];

function report(message: Report): void {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has none
  parentPort?.postMessage(message);
}

async function openAll(): Promise<Report> {
  for (const [at, target] of plan.targets.entries()) {
    const driver = new Driver(await runtimeFor(target), target, shape);
    drivers.push(driver);
    const error = await new Promise<Error | undefined>((resolve) => driver.open(resolve));
    if (error !== undefined) return { kind: 'failed', target: at, message: error.message };
  }
  return { kind: 'opened' };
}

function orderOf(task: Task): Order {
  if (task.kind !== 'load') {
    return {
      source:
        task.kind === 'fill'
          ? new FillSource(workload, writer, task.end)
          : new ClearSource(writer, task.end),
      pipeline: fillPipeline(workload),
      requests: task.end - task.first,
      durationMs: Infinity,
      ratePerSecond: undefined,
      stallMs,
    };
  }
  const stream = task.round * plan.threadCount + plan.thread;
  const { requests, durationMs, ratePerSecond } = task;
  const source = new LoadSource(workload, writer, stream);
  return { source, pipeline: plan.pipeline, requests, durationMs, ratePerSecond, stallMs };
}

parentPort?.on('message', (task: Task) => {
  drivers[task.target].run(orderOf(task), (tally) => report({ kind: 'done', tally }));
});
void openAll().then(report);
