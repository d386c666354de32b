/**
 * Decides whether a history of concurrent operations is linearizable: whether one object could have
 * produced it by executing each operation atomically between its call and its return.
 *
 * A key may have any number of operations. One with an unknown outcome may take effect at any time
 * after its call, or never. The search is limited in steps, not in time, so it gives the same
 * verdict on every machine.
 *
 * `linearizability-model.ts` defines histories and models, and `linearizability-search.ts` has the
 * algorithm.
 */
import { type Model, type Operation, STEPS_MAX_DEFAULT } from './linearizability-model.ts';
import { searchOrder } from './linearizability-search.ts';

export interface Violation<Input, Output> {
  readonly verdict: 'violation';
  readonly key: string;
  /** All operations of that key, in the order of their calls. */
  readonly operations: ReadonlyArray<Operation<Input, Output>>;
}

export type Verdict<Input, Output> =
  | { readonly verdict: 'linearizable'; readonly steps: number }
  | Violation<Input, Output>
  /** The search budget for this key was exhausted. */
  | { readonly verdict: 'unknown'; readonly key: string; readonly steps: number };

/**
 * Checks a history for linearizability. A violation on any key takes precedence over an exhausted
 * budget on another.
 */
export function checkLinearizable<State, Input, Output>(
  history: ReadonlyArray<Operation<Input, Output>>,
  model: Model<State, Input, Output>,
  stepsMax = STEPS_MAX_DEFAULT,
): Verdict<Input, Output> {
  let unknown: Verdict<Input, Output> | undefined;
  let steps = 0;
  for (const [key, operations] of partitionByKey(history)) {
    const search = searchOrder(operations, model, stepsMax);
    steps += search.steps;
    if (search.verdict === 'violation') return { verdict: 'violation', key, operations };
    if (search.verdict === 'unknown') unknown ??= { verdict: 'unknown', key, steps: search.steps };
  }
  return unknown ?? { verdict: 'linearizable', steps };
}

function partitionByKey<Input, Output>(
  history: ReadonlyArray<Operation<Input, Output>>,
): Map<string, Array<Operation<Input, Output>>> {
  const partitions = new Map<string, Array<Operation<Input, Output>>>();
  for (const operation of history) {
    const partition = partitions.get(operation.key);
    if (partition === undefined) partitions.set(operation.key, [operation]);
    else partition.push(operation);
  }
  for (const partition of partitions.values()) partition.sort((a, b) => a.calledAt - b.calledAt);
  return partitions;
}
