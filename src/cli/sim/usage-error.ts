import { CachectlError } from '../../model/index.ts';
import { ScenarioFileError } from '../../sim/scenarios/scenario-source.ts';

/** Runs `body` with the simulator's complaints about files as usage errors. */
export function orUsageError<T>(body: () => T): T {
  try {
    return body();
  } catch (error) {
    if (!(error instanceof ScenarioFileError)) throw error;
    throw new CachectlError('ERR_CACHECTL_VALUE', error.message, {
      hint: 'See: cachectl sim list, and docs/scenarios.md for the fields of a scenario.',
    });
  }
}
