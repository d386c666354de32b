/**
 * A node's share of a tenant's CPU quota, in microseconds per second. A command's cost is known
 * only after it has run, so it is charged as debt, all of which is repaid. Pure.
 */
import { RecentRate } from '../stats/recent-rate.ts';
import type { TokenBucket } from './token-bucket.ts';

/** A request waits for CPU debt of up to this long, and is refused beyond it. */
export const CPU_WAIT_MS_MAX = 1000;

export class CpuQuota {
  /** By the monotonic clock. */
  readonly bucket: TokenBucket;
  #usedUs = 0;
  readonly #rate = new RecentRate();

  constructor(bucket: TokenBucket, nowUs: number) {
    this.bucket = bucket;
    this.restart(nowUs);
  }

  charge(durationUs: number, nowUs: number): void {
    this.#usedUs += durationUs;
    this.bucket.charge(durationUs, nowUs);
  }

  /**
   * Charges time in which nothing was executed, such as parsing a refused request. It adds no debt
   * while requests are refused, so that retries cannot lock the tenant out.
   */
  chargeOverhead(durationUs: number, nowUs: number): void {
    if (this.waitMs(nowUs) <= CPU_WAIT_MS_MAX) this.charge(durationUs, nowUs);
  }

  /** How long until the debt is repaid; 0: there is none. */
  waitMs(nowUs: number): number {
    return this.bucket.isInDebt(nowUs) ? this.bucket.waitMs() : 0;
  }

  restart(nowUs: number): void {
    this.#rate.restart(this.#usedUs, nowUs);
  }

  sample(nowUs: number): void {
    this.#rate.sample(this.#usedUs, nowUs);
    // Refills the bucket, so that repaid debt is no longer reported.
    this.bucket.isInDebt(nowUs);
  }

  /** Includes the debt, so that the node keeps a share to repay it with. */
  get demandUsPerSecond(): number {
    return this.#rate.perSecond + Math.ceil(this.bucket.owed);
  }
}
