/**
 * In some worlds scripts take virtual time and block their node, at the speed of a slow machine. A
 * running script reads the clock every so many steps, and each read advances it.
 */
import type { Runtime } from '../../base/runtime/index.ts';
import type { SimProcess } from './process.ts';

export const SCRIPT_STEPS_A_MS = 1000;
/** The time that passes between two clock reads. */
const CLOCK_READ_US = 10_000;
/** The same at about the speed of a real machine. */
export const REAL_CLOCK_READ_US = 100;

/** @param isInScript whether the process is executing a script now */
export function withScriptTime(
  runtime: Runtime,
  process: SimProcess,
  isInScript: () => boolean,
  clockReadUs = CLOCK_READ_US,
): Runtime {
  const { clock } = runtime;
  return {
    ...runtime,
    clock: {
      wallUs: () => clock.wallUs(),
      monotonicUs: () => {
        if (isInScript()) process.work(clockReadUs);
        return clock.monotonicUs();
      },
    },
  };
}
