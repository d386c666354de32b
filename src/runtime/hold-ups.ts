/**
 * How much longer a process waits for the word of others, since somebody has been held up of late. Pure.
 *
 * Timers that run late time and again tell of a busy machine. Others may be as late, and whoever gives
 * them up for it, by an election or a new connection, makes the machine busier. A single stall tells
 * little, however long it was: so the longest few count, each up to a bound.
 */

/** What is no later than this was not held up. */
const LATE_US_MIN = 50_000;
const COUNTED_US_MAX = 300_000;
const COUNTED_MAX = 8;
/** How long machines are taken to be busy after somebody was late for want of a processor. */
export const BUSY_FOR_MS = 10_000;

export class HoldUps {
  /** The longest first. */
  #recent: Array<{ readonly forUs: number; readonly atUs: number }> = [];

  /** What was due at `dueAtUs` has happened just now. */
  note(dueAtUs: number, nowUs: number): void {
    const lateUs = nowUs - dueAtUs;
    if (lateUs <= LATE_US_MIN) return;
    this.#forgetOld(nowUs);
    this.#recent.push({ forUs: Math.min(lateUs, COUNTED_US_MAX), atUs: nowUs });
    this.#recent.sort((one, other) => other.forUs - one.forUs);
  }

  /** 0 on a machine that is not busy, and 2.4 s at most. */
  patienceUs(nowUs: number): number {
    if (this.#recent.length === 0) return 0;
    this.#forgetOld(nowUs);
    return this.#recent.slice(0, COUNTED_MAX).reduce((sum, { forUs }) => sum + forUs, 0);
  }

  #forgetOld(nowUs: number): void {
    this.#recent = this.#recent.filter(({ atUs }) => nowUs - atUs < BUSY_FOR_MS * 1000);
  }
}
