/**
 * A 17-bit timestamp that encodes both a record's idle time and the number of frequency halvings
 * since its last access.
 *
 * The clock advances by one for each second and for each halving. The times of recent halvings are
 * kept, so the two can be separated again. Stamps wrap after about 36 hours, so a record idle for
 * longer appears more recent than it is.
 */
const STAMP_MASK = 0x1_ffff;
const HALVINGS_KEPT = 64;

export class AgingClock {
  nowSeconds = 0;
  #halvings = 0;
  /** When the latest halving was. */
  #halvedSeconds = -Infinity;
  /** Ring buffer of the clock's value just after each halving. */
  readonly #moments = new Float64Array(HALVINGS_KEPT);

  readonly bytes = HALVINGS_KEPT * 8;

  /** The stamp of an access now. */
  get stamp(): number {
    return (this.nowSeconds + this.#halvings) & STAMP_MASK;
  }

  halve(): void {
    this.#halvings++;
    this.#halvedSeconds = this.nowSeconds;
    this.#moments[this.#halvings % HALVINGS_KEPT] = this.nowSeconds + this.#halvings;
  }

  /** The number of halvings after the stamp, up to `max`. */
  halvingsSince(stamp: number, max: number): number {
    const age = this.#ageOf(stamp);
    return age <= this.nowSeconds - this.#halvedSeconds ? 0 : this.#halvingsWithin(age, max);
  }

  #halvingsWithin(age: number, max: number): number {
    const known = Math.min(max, this.#halvings, HALVINGS_KEPT);
    let count = 0;
    while (count < known && age > this.#ageOfHalving(count)) count++;
    return count;
  }

  /** Exact up to 64 halvings ago. Beyond that, it extrapolates the recent halving rate. */
  secondsSince(stamp: number): number {
    const age = this.#ageOf(stamp);
    const count = this.halvingsSince(stamp, HALVINGS_KEPT);
    if (count < HALVINGS_KEPT) return age - count;
    const span = this.#ageOfHalving(HALVINGS_KEPT - 1) + 1;
    return Math.floor(age * (1 - HALVINGS_KEPT / span));
  }

  #ageOf(stamp: number): number {
    return (this.nowSeconds + this.#halvings - stamp) & STAMP_MASK;
  }

  /** @param back 0 for the latest halving */
  #ageOfHalving(back: number): number {
    const moment = this.#moments[(this.#halvings - back) % HALVINGS_KEPT];
    return this.nowSeconds + this.#halvings - moment;
  }
}
