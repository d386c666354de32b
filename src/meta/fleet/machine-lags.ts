/**
 * How late the heartbeats of each machine have recently been. Pure.
 *
 * One late machine says nothing about the others. Lag that two machines show probably has a shared
 * cause, such as their host or the network, so it counts for all.
 */
import { Lag } from '../../base/runtime/index.ts';

export class MachineLags {
  readonly #lags = new Map<string, Lag>();

  note(machine: string, dueAtUs: number, nowUs: number): void {
    const lag = this.#lags.get(machine) ?? new Lag();
    this.#lags.set(machine, lag);
    lag.note(dueAtUs, nowUs);
  }

  /** Returns the lag to expect of each machine now. */
  expected(nowUs: number): (machine: string) => number {
    let worstUs = 0;
    let sharedUs = 0;
    for (const [machine, lag] of this.#lags) {
      const us = lag.us(nowUs);
      if (lag.isEmpty) this.#lags.delete(machine);
      sharedUs = Math.max(sharedUs, Math.min(worstUs, us));
      worstUs = Math.max(worstUs, us);
    }
    return (machine) => Math.max(sharedUs, this.#lags.get(machine)?.us(nowUs) ?? 0);
  }
}
