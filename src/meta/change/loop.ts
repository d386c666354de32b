/**
 * A controller loop: level-triggered and free of I/O.
 *
 * It is stepped when its inputs may have changed, and at the time that it asked for. It compares
 * the desired state with the actual one, and returns one idempotent step: a commit, pushes to
 * nodes, both, or nothing. It is not stepped while its commit is in flight, and then sees the
 * outcome. The counters in heartbeats are no such input: see `controller/rest.ts`.
 *
 * A loop may keep in memory only what it can rebuild, such as how long it has seen a condition or
 * which nodes it has asked. So it can be stopped between any two steps, and a new leader continues
 * from the store, with its timers restarted.
 */
import type { NodeId, Push, PushTopic } from '../../model/index.ts';
import type { Fleet } from '../fleet/index.ts';
import type { Change } from './change.ts';

export interface LoopTime {
  /** Monotonic; for durations and `wakeAtUs`. */
  readonly nowUs: number;
  /** Wall-clock time, for stored timestamps. */
  readonly wallMs: number;
}

export type NodePush = {
  readonly [Topic in PushTopic]: {
    readonly node: NodeId;
    readonly topic: Topic;
    readonly body: Push<Topic>;
  };
}[PushTopic];

export interface LoopStep {
  readonly commit?: Change | undefined;
  /**
   * Called unless the commit is known to have succeeded. A loop that has used up reports for it takes
   * them back: any two commits with an event conflict.
   */
  readonly undo?: () => void;
  /**
   * Best effort: a node without a session misses them, so a loop repeats those that must arrive.
   */
  readonly pushes?: readonly NodePush[];
  /** Monotonic; when to step the loop again even if nothing has changed. */
  readonly wakeAtUs?: number | undefined;
}

export interface ControllerLoop {
  readonly name: string;
  step(fleet: Fleet, time: LoopTime): LoopStep;
  /** A further deadline, given when a node last reported other figures for its tenants. */
  usageDueAtUs?(changedAtUs: number): number;
}

/** A step that does nothing. */
export const NO_STEP: LoopStep = Object.freeze({});
