/** Timers last at least a millisecond, so shorter pauses would overshoot several times. */
const REST_US_MIN = 1000;
/**
 * A step that seems to take very long means a stopped process, a suspended machine or a clock jump.
 * A proportional pause would stall a full sync for minutes or hours.
 */
const REST_US_MAX = 1_000_000;

/** The pause between steps of background work while the node is overloaded. */
export const REST_US_OVERLOADED = 50_000;

/** Computes pauses between steps. Short ones accumulate until a timer can honor them. Pure. */
export class Pacer {
  #owedUs = 0;

  /**
   * Call after each step.
   *
   * @param share the pause, as a multiple of the step's duration
   * @returns how long to pause now, in microseconds; 0: not yet
   */
  after(workedUs: number, share: number): number {
    this.#owedUs += workedUs * share;
    if (this.#owedUs < REST_US_MIN) return 0;
    const restUs = Math.min(this.#owedUs, REST_US_MAX);
    this.#owedUs = 0;
    return restUs;
  }
}

/** Extra reply latency above this is taken as a shortage of CPU. */
const WAIT_US_FREE = 1000;
const RESTS_A_WAIT = 3;

/**
 * Slows a full sync while either node is short of CPU. After a step whose reply was slower than the
 * fastest so far, it pauses for three times the difference. Pure.
 */
export class LoadBackoff {
  /** An estimate of the network's round-trip time. */
  #waitUsMin = Infinity;

  /**
   * @param waitedUs the latency of a step's reply, less the follower's work; negative if the
   *   follower's clock jumped, and then ignored
   * @returns how long to pause now, in microseconds
   */
  after(waitedUs: number): number {
    if (waitedUs < 0) return 0;
    this.#waitUsMin = Math.min(this.#waitUsMin, waitedUs);
    const stalledUs = Math.max(0, waitedUs - this.#waitUsMin - WAIT_US_FREE);
    return Math.min(stalledUs * RESTS_A_WAIT, REST_US_MAX);
  }
}

/** The target for how long a step of a full sync blocks the follower's clients. */
const STEP_US = 500;
const STEP_BYTES_MIN = 64 * 1024;
export const STEP_BYTES_MAX = 512 * 1024;

/** Adapts the size of full sync steps to the time the follower needs to apply them. Pure. */
export class StepSize {
  bytes = STEP_BYTES_MAX / 2;

  applied(workedUs: number): void {
    if (workedUs > STEP_US) this.bytes = Math.max(STEP_BYTES_MIN, this.bytes / 2);
    else if (workedUs < STEP_US / 2) this.bytes = Math.min(STEP_BYTES_MAX, this.bytes * 2);
  }
}
