/**
 * The input of the linearizability checker: operations, and a model of the object that they use.
 */

/** One call by one client. Times are of any unit, and equal times count as concurrent. */
export interface Operation<Input, Output> {
  readonly client: string;
  /** Operations on different keys are independent objects. */
  readonly key: string;
  readonly input: Input;
  readonly calledAt: number;
  /** Missing if the outcome is unknown. Omit operations that are known to have failed. */
  readonly returned?: { readonly at: number; readonly output: Output };
}

/** The object that the history is compared with, one for each key. */
export interface Model<State, Input, Output> {
  readonly initial: State;
  /**
   * The possible states after `input` returned `output` in `state`; empty if that is impossible. An
   * `undefined` output is unknown, and excludes nothing.
   */
  step(state: State, input: Input, output: Output | undefined): readonly State[];
  /** Whether it never changes the state, given its output: `step` returns `[state]` or nothing. */
  isReadOnly(input: Input, output: Output | undefined): boolean;
  /**
   * Whether it reaches the same state and returns this output from every state. Returning false is
   * always correct, but slows the search.
   */
  ignoresState(input: Input, output: Output | undefined): boolean;
  /** Equal for equal states only. */
  stateKey(state: State): string;
  /** Descriptions, such as `write "7"` and `returned "7"`. */
  describeInput(input: Input): string;
  describeOutput(input: Input, output: Output): string;
  /** Continues the sentence "then the key …". */
  describeState(state: State): string;
}

/** The limit on `Model.step` calls per key; a few seconds of work. */
export const STEPS_MAX_DEFAULT = 5_000_000;
