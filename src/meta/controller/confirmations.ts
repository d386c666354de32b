/**
 * Batches leadership confirmations for heartbeats. Each round costs a round trip to every peer, and
 * a thousand nodes would otherwise need four thousand rounds per second.
 */
import type { Clock, Timers } from '../../base/runtime/index.ts';

/** Minimum interval between rounds, per node in the cluster. Far shorter than a lease. */
const PER_NODE_US = 5;
/**
 * Shorter waits are skipped: on a busy machine each timer means another wait for the CPU, during
 * which leases can expire.
 */
const WAIT_US_MIN = 1000;

export interface ConfirmationHost {
  readonly runtime: { readonly clock: Clock; readonly timers: Timers };
  readonly state: { readonly nodes: { readonly size: number } };
  /** Whether this peer still led, in the same term, after this call was made. */
  confirmLeadership(done: (leads: boolean) => void): void;
}

export class Confirmations {
  readonly #host: ConfirmationHost;
  #waiting: Array<(leads: boolean) => void> = [];
  #isDue = false;
  #beganAtUs = -Infinity;

  constructor(host: ConfirmationHost) {
    this.#host = host;
  }

  /** Whether this peer still led after this call was made. */
  ask(done: (leads: boolean) => void): void {
    this.#waiting.push(done);
    if (this.#isDue) return;
    this.#isDue = true;
    const { runtime, state } = this.#host;
    const { clock, timers } = runtime;
    const waitUs = this.#beganAtUs + PER_NODE_US * state.nodes.size - clock.monotonicUs();
    if (waitUs >= WAIT_US_MIN) timers.after(waitUs / 1000, () => this.#begin());
    else this.#begin();
  }

  #begin(): void {
    const asked = this.#waiting;
    this.#waiting = [];
    this.#isDue = false;
    this.#beganAtUs = this.#host.runtime.clock.monotonicUs();
    this.#host.confirmLeadership((leads) => {
      for (const done of asked) done(leads);
    });
  }
}
