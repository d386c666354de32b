/**
 * A process with one third-party cluster client under an open-loop load. Latency counts from each
 * request's scheduled time, so it includes the queueing behind a stall.
 *
 * An IPC message ends a phase, and is answered with its results. Latencies go into a histogram,
 * because sorting them would delay the next requests.
 */
import type { z } from 'zod';
import { watchChannels } from './steady-channels.ts';
import { clientPlanSchema, type MessagesSeen, type Phase } from './steady-plan.ts';
import { STOCK_CLIENTS } from './steady-stock.ts';

const TICK_MS = 1;
/** Limits the backlog in the first phase, while the client's code is not compiled yet. */
const BEHIND_MS_MAX = 5;
const AGAIN_MS = 50;
const BUCKET_MS = 0.05;
/** Up to 5 s. Longer requests count as 5 s, except in the maximum. */
const BUCKETS = 100_000;

/** Runs in the child process. */
async function serve(
  plan: z.infer<typeof clientPlanSchema>,
  answer: (phase: Phase, isLast: boolean) => void,
): Promise<void> {
  const value = 'w'.repeat(plan.valueBytes);
  const took = new Uint32Array(BUCKETS);
  let count = 0;
  let max = 0;
  let errors = 0;
  let gap = 0;
  let errorCounts: Record<string, number> = {};
  let phaseAtMs = performance.now();
  let sent = 0;
  let startedAtMs = performance.now();
  let isWarm = false;
  let messages = (): MessagesSeen => ({ published: 0, lost: 0, twice: 0 });
  const tick = (): void => {
    const nowMs = performance.now();
    const lateMs = nowMs - startedAtMs - (sent / plan.opsPerSecond) * 1000;
    // Where thousands of requests waited for the first connection, ioredis 6 often spent 20 ms instead
    // of 4 on each young collection from then on, five times a second: more than any server takes.
    if (!isWarm && lateMs > BEHIND_MS_MAX) startedAtMs += lateMs - BEHIND_MS_MAX;
    const due = Math.floor(((nowMs - startedAtMs) / 1000) * plan.opsPerSecond);
    for (; sent < due; sent++) send(startedAtMs + (sent / plan.opsPerSecond) * 1000);
  };
  const ask = (key: string): Promise<unknown> => {
    if (Math.random() < plan.reads) return client.get(key);
    const isTransaction = Math.random() < plan.transactions;
    return isTransaction ? client.transact(key, value) : client.set(key, value);
  };
  const send = (dueAtMs: number): void => {
    const key = `key:${Math.floor(Math.random() * plan.keys)}`;
    const again = (): void => {
      client.set(key, value).then(
        () => (gap = Math.max(gap, performance.now() - dueAtMs)),
        () => setTimeout(again, AGAIN_MS),
      );
    };
    ask(key).then(
      () => {
        const ms = performance.now() - dueAtMs;
        took[Math.min(BUCKETS - 1, Math.floor(ms / BUCKET_MS))]++;
        count++;
        max = Math.max(max, ms);
        gap = Math.max(gap, ms);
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
      gap,
      errorCounts,
      messages: messages(),
    };
    answer(phase, message === 'end');
    took.fill(0);
    count = 0;
    max = 0;
    errors = 0;
    gap = 0;
    errorCounts = {};
    phaseAtMs = performance.now();
  });
  const client = await STOCK_CLIENTS[plan.client](plan);
  if (plan.hasChannels) messages = await watchChannels(plan.client, plan.port);
  startedAtMs = performance.now();
  setInterval(tick, TICK_MS);
}

/** The error's text without slots and addresses, so that errors can be grouped. */
function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  // Some errors of node-redis have no message.
  return (error.message || error.constructor.name).replaceAll(/\d{3,}/g, 'N');
}

process.once('message', (plan) => {
  void serve(clientPlanSchema.parse(plan), (phase, isLast) => {
    // Exit explicitly: the client may be reconnecting to nodes that are shutting down.
    process.send?.(phase, () => isLast && process.exit());
  });
});
