/**
 * The seam between the product and its environment. Clocks, timers, randomness, network and disk
 * are reached only through a `Runtime`, so the same code runs on Node (`node/`) and in the
 * deterministic simulator. The folder also has the byte, buffer and assertion helpers that all
 * layers share.
 *
 * Start with `ports.ts` (the interfaces and their guarantees), then `node/index.ts`.
 */
export * from './ports.ts';
export { boottimeUs } from './boottime.ts';
export { Continuations } from './continuations.ts';
export { ContinuousClock, withContinuousClock } from './continuous-clock.ts';
export { excerpt } from './excerpt.ts';
export { invariant, InvariantError, isRecoverable, markFatal } from './invariant.ts';
export { adaptiveTimeouts, Lag, LAG_WINDOW_MS, localLagUs } from './lag.ts';
export {
  cachedView,
  compareBytes,
  copyBytes,
  haveSameBytes,
  moveBytes,
  viewOf,
  withView,
} from './bytes.ts';
export { periodically } from './periodically.ts';
export { probeMachine, type ProbeResult } from './probe.ts';
export { Queue } from './queue.ts';
export { GROWTH_STEP_BYTES, reserveInSteps, SPARE_BYTES } from './stepwise-growth.ts';
export { SharedOutput } from './shared-output.ts';
export {
  freeNow,
  giveBytes,
  POOLED_BYTES_MAX,
  POOLED_BYTES_MIN,
  takeAtLeast,
  takeBytes,
} from './spare-bytes.ts';
