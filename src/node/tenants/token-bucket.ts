/**
 * A token bucket with a reserve for bursts. Pure and exact: in any interval, at most the rate times
 * the interval passes, plus the bucket's capacity and reserve.
 *
 * Tokens borrowed from the reserve are repaid from later refills, and the reserve is restored only
 * from tokens that go unused after that. So it allows one burst after each quiet period, and adds
 * nothing under sustained overload.
 *
 * Tokens that fit neither the bucket nor its reserve are _spare_. Background work is paid from those
 * alone, so it never takes one that other work could have used.
 */

/** The capacity is one token plus this many seconds of the rate, excluding the reserve. */
const BURST_SECONDS = 0.05;
/**
 * So much of the reserve is back as soon as the loan is repaid. Steady batches of up to this and
 * `BURST_SECONDS` pass at the full rate; larger ones pay twice, and pass at about half of it.
 */
const BATCH_SECONDS = 0.15;
/** The fraction of each refill that repays the loan under load: one second's worth in four. */
const PAID_BACK = 0.25;

export class TokenBucket {
  #ratePerSecond: number;
  #capacity: number;
  #tokens: number;
  #filledAtUs: number;
  #reserveMax: number;
  #reserve: number;
  #borrowed = 0;
  #debtMax = Infinity;
  #spare = 0;

  constructor(ratePerSecond: number, nowUs: number, reserve = 0) {
    this.#ratePerSecond = ratePerSecond;
    this.#capacity = capacityFor(ratePerSecond);
    this.#tokens = this.#capacity;
    this.#filledAtUs = nowUs;
    this.#reserveMax = reserve;
    this.#reserve = reserve;
  }

  get ratePerSecond(): number {
    return this.#ratePerSecond;
  }

  /** Tokens borrowed from the reserve or charged beyond it, and not yet repaid. */
  get owed(): number {
    return this.#borrowed + Math.max(0, -this.#tokens);
  }

  /** Keeps the accumulated tokens, up to the new capacity and reserve. */
  setRate(ratePerSecond: number, nowUs: number, reserve = 0): void {
    if (ratePerSecond === this.#ratePerSecond && reserve === this.#reserveMax) return;
    this.#fill(nowUs);
    this.#ratePerSecond = ratePerSecond;
    this.#capacity = capacityFor(ratePerSecond);
    this.#tokens = Math.min(this.#tokens, this.#capacity);
    this.#reserveMax = reserve;
    this.#reserve = Math.min(this.#reserve, reserve);
  }

  /** Debt beyond this many tokens is written off, now and in later charges. */
  limitDebt(debtMax: number): void {
    this.#debtMax = debtMax;
    this.#tokens = Math.max(this.#tokens, -debtMax);
  }

  /** Takes one token if one is available. */
  take(nowUs: number): boolean {
    if (nowUs !== this.#filledAtUs) this.#fill(nowUs);
    if (this.#tokens < 1) this.#borrow(1 - this.#tokens);
    if (this.#tokens < 1) return false;
    this.#tokens -= 1;
    return true;
  }

  /** Takes `count` tokens unconditionally, which may put the bucket in debt. */
  charge(count: number, nowUs: number): void {
    if (nowUs !== this.#filledAtUs) this.#fill(nowUs);
    this.#tokens -= count;
    if (this.#tokens >= 0) return;
    this.#borrow(-this.#tokens);
    this.#tokens = Math.max(this.#tokens, -this.#debtMax);
  }

  /** Whether the balance is negative, so that nothing may pass. */
  isInDebt(nowUs: number): boolean {
    if (nowUs !== this.#filledAtUs) this.#fill(nowUs);
    return this.#tokens < 0;
  }

  /** Charges background work, which may put the spare tokens in debt. */
  chargeSpare(count: number, nowUs: number): void {
    if (nowUs !== this.#filledAtUs) this.#fill(nowUs);
    this.#spare = Math.max(this.#spare - count, -this.#debtMax);
  }

  /** The tokens that background work has used and not yet repaid. */
  spareDebt(nowUs: number): number {
    if (nowUs !== this.#filledAtUs) this.#fill(nowUs);
    return Math.max(0, -this.#spare);
  }

  /** The least time until background work is out of debt; 0 if it is. */
  spareWaitMs(nowUs: number): number {
    if (nowUs !== this.#filledAtUs) this.#fill(nowUs);
    if (this.#spare >= 0) return 0;
    return Math.min(1000, Math.ceil((-this.#spare * 1000) / this.#ratePerSecond));
  }

  /** How long until `take` may succeed, rounded up; at least 1. */
  waitMs(): number {
    if (this.#ratePerSecond === 0) return 1000;
    const part = this.#borrowed > 0 ? 1 - PAID_BACK : 1;
    return Math.max(1, Math.ceil(((1 - this.#tokens) * 1000) / (this.#ratePerSecond * part)));
  }

  #borrow(wanted: number): void {
    const count = Math.min(wanted, this.#reserve);
    this.#reserve -= count;
    this.#borrowed += count;
    this.#tokens += count;
  }

  #fill(nowUs: number): void {
    const gathered = ((nowUs - this.#filledAtUs) * this.#ratePerSecond) / 1e6;
    this.#filledAtUs = nowUs;
    const paidBack = Math.min(this.#borrowed, gathered * PAID_BACK);
    this.#borrowed -= paidBack;
    this.#tokens += gathered - paidBack;
    const unused = this.#tokens - this.#capacity;
    if (unused <= 0) return;
    this.#tokens = this.#capacity;
    const more = Math.min(this.#borrowed, unused);
    this.#borrowed -= more;
    const least = this.#borrowed > 0 ? 0 : this.#ratePerSecond * BATCH_SECONDS;
    const reserve = Math.max(least, this.#reserve + unused - more);
    const spare = Math.max(0, this.#reserve + unused - more - this.#reserveMax);
    this.#reserve = Math.min(this.#reserveMax, reserve);
    this.#spare = Math.min(this.#capacity, this.#spare + spare);
  }
}

function capacityFor(ratePerSecond: number): number {
  return 1 + ratePerSecond * BURST_SECONDS;
}
