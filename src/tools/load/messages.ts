/** Messages between the fleet's main thread and its workers. */
import type { Target } from './lane.ts';
import type { Tally } from './tally.ts';
import type { Workload } from './workload.ts';

/** A worker's start-up data. It connects to every target, and loads one at a time. */
export interface ThreadPlan {
  readonly targets: readonly Target[];
  readonly workload: Workload;
  /** Per target. */
  readonly connections: number;
  readonly pipeline: number;
  readonly thread: number;
  readonly threadCount: number;
  readonly stallMs: number;
}

export type Task = FillTask | LoadTask;

/** Write or delete keys [first, end) once each. */
interface FillTask {
  readonly kind: 'fill' | 'clear';
  readonly target: number;
  readonly first: number;
  readonly end: number;
}

export interface LoadOrder {
  /** Runs of the same round and thread draw the same requests, whatever their target. */
  readonly round: number;
  readonly requests: number;
  readonly durationMs: number;
  readonly ratePerSecond: number | undefined;
}

interface LoadTask extends LoadOrder {
  readonly kind: 'load';
  readonly target: number;
}

export type Report =
  | { readonly kind: 'opened' }
  | { readonly kind: 'failed'; readonly target: number; readonly message: string }
  | { readonly kind: 'done'; readonly tally: Tally };
