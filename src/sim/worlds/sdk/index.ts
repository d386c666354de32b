/**
 * Services in the simulated cluster: processes that use the client as services do, and the origin
 * behind them.
 *
 * Reading order: `types.ts` (what they are given and what they tell), `process.ts`, `reads.ts` and
 * `origin.ts`. The world `sdk` has them in a cluster under all faults: `scenario.ts` (what may happen),
 * `judge.ts` and `deadline.ts` (what they are promised), `world.ts`, and `mutants.ts` (mistakes that it
 * must notice).
 */
export { SDK_MUTANTS } from './mutants.ts';
export { sdkWorld } from './world.ts';
export { Origin } from './origin.ts';
export { ServiceProcess, type ServiceOptions } from './process.ts';
export type {
  CallKind,
  CallOutcome,
  CallRecord,
  CommandRecord,
  LoadRecord,
  OriginSettings,
  OriginValue,
  ServiceCall,
  ServiceListener,
  ServiceSettings,
  Traffic,
} from './types.ts';
