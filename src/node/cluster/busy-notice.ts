/**
 * Tells the leader that a node is busy and not dead, once its heartbeat is overdue inside work that
 * blocks it. A notice lasts until the next heartbeat, or for the time that it names.
 *
 * `node:tls` completes one write for each turn of the event loop, so a blocked node may get no notice
 * out. There it gives notice in advance, for as long as it applies a frame that could block it.
 */
import { LEASE_TIMES, TIMING } from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';

const OVERDUE_US = 1.2 * LEASE_TIMES.heartbeatMs * 1000;
/** A fifth of the speed at which a replica applies small elements. */
const FRAME_BYTES_A_MS = 2000;

export class BusyNotice {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #needsAdvance: boolean;
  readonly #report: (forMs: number) => void;
  #dueAtUs = Infinity;
  #repeatAtUs = Infinity;
  /** The advance notice that is in force, and the one that frames have needed since the last heartbeat. */
  #givenMs = 0;
  #neededMs = 0;

  constructor(
    runtime: Pick<Runtime, 'clock' | 'timers' | 'network'>,
    report: (forMs: number) => void,
  ) {
    this.#runtime = runtime;
    this.#needsAdvance = runtime.network.tls?.stack === 'node';
    this.#report = (forMs) => report(Math.max(forMs, this.#givenMs));
  }

  /**
   * Call while a heartbeat is being made. A notice then shares its write.
   *
   * @param isSuspended whether work is. A notice of 0 ms delays no failover, but makes proxies and
   *   forwarders keep waiting for its namespace's replies.
   */
  heartbeatSent(isSuspended: boolean): void {
    this.#dueAtUs = this.#repeatAtUs = this.#runtime.clock.monotonicUs() + OVERDUE_US;
    [this.#givenMs, this.#neededMs] = [this.#neededMs, 0];
    if (isSuspended || this.#givenMs > 0) this.#runtime.timers.defer(() => this.#report(0));
  }

  /** For work that ends within `limitMs`, so that one notice is enough. */
  workContinues(nowUs: number, limitMs: number): void {
    if (nowUs < this.#dueAtUs) return;
    this.#dueAtUs = Infinity;
    this.#report(limitMs);
  }

  /** Call after each step of a replicated frame, which has no time limit. */
  frameContinues(bytes: number, isBlocking: boolean): void {
    const frameMs = Math.ceil(bytes / FRAME_BYTES_A_MS);
    if (this.#needsAdvance && frameMs > Math.max(this.#neededMs, LEASE_TIMES.leaseMs)) {
      this.#neededMs = frameMs;
      if (frameMs > this.#givenMs) this.#report((this.#givenMs = frameMs));
    }
    const nowUs = isBlocking ? this.#runtime.clock.monotonicUs() : -Infinity;
    if (nowUs < this.#repeatAtUs) return;
    this.#repeatAtUs = nowUs + OVERDUE_US;
    this.#report(TIMING.leaderlessMs);
  }
}
