/** The timers of one incarnation of a simulated process. They use its clock, and may fire late. */
import { Lag, type Timer, type Timers } from '../../base/runtime/index.ts';
import type { SimClock } from './clock.ts';
import type { EventQueue, SimEvent } from './event-queue.ts';

export interface TimersHost {
  readonly clock: SimClock;
  schedule(delayUs: number, what: string, run: () => void): SimEvent;
  /** Draws how late the next timer fires. */
  nextLatenessUs(): number;
}

interface Shared {
  readonly host: TimersHost;
  readonly queue: EventQueue;
  readonly lag: Lag;
}

export function processTimers(host: TimersHost, queue: EventQueue): Timers {
  const shared = { host, queue, lag: new Lag() };
  return {
    lagUs: () => shared.lag.us(host.clock.monotonicUs()),
    after: (delayMs, callback) =>
      new SimTimer(shared, Math.max(0, Math.ceil(delayMs * 1000)), callback),
    defer: (callback) => void host.schedule(0, 'deferred', callback),
  };
}

class SimTimer implements Timer {
  readonly #shared: Shared;
  /** On the process's clock. */
  readonly #dueAtUs: number;
  /** In virtual time, excluding the time for which the machine was suspended. */
  readonly #firesAtUs: number;
  #callback: (() => void) | undefined;
  #event: SimEvent;

  constructor(shared: Shared, localUs: number, callback: () => void) {
    const { host, queue } = shared;
    const { clock } = host;
    const delayUs = host.nextLatenessUs() + clock.virtualDelayUs(localUs);
    this.#shared = shared;
    this.#dueAtUs = clock.monotonicUs() + localUs;
    this.#firesAtUs = queue.nowUs + delayUs - clock.stoodStillUs;
    this.#callback = callback;
    this.#event = this.#schedule(delayUs);
  }

  cancel(): void {
    this.#callback = undefined;
    this.#event.run = undefined;
  }

  #schedule(delayUs: number): SimEvent {
    return this.#shared.host.schedule(delayUs, 'timer', () => this.#fire());
  }

  #fire(): void {
    const callback = this.#callback;
    // The timer may have become due during a pause, and been cancelled while in the backlog.
    if (callback === undefined) return;
    const { host, queue, lag } = this.#shared;
    const leftUs = this.#firesAtUs + host.clock.stoodStillUs - queue.nowUs;
    if (leftUs > 0) {
      this.#event = this.#schedule(leftUs);
      return;
    }
    lag.note(this.#dueAtUs, host.clock.monotonicUs());
    callback();
  }
}
