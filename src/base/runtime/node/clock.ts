import { uptime } from 'node:os';
import { Lag } from '../lag.ts';
import type { Clock, Cpu, Timer, Timers } from '../ports.ts';
import { Queue } from '../queue.ts';
import { coalescing } from './coalescing.ts';
import { CollectorTurns } from './collector-turns.ts';
import { sleepCounter } from './sleep.ts';

// Captured at load time: a service's tests may install fake timers, which would stall network
// replies forever.
const { setTimeout, clearTimeout, setImmediate, performance, Date } = globalThis;

const monotonicUs = (): number => Math.floor(performance.now() * 1000);

export const clock: Clock = {
  monotonicUs,
  wallUs: () => Date.now() * 1000,
  // On other platforms the uptime is too coarse, or follows the wall clock.
  ...(process.platform === 'linux' && { sleptUs: sleepCounter(uptime, monotonicUs) }),
};

/** The calling thread's CPU time, which excludes V8's compiler and GC threads. */
export const processor: Cpu = {
  usedUs: () => {
    const { user, system } = process.threadCpuUsage();
    return user + system;
  },
};

/** Node's timers can fire up to 1 ms early, which a lease cannot tolerate. */
const EARLY_MS_MAX = 1;
/** Node fires a longer timeout at once. */
const TIMEOUT_MS_MAX = 2 ** 31 - 2;
/** A timer this late means that the process stalled, and input may be waiting to be read. */
const LATE_MS = 20;

const lag = new Lag();

export const timers: Timers = {
  sharesMoments: true,
  lagUs: () => lag.us(monotonicUs()),
  after(delayMs: number, callback: () => void): Timer {
    if (delayMs > TIMEOUT_MS_MAX) return afterLong(delayMs, callback);
    const waitMs = Math.ceil(delayMs) + EARLY_MS_MAX;
    const dueAtUs = monotonicUs() + waitMs * 1000;
    let isCancelled = false;
    const timeout = setTimeout(() => {
      const nowUs = monotonicUs();
      lag.note(dueAtUs, nowUs);
      if (nowUs < dueAtUs + LATE_MS * 1000) callback();
      // Node runs timers before it polls the network.
      else timers.defer(() => (isCancelled ? undefined : callback()));
    }, waitMs);
    return {
      cancel: () => {
        isCancelled = true;
        clearTimeout(timeout);
      },
    };
  },
  defer(callback: () => void): void {
    deferred.push(callback);
    if (!willRunDeferred) runDeferredSoon();
  },
};

/** Pending `defer` callbacks. They share one immediate, since each allocates 300 bytes. */
const deferred = new Queue<() => void>();
let willRunDeferred = false;

function runDeferredSoon(): void {
  willRunDeferred = true;
  setImmediate(runDeferredOrYield);
}

const collectorTurns = new CollectorTurns();

function runDeferredOrYield(): void {
  if (collectorTurns.takes(monotonicUs)) setImmediate(runDeferredOrYield);
  else runDeferred();
}

/** Runs the queued callbacks. Newly deferred ones, and any left by an exception, run next turn. */
function runDeferred(): void {
  try {
    for (let left = deferred.length; left > 0; left--) deferred.take()?.();
  } finally {
    willRunDeferred = false;
    collectorTurns.ran(deferred.length > 0 ? monotonicUs() : undefined);
    if (deferred.length > 0) runDeferredSoon();
    else coalescing.turnEnded();
  }
}

/**
 * For a call that serves all ready sockets: runs what `serve` has deferred right after
 * it, without an immediate. Callbacks that were deferred earlier still wait for the other sockets.
 */
export function asTurn(serve: () => void): void {
  if (willRunDeferred) {
    serve();
    return;
  }
  willRunDeferred = true;
  try {
    serve();
  } catch (error) {
    runDeferredSoon();
    throw error;
  }
  runDeferred();
}

function afterLong(delayMs: number, callback: () => void): Timer {
  let timer = timers.after(TIMEOUT_MS_MAX, () => {
    timer = timers.after(delayMs - TIMEOUT_MS_MAX, callback);
  });
  return { cancel: () => timer.cancel() };
}
