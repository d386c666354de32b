/**
 * Scheduling delays: now and then a process has work but waits for the CPU, because of other processes,
 * garbage collection or compilation.
 *
 * Without them a simulated process never measures any lag (`base/runtime/lag.ts`), so its adaptive timeouts
 * stay at zero, and failovers look faster than on a real machine.
 */
import type { Draws } from './keyed-random.ts';

export interface SchedulingDelays {
  /** The mean time from the end of one delay to the start of the next. */
  readonly everyMs: number;
  /** Delays are uniform up to this length. */
  readonly msMax: number;
}

/** A small machine that a meta peer shares with a node, as in the layout of `cachectl init`. */
export const SHARED_MACHINE: SchedulingDelays = Object.freeze({ everyMs: 4000, msMax: 150 });

export class Scheduler {
  readonly #delays: SchedulingDelays;
  readonly #draws: Draws;
  #nextAtUs: number;

  constructor(delays: SchedulingDelays, draws: Draws) {
    this.#delays = delays;
    this.#draws = draws;
    this.#nextAtUs = this.#gapUs();
  }

  /** How long a process that has work at this time waits for the CPU. */
  delayUs(nowUs: number): number {
    if (nowUs < this.#nextAtUs) return 0;
    const delayUs = this.#draws.between(0, this.#delays.msMax) * 1000;
    this.#nextAtUs = nowUs + delayUs + this.#gapUs();
    return delayUs;
  }

  #gapUs(): number {
    return this.#draws.between(1, 2 * this.#delays.everyMs) * 1000;
  }
}
