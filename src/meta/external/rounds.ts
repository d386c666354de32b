/**
 * Coalesces concurrent requests into rounds. Each request is answered by a round that started after
 * it, never by one that was already in flight.
 */
import type { Runtime } from '../../base/runtime/index.ts';

export class Rounds<T> {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #intervalUs: number;
  readonly #run: (done: (outcome: T) => void) => void;
  readonly #startsFresh: boolean;
  #waiting: Array<(outcome: T) => void> = [];
  #isInProgress = false;
  #begunAtUs = -Infinity;

  /**
   * @param intervalMs minimum time between the starts of two rounds
   * @param startsFresh false only in a test's mutant
   */
  constructor(
    runtime: Pick<Runtime, 'clock' | 'timers'>,
    intervalMs: number,
    run: (done: (outcome: T) => void) => void,
    startsFresh = true,
  ) {
    this.#runtime = runtime;
    this.#intervalUs = intervalMs * 1000;
    this.#run = run;
    this.#startsFresh = startsFresh;
  }

  ask(done: (outcome: T) => void): void {
    this.#waiting.push(done);
    this.#beginNext();
  }

  #beginNext(): void {
    if (this.#isInProgress || this.#waiting.length === 0) return;
    this.#isInProgress = true;
    const { clock, timers } = this.#runtime;
    const waitUs = this.#begunAtUs + this.#intervalUs - clock.monotonicUs();
    if (waitUs > 0) timers.after(Math.ceil(waitUs / 1000), () => this.#begin());
    else this.#begin();
  }

  #begin(): void {
    this.#begunAtUs = this.#runtime.clock.monotonicUs();
    const asked = this.#waiting.splice(0);
    this.#run((outcome) => {
      this.#isInProgress = false;
      if (!this.#startsFresh) asked.push(...this.#waiting.splice(0));
      for (const done of asked) done(outcome);
      this.#beginNext();
    });
  }
}
