/**
 * Samples operations at an adaptive interval, so that its cost is the same under any load. Pure.
 *
 * Samples come in short runs, since the first warms the CPU caches and costs as much as the rest.
 * The gaps between runs are random, so that no periodic workload is missed.
 */
const TICKS_PER_SECOND = 10;
/** The countdown while sampling is off: the largest small integer in V8. */
const NEVER = 2 ** 30 - 1;
const STRIDE_MAX = 2 ** 16;
/** The length of a run. */
const ROW = 8;

export class Sampler {
  /** How many operations one sample stands for. */
  stride = 1;
  readonly #random: () => number;
  #perTick = 0;
  #seen = 0;
  #leftInRow = 0;

  constructor(random: () => number) {
    this.#random = random;
  }

  /** Samples a second; 0 turns sampling off. */
  setRate(perSecond: number): void {
    this.#perTick = perSecond / TICKS_PER_SECOND;
  }

  get isOff(): boolean {
    return this.#perTick === 0;
  }

  /** Call after a sample. Returns the number of operations until the next one. */
  next(): number {
    if (this.isOff) return NEVER;
    this.#seen++;
    // Adapt within the tick, so that a burst does not raise the cost.
    if (this.#seen > 2 * this.#perTick && this.stride < STRIDE_MAX) {
      this.stride *= 2;
      this.#seen /= 2;
    }
    if (this.#leftInRow > 0) {
      this.#leftInRow--;
      return 1;
    }
    this.#leftInRow = ROW - 1;
    const distance = ROW * (this.stride - 1) + 1;
    return 1 + Math.floor(this.#random() * (2 * distance - 1));
  }

  /** To be called ten times a second. */
  tick(): void {
    const operations = this.#seen * this.stride;
    this.#seen = 0;
    if (this.isOff) return;
    // Shrink by at most half: few samples may mean only a pause in the load.
    const wanted = Math.max(operations / this.#perTick, this.stride / 2);
    this.stride = Math.min(STRIDE_MAX, Math.max(1, Math.round(wanted)));
  }
}
