/** Decides whether one process retries a failed call, and after which delay. */
import type { Stream } from '../../kernel/keyed-random.ts';
import type { Group } from './schema.ts';

/** The retries that a budget can save up, and that it starts with. */
const BUDGET_MAX = 10;

export class RetryPolicy {
  readonly #group: Pick<Group, 'retries' | 'backoff' | 'retryBudget'>;
  readonly #stream: Stream;
  readonly #process: number;
  #budget = BUDGET_MAX;
  #draws = 0;

  /** @param process the index of the process in its group */
  constructor(
    group: Pick<Group, 'retries' | 'backoff' | 'retryBudget'>,
    stream: Stream,
    process: number,
  ) {
    this.#group = group;
    this.#stream = stream;
    this.#process = process;
  }

  /**
   * Call after every attempt.
   *
   * @param attempt 0 for the first
   * @returns the delay before the next attempt; undefined if the call is over
   */
  delayMs(attempt: number, hasFailed: boolean): number | undefined {
    const { retries, backoff = 0, retryBudget } = this.#group;
    if (attempt === 0) this.#budget = Math.min(BUDGET_MAX, this.#budget + (retryBudget ?? 0));
    if (!hasFailed || attempt >= retries) return undefined;
    if (retryBudget !== undefined) {
      if (this.#budget < 1) return undefined;
      this.#budget -= 1;
    }
    const permille = this.#stream.between(500, 1000, this.#process, (this.#draws += 1));
    return (backoff * 2 ** attempt * permille) / 1000;
  }
}
