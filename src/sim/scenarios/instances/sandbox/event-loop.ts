/**
 * The event loop of all instances in one run.
 *
 * A turn is one simulated event of an instance, with all the ticks, promise reactions and
 * immediates that follow from it. They run in the order of Node.js, at one instant of virtual
 * time, so no fault falls between them. If the turn has started local work on a real thread, such
 * as reading a module, it lasts until that work is done.
 */
import { AsyncResource } from 'node:async_hooks';
import process from 'node:process';
import { clearImmediate, clearTimeout, setTimeout } from 'node:timers';
import { fieldOf, invoke } from './context.ts';
import type { Problem } from './problem.ts';
import type { Sandbox } from './sandbox.ts';

/** Further immediates wait for a millisecond, so that a loop of them lets virtual time pass. */
const ROUNDS_MAX = 32;

/** The fields that Node.js gives an immediate. */
export interface NodeImmediate extends NodeJS.Immediate {
  _argv: unknown[] | undefined;
  _destroyed: boolean;
}

export const isImmediate = (resource: object): resource is NodeImmediate =>
  '_onImmediate' in resource && '_destroyed' in resource;

interface QueuedImmediate {
  readonly scope: AsyncResource;
  readonly run: () => void;
  /** Whether Node.js has reached it, while the turn waited for local work. */
  wasDue: boolean;
}

/** Runs the pending ticks and promise reactions, and reports unhandled rejections. */
const runTicks = (): unknown => invoke(fieldOf(process, '_tickCallback'), []);

export class EventLoop {
  readonly sandboxes = new Set<Sandbox>();
  /** Local work in progress on real threads, by async id or by an object of the caller's. */
  readonly localWork = new Set<unknown>();
  /** The first of each kind. */
  readonly warnings = new Map<string, string>();
  /** The invariants that have been evaluated. */
  invariants = 0;
  /** False while the real event loop runs between two turns. */
  isInTurn = false;
  /** No code of an instance runs once this is set. */
  isOver = false;
  /** Drops the console output of the instances. */
  isQuiet = false;
  readonly #nowUs: () => number;
  #problem: { readonly problem: Problem; readonly atUs: number } | undefined;
  readonly #immediates = new Map<NodeImmediate, QueuedImmediate>();
  /** The timers that stand in for postponed immediates. */
  readonly #postponed = new WeakMap<object, NodeJS.Timeout>();

  constructor(nowUs: () => number) {
    this.#nowUs = nowUs;
  }

  /** The first problem of the run. */
  get first(): { readonly problem: Problem; readonly atUs: number } | undefined {
    return this.#problem;
  }

  report(problem: Problem): void {
    this.#problem ??= { problem, atUs: this.#nowUs() };
  }

  warn(kind: string, message: string): void {
    if (!this.warnings.has(kind)) this.warnings.set(kind, message);
  }

  /** Called from the constructor of `immediate`. From then on, only `finishTurn` runs it. */
  adoptImmediate(sandbox: Sandbox, immediate: NodeImmediate): void {
    const callback = fieldOf(immediate, '_onImmediate');
    const args = immediate._argv ?? [];
    const queued: QueuedImmediate = {
      scope: new AsyncResource('VirtualImmediate'),
      run: () => sandbox.guard(() => invoke(callback, args, immediate)),
      wasDue: false,
    };
    Reflect.set(immediate, '_onImmediate', () => (queued.wasDue = true));
    this.#immediates.set(immediate, queued);
  }

  cancelImmediate(immediate: NodeImmediate): void {
    this.#immediates.delete(immediate);
    clearTimeout(this.#postponed.get(immediate));
  }

  /** Runs what the last event has left to do. Must not be called from a promise reaction. */
  finishTurn(): void {
    runTicks();
    for (let round = 1; this.#immediates.size > 0; round += 1) {
      for (const [immediate, { scope, run, wasDue }] of [...this.#immediates]) {
        if (!this.#immediates.delete(immediate) || (immediate._destroyed && !wasDue)) continue;
        clearImmediate(immediate);
        scope.runInAsyncScope(() => {
          if (round <= ROUNDS_MAX) run();
          else this.#postponed.set(immediate, setTimeout(run, 1));
        });
        runTicks();
      }
    }
  }

  close(): void {
    this.isOver = true;
    for (const immediate of this.#immediates.keys()) clearImmediate(immediate);
    for (const { timers, holds } of this.sandboxes) {
      timers.clear();
      for (const { dispose } of holds) dispose?.();
      holds.clear();
    }
  }
}
