/**
 * Minimizes a violation and describes it.
 *
 * Removing an operation can introduce a different violation: without its write, every read of a
 * value looks invented. A smaller history therefore counts only if it fails for the same reason:
 * there is one operation, the culprit, without whose answer all others are consistent, and its
 * answer would have been correct at the same other times as before, or never.
 */
import { type Model, type Operation, STEPS_MAX_DEFAULT } from './linearizability-model.ts';
import type { Violation } from './linearizability.ts';
import { searchOrder } from './linearizability-search.ts';

/** When the culprit's answer would have been right. */
type RightTime = 'before its call' | 'after its return' | 'at another time' | 'never';

export interface Explanation<Input, Output> {
  /** In call order. None can be removed. */
  readonly operations: ReadonlyArray<Operation<Input, Output>>;
  readonly culprit: Operation<Input, Output>;
  readonly rightTime: RightTime;
  /** Lines for a terminal. */
  readonly words: string;
}

export function explainViolation<State, Input, Output>(
  violation: Violation<Input, Output>,
  model: Model<State, Input, Output>,
  stepsMax = STEPS_MAX_DEFAULT,
): Explanation<Input, Output> {
  const shrinker = new Shrinker(model, stepsMax);
  const { operations, culprit, rightTime } = shrinker.shrink(violation.operations);
  const longest = searchOrder(operations, model, stepsMax);
  const message = [
    `Key ${JSON.stringify(violation.key)} is not linearizable. No order of these operations, ` +
      'each at one instant from its call to its return, gives these answers',
    `(the fewest that show it, of ${violation.operations.length} on the key):`,
    ...table(operations, model),
    placing(operations, culprit, longest.order, longest.state, model),
    RIGHT_TIME_MESSAGES[rightTime],
  ].join('\n');
  return { operations, culprit, rightTime, words: message };
}

const RIGHT_TIME_MESSAGES: Readonly<Record<RightTime, string>> = {
  'before its call': 'The answer was right only before its call: it is stale.',
  'after its return': 'The answer became right only after its return: it came too early.',
  'at another time': 'The answer was right before its call and after its return, but not between.',
  never: 'The answer was right at no time, before or after.',
};

/** A non-linearizable history and the operation at fault. */
interface Counterexample<Input, Output> {
  readonly operations: ReadonlyArray<Operation<Input, Output>>;
  readonly culprit: Operation<Input, Output>;
  readonly rightTime: RightTime;
}

class Shrinker<State, Input, Output> {
  readonly #model: Model<State, Input, Output>;
  readonly #stepsMax: number;

  constructor(model: Model<State, Input, Output>, stepsMax: number) {
    this.#model = model;
    this.#stepsMax = stepsMax;
  }

  shrink(all: ReadonlyArray<Operation<Input, Output>>): Counterexample<Input, Output> {
    const { operations: prefix, culprit } = this.#shortestPrefix(all);
    let operations = prefix;
    const rightTime = this.#rightTime(operations, culprit);
    for (let size = operations.length >> 1; size > 0;) {
      const before = operations.length;
      for (let start = 0; start < operations.length;) {
        const smaller = operations.filter(
          (each, index) => index < start || index >= start + size || each === culprit,
        );
        const isSameViolation =
          smaller.length < operations.length &&
          this.#verdict(smaller) === 'violation' &&
          this.#verdict(replaced(smaller, culprit, withoutOutcome(culprit))) === 'linearizable' &&
          this.#rightTime(smaller, culprit) === rightTime;
        if (isSameViolation) operations = smaller;
        else start += size;
      }
      // Repeat at size 1 until nothing changes: one removal may allow another.
      if (size > 1 || operations.length === before) size >>= 1;
    }
    return { operations, culprit, rightTime };
  }

