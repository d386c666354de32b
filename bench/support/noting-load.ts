/**
 * An open-loop load generator that records each request's latency. It excludes the requests that
 * overlap its own stalls, from preemption or garbage collection, since the server did not cause
 * those.
 */
import { Driver } from '../../src/tools/load/driver.ts';
import type { Workload } from '../../src/tools/load/index.ts';
import { RequestWriter } from '../../src/tools/load/requests.ts';
import { LoadSource } from '../../src/tools/load/source.ts';
import type { Runtime } from '../../src/base/runtime/index.ts';
import { createRuntime } from '../../src/base/runtime/node/index.ts';

export interface Span {
  readonly startMs: number;
  readonly endMs: number;
}

const CONNECTIONS = 50;
/** The generator polls continuously, so a longer gap between polls is a stall of its own. */
const STALL_MS = 0.2;
const GIVEN_UP_MS = 30_000;
/** A generator that shares its core wakes this long before a request is due. */
const WAKE_EARLY_MS = 0.02;
/** It also sleeps between polls once a reply is this late, so that it never stops the others. */
const LATE = { afterMs: 0.15, napMs: 0.03 } as const;
/** Never modified, so waiting on it is a sleep. */
const unchanging = new Int32Array(new SharedArrayBuffer(4));

export const NOTED_WORKLOAD: Workload = {
  keyCount: 100_000,
  keyBytes: { min: 16, max: 16 },
  valueBytes: { min: 100, max: 100 },
  ttlMs: undefined,
  readFraction: 0.5,
  theta: 0,
  seed: 1,
};

export class NotingLoad extends Driver {
  /** Whether it sleeps between requests, to leave its core to other processes. */
  sharesCore = false;
  readonly #runtime: Runtime;
  readonly #writer = new RequestWriter(NOTED_WORKLOAD);
  #waits: Span[] = [];
  #stalls: Span[] = [];
  #polledAtMs = 0;
  #startMs = 0;
  #intervalMs = 0;
  #isRunning = false;
  #streams = 0;

  private constructor(runtime: Runtime, port: number) {
    const target = { address: { host: '127.0.0.1', port }, tenant: undefined, secret: undefined };
    super(runtime, target, { connections: CONNECTIONS, depth: 1 });
    this.#runtime = runtime;
  }

  static async open(port: number): Promise<NotingLoad> {
    const load = new NotingLoad(createRuntime({ log: { level: 'silent' } }), port);
    await new Promise<void>((resolve, reject) => {
      load.open((error) => (error === undefined ? resolve() : reject(error)));
    });
    return load;
  }

  /** Returns each request's span from its scheduled time to its reply, in reply order. */
  async measure(ratePerSecond: number, durationMs: number): Promise<Span[]> {
    this.#waits = [];
    this.#stalls = [];
    this.#intervalMs = 1000 / ratePerSecond;
    const source = new LoadSource(NOTED_WORKLOAD, this.#writer, this.#streams++);
    const shape = { pipeline: 1, requests: Infinity, stallMs: GIVEN_UP_MS };
    const order = { ...shape, source, durationMs, ratePerSecond };
    this.#startMs = this.#polledAtMs = performance.now();
    this.#isRunning = true;
    this.#poll();
    await new Promise((resolve) => this.run(order, resolve));
    this.#isRunning = false;
    return withoutStalled(this.#waits, this.#stalls);
  }

  override onReply(...reply: Parameters<Driver['onReply']>): void {
    const endMs = performance.now();
    this.#waits.push({ startMs: endMs - reply[1] / 1000, endMs });
    super.onReply(...reply);
  }

  #poll(): void {
    const nowMs = performance.now();
    const gapMs = nowMs - this.#polledAtMs;
    // The delayed requests arrive in a burst, which takes the server about as long again.
    if (gapMs > STALL_MS) this.#stalls.push({ startMs: this.#polledAtMs, endMs: nowMs + gapMs });
    const sleepMs = this.sharesCore ? this.#sleepMs(nowMs) : 0;
    this.#polledAtMs = nowMs + sleepMs;
    if (sleepMs > 0) Atomics.wait(unchanging, 0, 0, sleepMs);
    if (this.#isRunning) this.#runtime.timers.defer(() => this.#poll());
  }

  #sleepMs(nowMs: number): number {
    const unansweredDueMs = this.#startMs + this.#waits.length * this.#intervalMs;
    if (nowMs - unansweredDueMs > LATE.afterMs) return LATE.napMs;
    return Math.max(0, unansweredDueMs - WAKE_EARLY_MS - nowMs);
  }
}

/** Both lists are sorted by end time. */
function withoutStalled(waits: readonly Span[], stalls: readonly Span[]): Span[] {
  let next = 0;
  return waits.filter(({ startMs, endMs }) => {
    while (next > 0 && stalls[next - 1].endMs > startMs) next--;
    while (next < stalls.length && stalls[next].endMs <= startMs) next++;
    return next === stalls.length || stalls[next].startMs >= endMs;
  });
}

/** In microseconds. */
export function percentilesOf(waits: readonly Span[], percents: readonly number[]): number[] {
  const sorted = Float64Array.from(waits, ({ startMs, endMs }) => endMs - startMs).sort();
  return percents.map(
    (percent) => sorted[Math.floor(((sorted.length - 1) * percent) / 100)] * 1000,
  );
}
