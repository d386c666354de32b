/** Checks a history of client operations for linearizability. */
import { checkLinearizable } from '../../checkers/linearizability.ts';
import { explainViolation } from '../../checkers/linearizability-explain.ts';
import type { Model, Operation } from '../../checkers/linearizability-model.ts';
import { OracleViolation } from '../../kernel/simulation.ts';

/** @throws {OracleViolation} if it is not linearizable, or the search budget is exhausted */
export function checker<State, Input, Output>(
  history: ReadonlyArray<Operation<Input, Output>>,
  model: Model<State, Input, Output>,
): void {
  const verdict = checkLinearizable(history, model);
  if (verdict.verdict === 'violation') {
    throw new OracleViolation('linearizability', explainViolation(verdict, model).words);
  }
  if (verdict.verdict === 'unknown') {
    throw new OracleViolation(
      'linearizability',
      `the search budget was exhausted for key ${verdict.key}`,
    );
  }
}
