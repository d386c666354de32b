/**
 * A process with ioredis' cluster client under an open-loop load. Latency counts from each
 * request's scheduled time, so it includes the queueing behind a stall.
 *
 * An IPC message ends a phase, and is answered with its results. Latencies go into a histogram,
 * because sorting them would delay the next requests.
 */
import { Cluster } from 'ioredis';
import { clientPlanSchema, type ClientPlan, type Phase } from './steady-plan.ts';

const TICK_MS = 1;
/** Limits the backlog in the first phase, while the client's code is not compiled yet. */
const BEHIND_MS_MAX = 5;
const AGAIN_MS = 50;
const BUCKET_MS = 0.05;
/** Up to 5 s. Longer requests count as 5 s, except in the maximum. */
const BUCKETS = 100_000;

/** Runs in the child process. */
async function serve(
  plan: ClientPlan,
  answer: (phase: Phase, isLast: boolean) => void,
): Promise<void> {
  const value = 'w'.repeat(plan.valueBytes);
  const took = new Uint32Array(BUCKETS);
  let count = 0;
  let max = 0;
  let errors = 0;
  let errorCounts: Record<string, number> = {};
  let phaseAtMs = performance.now();
  let sent = 0;
  let startedAtMs = performance.now();
  let isWarm = false;
  const tick = (): void => {
    const nowMs = performance.now();
    const lateMs = nowMs - startedAtMs - (sent / plan.opsPerSecond) * 1000;
    // Where thousands of requests waited for the first connection, ioredis 6 often spent 20 ms instead
    // of 4 on each young collection from then on, five times a second: more than any server takes.
    if (!isWarm && lateMs > BEHIND_MS_MAX) startedAtMs += lateMs - BEHIND_MS_MAX;
    const due = Math.floor(((nowMs - startedAtMs) / 1000) * plan.opsPerSecond);
    for (; sent < due; sent++) send(startedAtMs + (sent / plan.opsPerSecond) * 1000);
  };
  const ask = (key: string): Promise<unknown> =>
    Math.random() < plan.reads ? client.get(key) : client.set(key, value);
  const send = (dueAtMs: number): void => {
    const key = `key:${Math.floor(Math.random() * plan.keys)}`;
    const again = (): void => {
      client.set(key, value).catch(() => setTimeout(again, AGAIN_MS));
    };
    ask(key).then(
      () => {
        const ms = performance.now() - dueAtMs;
        took[Math.min(BUCKETS - 1, Math.floor(ms / BUCKET_MS))]++;
        count++;
        max = Math.max(max, ms);
      },
      (error: unknown) => {
        errors++;
        const message = messageOf(error);
        errorCounts[message] = (errorCounts[message] ?? 0) + 1;
        setTimeout(again, AGAIN_MS);
      },
    );
  };
  // The parent has exited.
  process.on('disconnect', () => process.exit());
  process.on('message', (message) => {
    isWarm = true;
    const at = (share: number): number => {
      let left = count * share;
      const bucket = took.findIndex((taken) => (left -= taken) <= 0);
      return (bucket + 1) * BUCKET_MS;
    };
    const phase: Phase = {
      operations: count,
      seconds: (performance.now() - phaseAtMs) / 1000,
      p50: at(0.5),
      p99: at(0.99),
      max,
      errors,
      errorCounts,
    };
    answer(phase, message === 'end');
    took.fill(0);
    count = 0;
    max = 0;
    errors = 0;
    errorCounts = {};
    phaseAtMs = performance.now();
  });
  const client = new Cluster([{ host: '127.0.0.1', port: plan.port }]).on('error', () => {});
  await new Promise((resolve) => client.once('ready', resolve));
  startedAtMs = performance.now();
  setInterval(tick, TICK_MS);
}

/** The error's text without slots and addresses, so that errors can be grouped. */
const messageOf = (error: unknown): string =>
  (error instanceof Error ? error.message : String(error)).replaceAll(/\d{3,}/g, 'N');

process.once('message', (plan) => {
  void serve(clientPlanSchema.parse(plan), (phase, isLast) => {
    // Exit explicitly: the client may be reconnecting to nodes that are shutting down.
    process.send?.(phase, () => isLast && process.exit());
  });
});
