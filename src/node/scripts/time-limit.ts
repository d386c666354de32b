/**
 * Tells when a script has had the processor for as long as it may. Time in which other processes had
 * it, or in which the node was stopped, does not count.
 *
 * The processor's time costs more to read than many a script to run. So it is read for scripts at most
 * once in a millisecond, and while one runs only where the clock says that its time may be over: no
 * program has the processor for longer than the time that goes by.
 */
import type { Clock, Processor } from '../../runtime/index.ts';

const READ_AGAIN_US = 1000;

export class TimeLimit {
  readonly #clock: Clock;
  readonly #processor: Processor;
  /** The last reading of the processor's time between scripts, and when it was. */
  #usedUs = 0;
  #readAtUs = -Infinity;
  /** The processor's time at which the script is to end. */
  #endUsedUs = Infinity;
  /** When to look at the clock next: the time cannot be up before. */
  #lookAtUs = Infinity;
  #isOver = false;

  constructor({ clock, processor }: { readonly clock: Clock; readonly processor: Processor }) {
    this.#clock = clock;
    this.#processor = processor;
  }

  /** A script begins. */
  begin(usMax: number): void {
    const nowUs = this.#clock.monotonicUs();
    if (nowUs - this.#readAtUs > READ_AGAIN_US) {
      this.#usedUs = this.#processor.usedUs();
      this.#readAtUs = nowUs;
    }
    // All the time since that reading may have gone to others than this script.
    this.#endUsedUs = this.#usedUs + (nowUs - this.#readAtUs) + usMax;
    this.#lookAtUs = nowUs + usMax;
    this.#isOver = false;
  }

  /** False before the first script has begun. Once true, it is so until the next begins. */
  isOver(): boolean {
    if (this.#isOver) return true;
    const nowUs = this.#clock.monotonicUs();
    if (nowUs <= this.#lookAtUs) return false;
    const leftUs = this.#endUsedUs - this.#processor.usedUs();
    this.#lookAtUs = nowUs + Math.max(leftUs, READ_AGAIN_US);
    this.#isOver = leftUs < 0;
    return this.#isOver;
  }
}
