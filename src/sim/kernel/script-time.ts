/**
 * Scripts take time in some worlds, and keep their node from all else meanwhile: as much for each of
 * their steps as on a slow machine. A node looks at its clock every so many steps, and there time goes by.
 */
import type { Runtime } from '../../base/runtime/index.ts';
import type { SimProcess } from './process.ts';

export const SCRIPT_STEPS_A_MS = 1000;
/** Between two looks of a node at its clock. */
const LOOK_US = 10_000;

/** @param isInScript whether the process carries a script out now */
export function withScriptTime(
  runtime: Runtime,
  process: SimProcess,
  isInScript: () => boolean,
): Runtime {
  const { clock } = runtime;
  return {
    ...runtime,
    clock: {
      wallUs: () => clock.wallUs(),
      monotonicUs: () => {
        if (isInScript()) process.work(LOOK_US);
        return clock.monotonicUs();
      },
    },
  };
}
