/** Samples of a stream's offset over time, which give the age of a write to about 10 ms. */

const SPACING_US = 10_000;
const MARKS_MAX = 4096;

export class TimeMarks {
  /** Not objects, which would live long enough for the garbage collector to copy them. */
  #offsets: number[] = [];
  #timesUs: number[] = [];
  /** The time of the latest mark. */
  #lastUs = -Infinity;

  /** Records that the stream grew beyond `offset` at this time. */
  note(offset: number, atUs: number): void {
    if (atUs - this.#lastUs < SPACING_US) return;
    this.#lastUs = atUs;
    this.#offsets.push(offset);
    this.#timesUs.push(atUs);
    // Keep the oldest mark, so that ages in the gap are overestimated.
    if (this.#offsets.length > MARKS_MAX) this.#drop(1, MARKS_MAX / 2);
  }

  #drop(start: number, count: number): void {
    this.#offsets.splice(start, count);
    this.#timesUs.splice(start, count);
  }

  copyFrom(other: TimeMarks): void {
    this.#offsets = [...other.#offsets];
    this.#timesUs = [...other.#timesUs];
    this.#lastUs = other.#lastUs;
  }

  /** Drops the marks that are not needed once everything below `offset` is acknowledged. */
  passed(offset: number): void {
    let count = 0;
    while (count + 1 < this.#offsets.length && this.#offsets[count + 1] <= offset) count++;
    if (count > 0) this.#drop(0, count);
  }

  /** The age of the oldest write after `offset`; 0 if there is none. */
  waitingUs(offset: number, end: number, nowUs: number): number {
    if (offset >= end) return 0;
    let atUs = nowUs;
    for (let i = this.#offsets.length - 1; i >= 0; i--) {
      atUs = this.#timesUs[i];
      if (this.#offsets[i] <= offset) break;
    }
    return Math.max(0, nowUs - atUs);
  }
}
