/**
 * A circuit breaker for a node whose calls mostly time out. While it is open, calls fail at once
 * instead of waiting for their timeouts. After a delay, one call probes the node.
 *
 * A closed breaker costs one increment per reply. Pure; times are monotonic.
 */

/** Minimum number of timeouts in a window to open the breaker. */
const OVERDUE_MIN = 20;
const WINDOW_US = 2_000_000;
const OPEN_US_MIN = 500_000;
const OPEN_US_MAX = 5_000_000;

export class Breaker {
  #windowUs = -Infinity;
  #answered = 0;
  #overdue = 0;
  /** Undefined: closed. */
  #openUntilUs: number | undefined;
  #openUs = OPEN_US_MIN;

  get isOpen(): boolean {
    return this.#openUntilUs !== undefined;
  }

  /** Whether a call may be sent now. While open, it allows one probe per backoff period. */
  allows(nowUs: number): boolean {
    if (this.#openUntilUs === undefined) return true;
    if (nowUs < this.#openUntilUs) return false;
    this.#open(nowUs);
    return true;
  }

  answered(): void {
    this.#answered++;
    if (this.#openUntilUs === undefined) return;
    this.#openUntilUs = undefined;
    this.#openUs = OPEN_US_MIN;
    this.#forget();
  }

  /** Records a timeout. */
  overdue(nowUs: number): void {
    if (nowUs - this.#windowUs > WINDOW_US) {
      this.#forget();
      this.#windowUs = nowUs;
    }
    this.#overdue++;
    if (this.#openUntilUs !== undefined) return;
    if (this.#overdue >= OVERDUE_MIN && this.#overdue >= this.#answered) this.#open(nowUs);
  }

  #open(nowUs: number): void {
    this.#openUntilUs = nowUs + this.#openUs;
    this.#openUs = Math.min(OPEN_US_MAX, this.#openUs * 2);
  }

  #forget(): void {
    this.#answered = 0;
    this.#overdue = 0;
  }
}
