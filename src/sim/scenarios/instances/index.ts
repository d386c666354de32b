/**
 * Runs a user's unmodified service in the simulator: `simulate(scenario, { entry })` or
 * `{ service }`.
 *
 * Each instance of the service is a simulated process, so the faults of a scenario apply to it.
 * Its code runs in the test's own process, in an asynchronous context that `sandbox/` recognizes:
 * there, the timers, clocks, randomness and sockets of Node.js lead to the process' `Runtime`, and
 * other I/O is refused. Code outside that context reaches the real functions, and the replacements
 * are undone when a run ends; `sandbox/randomness.ts` has the one exception.
 *
 * For `entry`, `program/` also gives each instance its own modules, `process` and globals.
 *
 * Every command and reply is recorded. A failing seed is run again with fewer faults, and the report
 * shows the commands on the key concerned.
 *
 * Start with `types.ts`, `world.ts` and `sandbox/driver.ts`.
 */
export { ServiceFailure } from './failure.ts';
export { commonOptionsSchema, parseOptions } from './options.ts';
export { quoted } from './replay.ts';
export {
  printSummary,
  readWithInstances,
  simulateService,
  type SimulatedService,
} from './simulate-service.ts';
export type * from './types.ts';
