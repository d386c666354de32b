/**
 * Decides when a primary sends its new effects. A frame costs both ends as much as dozens of effects,
 * and a timer's wake-up as much as a frame, so:
 *
 * - After a pause, a write is sent at the end of its own turn. No other is likely to join it.
 * - Otherwise writes gather for `GATHER_US`, and leave with the first turn after that.
 * - A timer sends them only if no such turn comes.
 */
import type { Timer, Timers } from '../../base/runtime/index.ts';

/** Real timers fire up to 2 ms later, so a write waits at most 5 ms. */
const GATHER_US = 3000;
const GATHER_BYTES = 64 * 1024;
const PAUSE_US = 5000;

export interface BatchHost {
  readonly runtime: { readonly timers: Pick<Timers, 'after'> };
  /** The monotonic time of the current turn. */
  readonly nowUs: () => number;
  /** Calls back at the end of the current turn. */
  readonly afterReplies: (callback: () => void) => void;
}

export class Batches {
  readonly #host: BatchHost;
  readonly #send: () => void;
  #timer: Timer | undefined;
  #bytes = 0;
  /** When the open batch is due; `Infinity` if there is none, or it leaves with this turn. */
  #dueAtUs = Infinity;
  #sentAtUs = -Infinity;
  #leavesWithTurn = false;

  constructor(host: BatchHost, send: () => void) {
    this.#host = host;
    this.#send = send;
  }

  /** Effects were appended to a stream. */
  added(bytes = GATHER_BYTES): void {
    this.#bytes += bytes;
    if (this.#leavesWithTurn) return;
    if (this.#bytes >= GATHER_BYTES) this.sendWithTurn();
    else if (this.#timer === undefined) this.#open();
  }

  #open(): void {
    const nowUs = this.#host.nowUs();
    if (nowUs - this.#sentAtUs >= PAUSE_US) {
      this.sendWithTurn();
      return;
    }
    this.#dueAtUs = nowUs + GATHER_US;
    this.#timer = this.#host.runtime.timers.after(GATHER_US / 1000, this.sendNow);
  }

  /** Call whenever clients are served. */
  turnRuns(nowUs: number): void {
    if (nowUs >= this.#dueAtUs) this.sendWithTurn();
  }

  sendWithTurn(): void {
    if (this.#leavesWithTurn) return;
    this.#leavesWithTurn = true;
    this.#dueAtUs = Infinity;
    this.#host.afterReplies(this.#turnEnded);
  }

  readonly #turnEnded = (): void => {
    this.#leavesWithTurn = false;
    this.sendNow();
  };

  readonly sendNow = (): void => {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#bytes = 0;
    this.#dueAtUs = Infinity;
    this.#sentAtUs = this.#host.nowUs();
    this.#send();
  };
}
