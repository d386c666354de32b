/**
 * A token bucket for retries or hedged reads. It allows a share of all calls, so that a struggling
 * cluster does not get twice its load, and a small burst, so that a mostly idle client can retry
 * too. Pure.
 */
export class Budget {
  readonly #share: number;
  readonly #savedMax: number;
  #saved: number;

  constructor(share: number, savedMax: number) {
    this.#share = share;
    this.#savedMax = savedMax;
    this.#saved = savedMax;
  }

  /** Credits one call. */
  earn(): void {
    this.#saved = Math.min(this.#savedMax, this.#saved + this.#share);
  }

  /** Takes a token, if one is available. */
  take(): boolean {
    if (this.#saved < 1) return false;
    this.#saved--;
    return true;
  }
}
