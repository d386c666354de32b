/** The token bucket of a throttled full sync, in bytes. Pure. */
export class CopyCredit {
  #bytes = 0;
  /** The time of the last refill. */
  #atUs: number;

  constructor(nowUs: number) {
    this.#atUs = nowUs;
  }

  /**
   * Refills the bucket, up to a tenth of a second's worth, and returns the balance.
   *
   * @param bytesPerSecond undefined: no limit
   */
  left(bytesPerSecond: number | undefined, nowUs: number): number {
    if (bytesPerSecond === undefined) return Infinity;
    const earned = ((nowUs - this.#atUs) * bytesPerSecond) / 1_000_000;
    this.#bytes = Math.min(this.#bytes + earned, bytesPerSecond / 10);
    this.#atUs = nowUs;
    return this.#bytes;
  }

  spend(bytes: number): void {
    this.#bytes -= bytes;
  }
}
