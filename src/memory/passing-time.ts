/** A clock that can be advanced ahead of the real one, and timers that follow it. */
import type { Clock, Timer, Timers } from '../base/runtime/index.ts';

interface Waiting {
  readonly dueUs: number;
  readonly run: () => void;
  /** The underlying real timer. */
  timer: Timer;
}

export class PassingTime {
  readonly clock: Clock;
  readonly #waiting = new Map<Waiting, Timers>();
  #aheadUs = 0;

  constructor(real: Clock) {
    this.clock = {
      monotonicUs: () => real.monotonicUs() + this.#aheadUs,
      wallUs: () => real.wallUs() + this.#aheadUs,
    };
  }

  /** Wraps timers so that they fire early when the clock is advanced. */
  over(real: Timers): Timers {
    const after = (delayMs: number, callback: () => void): Timer => {
      const run = (): void => {
        this.#waiting.delete(waiting);
        callback();
      };
      const dueUs = this.clock.monotonicUs() + delayMs * 1000;
      const waiting: Waiting = { dueUs, run, timer: real.after(delayMs, run) };
      this.#waiting.set(waiting, real);
      return {
        cancel: () => {
          this.#waiting.delete(waiting);
          waiting.timer.cancel();
        },
      };
    };
    return { after, defer: (callback) => real.defer(callback) };
  }

  /** Advances the clock, fires due timers in order, and waits a turn for the work they defer. */
  async pass(milliseconds: number): Promise<void> {
    this.#aheadUs += milliseconds * 1000;
    const nowUs = this.clock.monotonicUs();
    const inOrder = [...this.#waiting].toSorted(([a], [b]) => a.dueUs - b.dueUs);
    for (const [waiting, real] of inOrder) {
      waiting.timer.cancel();
      if (!this.#waiting.has(waiting)) continue;
      if (waiting.dueUs <= nowUs) waiting.run();
      else waiting.timer = real.after((waiting.dueUs - nowUs) / 1000, waiting.run);
    }
    const [real] = this.#waiting.values();
    if (real !== undefined) await new Promise<void>((resolve) => real.defer(resolve));
  }
}
