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
/** A shorter wait for suspended work needs no notice: all timeouts are at least twice as long. */
const DELAYED_US = 500_000;

/** The reasons for which suspended work blocks a client. */
export const WAITS_FOR_WORK = ['namespace', 'steps', 'memory'] as const;

interface Waiter {
  readonly bytesSent: number;
}

export class BusyNotice {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #needsAdvance: boolean;
  readonly #report: (forMs: number) => void;
  #dueAtUs = Infinity;
  #repeatAtUs = Infinity;
  /** The advance notice that is in force, and the one that frames have needed since the last heartbeat. */
  #givenMs = 0;
  #neededMs = 0;
  /** As of the last heartbeat: what each waiter had been sent, and since when. */
  #waits = new Map<Waiter, Waiter & { readonly sinceUs: number }>();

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
   * @param waiters the connections of proxies and other nodes that wait for suspended work. Once one has
   *   been silent for long, a notice of 0 ms keeps its requests from being given up. It delays no failover.
   */
  heartbeatSent(waiters: readonly Waiter[]): void {
    const nowUs = this.#runtime.clock.monotonicUs();
    this.#dueAtUs = this.#repeatAtUs = nowUs + OVERDUE_US;
    [this.#givenMs, this.#neededMs] = [this.#neededMs, 0];
    const before = this.#waits;
    this.#waits = new Map();
    for (const waiter of waiters) {
      const [{ bytesSent }, known] = [waiter, before.get(waiter)];
      this.#waits.set(
        waiter,
        known?.bytesSent === bytesSent ? known : { bytesSent, sinceUs: nowUs },
      );
    }
    const isDelaying = [...this.#waits.values()].some((it) => nowUs - it.sinceUs >= DELAYED_US);
    if (isDelaying || this.#givenMs > 0) this.#runtime.timers.defer(() => this.#report(0));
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
