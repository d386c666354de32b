/** For how long living processes have been silent of late: the measure of a busy machine. Pure. */
import { BUSY_FOR_MS } from '../runtime/index.ts';

export class Silences {
  /** Each is shorter and later than the one before it. */
  #ended: Array<{ readonly forUs: number; readonly atUs: number }> = [];

  /** One has ended just now. */
  add(forUs: number, nowUs: number): void {
    this.#ended = this.#ended.filter((silence) => silence.forUs > forUs);
    this.#ended.push({ forUs, atUs: nowUs });
  }

  /** Undefined where none has ended in the last `BUSY_FOR_MS`. */
  longestUs(nowUs: number): number | undefined {
    this.#ended = this.#ended.filter(({ atUs }) => nowUs - atUs < BUSY_FOR_MS * 1000);
    return this.#ended.at(0)?.forUs;
  }
}
