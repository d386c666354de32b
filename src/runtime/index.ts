/**
 * The seam between the product and the world: the ports' types, and what both implementations
 * share. The real implementation is in `node/`; the simulator has its own.
 *
 * Reading order: `ports.ts`, `invariant.ts`, `bytes.ts`, `queue.ts`, `shared-output.ts`, `spare-bytes.ts`,
 * `continuous-clock.ts`, `boottime.ts`, `lag.ts`, `probe.ts`; then `node/` for how the real one does it.
 */
export * from './ports.ts';
export { boottimeUs } from './boottime.ts';
export { ContinuousClock, withContinuousClock } from './continuous-clock.ts';
export { invariant, InvariantError, isRecoverable, markFatal } from './invariant.ts';
export { adaptiveTimeouts, Lag, LAG_WINDOW_MS, localLagUs } from './lag.ts';
export {
  carriedView,
  compareBytes,
  copyBytes,
  haveSameBytes,
  moveBytes,
  viewOf,
  withView,
} from './bytes.ts';
export { probeMachine } from './probe.ts';
export { Queue } from './queue.ts';
export { SharedOutput } from './shared-output.ts';
export { giveBytes, POOLED_BYTES_MIN, takeAtLeast, takeBytes } from './spare-bytes.ts';
