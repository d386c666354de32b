/** One call of the user's function, from its start until it has settled. */
import { setMaxListeners } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { fieldOf } from './sandbox/context.ts';
import { Problem } from './sandbox/problem.ts';
import type { Sandbox } from './sandbox/sandbox.ts';
import type { Invariant, ServiceContext } from './types.ts';

/** The parts of the context that depend on the run. */
export type Environment = Omit<
  ServiceContext,
  'signal' | 'stopped' | 'sleep' | 'invariant' | 'name' | 'restarts'
>;

export class Instance {
  readonly sandbox: Sandbox;
  status: 'new' | 'running' | 'settled' = 'new';
  readonly #stop = new AbortController();

  constructor(sandbox: Sandbox) {
    this.sandbox = sandbox;
  }

  /** Must be called in a callback of its process, as must `stop`. */
  start(main: (context: ServiceContext) => unknown, environment: Environment): void {
    const { sandbox } = this;
    const { signal } = this.#stop;
    setMaxListeners(0, signal);
    this.status = 'running';
    const context: ServiceContext = {
      ...environment,
      name: sandbox.name,
      restarts: sandbox.process.life - 1,
      signal,
      stopped: new Promise((resolve) => signal.addEventListener('abort', () => resolve())),
      sleep: (ms) => setTimeout(ms),
      invariant: invariantOf(sandbox),
    };
    void (async () => {
      try {
        await main(context);
      } catch (error) {
        // A wait that was given the signal ends in this way.
        const isStop = signal.aborted && fieldOf(error, 'name') === 'AbortError';
        if (!isStop) sandbox.threw('threw', error);
      }
      sandbox.admit();
      this.status = 'settled';
    })();
  }

  stop(): void {
    this.#stop.abort();
  }
}

export function invariantOf(sandbox: Sandbox): Invariant {
  return (condition, message = 'an invariant is violated', key = []) => {
    sandbox.loop.invariants += 1;
    // Both are always truthy, so they would check nothing.
    const isUnevaluated =
      typeof condition === 'function' || typeof fieldOf(condition, 'then') === 'function';
    if (condition && !isUnevaluated) return;
    const misuse = `\`invariant\` was given a promise or a function instead of its result: ${message}`;
    const problem = new Problem('invariant', sandbox.name, isUnevaluated ? misuse : message);
    problem.keys = [key].flat().map(String);
    sandbox.report(problem);
    throw problem;
  };
}
