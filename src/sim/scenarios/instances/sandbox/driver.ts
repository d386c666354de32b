/**
 * Drives a run whose instances are ordinary Node.js code.
 *
 * The run proceeds in slices. Within a slice nothing else in the process runs, and a watchdog
 * interrupts code that never yields. Between slices the real event loop turns, so the test runner
 * keeps its timers and I/O. The result does not depend on where slices end.
 */
import { url as debuggerUrl } from 'node:inspector';
import { syncBuiltinESMExports } from 'node:module';
import process from 'node:process';
import { setImmediate } from 'node:timers';
import { setTimeout as sleep } from 'node:timers/promises';
import { createContext, Script } from 'node:vm';
import { exclusively } from '../../../kernel/globals.ts';
import { activeProcess } from '../../../kernel/simulation.ts';
import type { Resumable, RunResult } from '../../../runner/run.ts';
import { patchAbortSignals } from './abort-signals.ts';
import { patchClocks } from './clocks.ts';
import { context, fieldOf, invoke, objectOf, Patches } from './context.ts';
import { patchEscapes } from './escapes.ts';
import { isImmediate, type EventLoop } from './event-loop.ts';
import { patchGlobals } from './globals.ts';
import { patchHttp } from './http.ts';
import { patchInterceptors } from './interceptors.ts';
import { patchOutput } from './output.ts';
import { Problem } from './problem.ts';
import { patchRandomness } from './randomness.ts';
import { realms } from './realms.ts';
import { patchFinalizers, patchImmediates, patchLocalWork, watchResources } from './resources.ts';
import { patchSdk } from './sdk.ts';
import { patchServers } from './servers.ts';
import { patchSockets } from './sockets.ts';
import { patchSqlite } from './sqlite.ts';
import { isTimeout } from './timers.ts';
import { VitestImports } from './vitest.ts';

export interface DriverOptions {
  /** The real time for which an instance may run without yielding. */
  readonly spinTimeoutMs: number;
  /** Multiplies that time, on a machine that is too busy to give the run its share. */
  readonly slowdown: number;
  readonly signal: AbortSignal | undefined;
}

const SLICE_MS = 25;
/** A slice that times out with less than this share of the CPU was starved, and did not spin. */
const SPIN_CPU_SHARE = 0.3;
/** The real time that a turn waits for its local work. */
const LOCAL_WORK_MS_MAX = 60_000;

/** Saved, because instances get others, and tests may install fake timers. */
const realNowMs = performance.now.bind(performance);
const watched = { script: new Script('slice()'), context: createContext({ slice: () => {} }) };

/**
 * @returns undefined if the run had to be abandoned. `loop.first` has the reason, unless the
 * machine was too busy; then the run must be repeated with a larger `slowdown`.
 * @throws the reason of `signal`
 */
export function drive(
  steps: Resumable<RunResult>,
  loop: EventLoop,
  options: DriverOptions,
): Promise<RunResult | undefined> {
  if (context.getStore() !== undefined) throw new Error('a service cannot call simulate');
  return exclusively(async () => {
    if (realms().some(hasFakeTimers)) {
      throw new Error('simulate has its own virtual time: turn fake timers off before you call it');
    }
    const patches = new Patches();
    try {
      for (const patch of PATCHES) patch(patches);
      syncBuiltinESMExports();
      watchResources(loop);
      return await new Driver(steps, loop, options).run();
    } finally {
      loop.close();
      watchResources(undefined);
      patches.restore();
      syncBuiltinESMExports();
    }
  });
}

const PATCHES = [
  ...[
    patchHttp,
    patchClocks,
    patchRandomness,
    patchInterceptors,
    patchSockets,
    patchServers,
    patchSdk,
    patchFinalizers,
    patchSqlite,
    patchAbortSignals,
  ],
  ...[patchImmediates, patchLocalWork, patchEscapes, patchOutput, patchUncaught, patchGlobals],
];

/** A fake timer is never announced to the simulator, so it would never fire. */
function hasFakeTimers(realm: typeof globalThis): boolean {
  const [timeout, interval] = [realm.setTimeout(() => {}, 1), realm.setInterval(() => {}, 1)];
  const immediate = realm.setImmediate(() => {});
  const areReal =
    isTimeout(objectOf(timeout)) &&
    isTimeout(objectOf(interval)) &&
    isImmediate(objectOf(immediate));
  realm.clearTimeout(timeout);
  realm.clearInterval(interval);
  realm.clearImmediate(immediate);
  return !areReal;
}

/** Thrown on purpose after an interruption; see `Driver.#interrupted`. */
const UNWIND = new Error('unwinding the asynchronous stack of an interrupted service');