  /**
   * The shortest non-linearizable prefix. Every prefix of a linearizable history is linearizable,
   * so a binary search finds it.
   */
  #shortestPrefix(
    all: ReadonlyArray<Operation<Input, Output>>,
  ): Pick<Counterexample<Input, Output>, 'operations' | 'culprit'> {
    const times = [...new Set(all.flatMap(({ returned }) => (returned ? [returned.at] : [])))];
    times.sort((a, b) => a - b);
    let low = 0;
    let high = times.length - 1;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#verdict(cutAt(all, times[middle])) === 'violation') high = middle;
      else low = middle + 1;
    }
    let operations = cutAt(all, times[high]);
    const last = operations.filter(({ returned }) => returned?.at === times[high]);
    let culprit = last[last.length - 1];
    // Of the operations that returned at that time, keep only the outputs that the violation needs.
    for (const each of last) {
      const weaker = replaced(operations, each, withoutOutcome(each));
      if (this.#verdict(weaker) === 'violation') operations = weaker;
      else culprit = each;
    }
    return { operations, culprit };
  }

  #rightTime(
    operations: ReadonlyArray<Operation<Input, Output>>,
    culprit: Operation<Input, Output>,
  ): RightTime {
    const { returned } = culprit;
    if (returned === undefined) return 'never';
    const early = { ...culprit, calledAt: -Infinity };
    const late = { ...culprit, returned: { at: Infinity, output: returned.output } };
    const isRightBefore = this.#verdict(replaced(operations, culprit, early)) === 'linearizable';
    const isRightAfter = this.#verdict(replaced(operations, culprit, late)) === 'linearizable';
    if (isRightBefore) return isRightAfter ? 'at another time' : 'before its call';
    return isRightAfter ? 'after its return' : 'never';
  }

  #verdict(operations: ReadonlyArray<Operation<Input, Output>>): string {
    return searchOrder(operations, this.#model, this.#stepsMax).verdict;
  }
}

/** The history as it was known at one time. */
function cutAt<Input, Output>(
  operations: ReadonlyArray<Operation<Input, Output>>,
  at: number,
): Array<Operation<Input, Output>> {
  return operations
    .filter(({ calledAt }) => calledAt <= at)
    .map((each) =>
      each.returned !== undefined && each.returned.at > at ? withoutOutcome(each) : each,
    );
}

function withoutOutcome<Input, Output>({
  client,
  key,
  input,
  calledAt,
}: Operation<Input, Output>): Operation<Input, Output> {
  return { client, key, input, calledAt };
}

function replaced<T>(list: readonly T[], old: T, by: T): T[] {
  return list.map((each) => (each === old ? by : each));
}

function table<State, Input, Output>(
  operations: ReadonlyArray<Operation<Input, Output>>,
  { describeInput, describeOutput }: Model<State, Input, Output>,
): string[] {
  const rows = operations.map(({ client, input, calledAt, returned }, index) => [
    `#${index + 1}`,
    `client ${client}`,
    `${calledAt} to ${returned?.at ?? '?'}`,
    describeInput(input),
    returned === undefined ? 'outcome unknown' : describeOutput(input, returned.output),
  ]);
  const widths = rows[0].map((_, column) => Math.max(...rows.map((row) => row[column].length)));
  return rows.map(
    (row) =>
      `  ${row
        .map((cell, column) => cell.padEnd(widths[column]))
        .join('  ')
        .trimEnd()}`,
  );
}

/** Describes the longest valid order, and the operation that cannot follow it. */
function placing<State, Input, Output>(
  operations: ReadonlyArray<Operation<Input, Output>>,
  culprit: Operation<Input, Output>,
  order: ReadonlyArray<Operation<Input, Output>>,
  state: State,
  { describeInput, describeOutput, describeState }: Model<State, Input, Output>,
): string {
  const number = (each: Operation<Input, Output>): string => `#${operations.indexOf(each) + 1}`;
  const open = operations.filter((each) => each.returned !== undefined && !order.includes(each));
  const stuck = open.includes(culprit) ? culprit : open[0];
  const after = order.length === 0 ? 'At first' : `After ${order.map(number).join(', ')}`;
  const answer =
    stuck.returned === undefined ? '' : describeOutput(stuck.input, stuck.returned.output);
  return (
    `${after} the key ${describeState(state)}: there ${number(stuck)} ` +
    `(${describeInput(stuck.input)}) cannot have answered: ${answer}.`
  );
}
