import { CachectlError } from '../../model/index.ts';
import { ScenarioFileError } from '../../sim/scenarios/scenario-source.ts';

/** Runs `body`, and converts a `ScenarioFileError` to a usage error. */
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