const UNCAUGHT = ['unhandledRejection', 'uncaughtException', 'uncaughtExceptionMonitor'] as const;

/** What an instance leaves uncaught is its own affair, and never reaches the test runner. */
function patchUncaught(patches: Patches): void {
  const emit = fieldOf(process, 'emit');
  const value = (...args: unknown[]): unknown => {
    const [event, error, promise] = args;
    const kind = UNCAUGHT.find((name) => name === event);
    if (kind === undefined) return invoke(emit, args, process);
    if (error === UNWIND) return true;
    const sandbox = context.getStore();
    if (kind !== 'uncaughtExceptionMonitor') sandbox?.uncaught(kind, error, promise);
    return sandbox !== undefined || invoke(emit, args, process);
  };
  patches.define(process, 'emit', { value, writable: true });
  // Node.js has left the context by the time that it reports the exception of a microtask.
  const { queueMicrotask } = globalThis;
  for (const realm of realms()) {
    patches.intercept(realm, 'queueMicrotask', ({ sandbox, args: [callback] }) =>
      queueMicrotask(() => sandbox.guard(() => invoke(callback, []))),
    );
  }
}

class Driver {
  readonly #steps: Resumable<RunResult>;
  readonly #loop: EventLoop;
  readonly #options: DriverOptions;
  readonly #imports = new VitestImports();
  #result: RunResult | undefined;

  constructor(steps: Resumable<RunResult>, loop: EventLoop, options: DriverOptions) {
    this.#steps = steps;
    this.#loop = loop;
    this.#options = options;
  }

  async run(): Promise<RunResult | undefined> {
    const loop = this.#loop;
    while (this.#result === undefined && !loop.isOver) {
      this.#options.signal?.throwIfAborted();
      await this.#watchedSlice();
      const deadlineMs = realNowMs() + LOCAL_WORK_MS_MAX;
      while (this.#hasLocalWork && !loop.isOver) {
        if (realNowMs() > deadlineMs)
          this.#abandon('real-io', 'waits for a file or an import that does not complete');
        this.#options.signal?.throwIfAborted();
        await sleep(1);
      }
    }
    return this.#result;
  }

  get #hasLocalWork(): boolean {
    return this.#loop.localWork.size > 0 || this.#imports.isPending;
  }

  /** Runs a slice from a real immediate, since promise reactions cannot be run from within one. */
  #watchedSlice(): Promise<void> {
    const { spinTimeoutMs, slowdown } = this.#options;
    // A breakpoint is not a spin.
    const limit =
      debuggerUrl() === undefined ? { timeout: spinTimeoutMs * slowdown + SLICE_MS } : {};
    return new Promise((resolve, reject) => {
      setImmediate(() => {
        const cpu = process.threadCpuUsage();
        watched.context['slice'] = () => this.#slice();
        try {
          watched.script.runInContext(watched.context, limit);
          resolve();
        } catch (error) {
          if (fieldOf(error, 'code') === 'ERR_SCRIPT_EXECUTION_TIMEOUT') {
            this.#interrupted(process.threadCpuUsage(cpu).user / 1000, resolve);
          }
          reject(error instanceof Error ? error : new Error(String(error)));
        }
      });
    });
  }

  #slice(): void {
    const loop = this.#loop;
    const endMs = realNowMs() + SLICE_MS;
    loop.isInTurn = true;
    for (;;) {
      loop.finishTurn();
      if (this.#hasLocalWork) return;
      if (realNowMs() > endMs) break;
      const step = this.#steps.next();
      if (step.done !== true) continue;
      this.#result = step.value;
      break;
    }
    loop.isInTurn = false;
  }

  /**
   * The watchdog has terminated JavaScript in the middle of a callback, which leaves the stack of
   * async ids unbalanced. Node.js would abort for that, but resets it after an uncaught exception.
   */
  #interrupted(cpuMs: number, then: () => void): never {
    context.enterWith(undefined);
    const { spinTimeoutMs } = this.#options;
    const isInstance = [...this.#loop.sandboxes].some((each) => each.process === activeProcess());
    if (isInstance && cpuMs >= spinTimeoutMs * SPIN_CPU_SHARE) {
      this.#abandon(
        'spin',
        `spins: it ran for ${spinTimeoutMs / 1000} s of real time without awaiting a timer or a reply. ` +
          'If it needs that long, raise `spinTimeoutMs`',
      );
    }
    this.#loop.close();
    setImmediate(then);
    throw UNWIND;
  }

  #abandon(oracle: Problem['oracle'], what: string): void {
    const name = activeProcess()?.name ?? 'the service';
    const problem = new Problem(oracle, name, `${name} ${what}`);
    problem.site = {};
    this.#loop.report(problem);
    this.#loop.close();
  }
}
