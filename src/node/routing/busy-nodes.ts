/**
 * Tracks the nodes that have given a busy notice, as reported in heartbeat replies. A _blocked_ node answers
 * nothing, so its silence must not count toward any timeout. One that is only busy delays the requests that
 * wait for its suspended work.
 */
import type { HeartbeatAnswer, NodeId } from '../../model/index.ts';
import type { Clock } from '../../base/runtime/index.ts';

/** Longer than any timeout that depends on this history. */
const KEPT_US = 60_000_000;

export class BusyNodes {
  readonly #clock: Clock;
  readonly #busyUntilUs = new Map<NodeId, number>();
  readonly #blockedUntilUs = new Map<NodeId, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Nodes that are not listed are no longer busy. */
  update(busy: HeartbeatAnswer['busy'] = []): void {
    const nowUs = this.#clock.monotonicUs();
    for (const ends of [this.#busyUntilUs, this.#blockedUntilUs]) {
      for (const [id, untilUs] of ends) {
        if (untilUs > nowUs) ends.set(id, nowUs);
        else if (nowUs - untilUs > KEPT_US) ends.delete(id);
      }
    }
    for (const { id, forMs } of busy) {
      this.#busyUntilUs.set(id, nowUs + forMs * 1000);
      if (forMs > 0) this.#blockedUntilUs.set(id, nowUs + forMs * 1000);
    }
  }

  /** How long ago the node was last busy: 0 while it is, and Infinity if it never was. */
  sinceBusyUs(id: NodeId | null | undefined): number {
    return this.#since(id === null || id === undefined ? undefined : this.#busyUntilUs.get(id));
  }

  sinceBlockedUs(id: NodeId): number {
    return this.#since(this.#blockedUntilUs.get(id));
  }

  #since(untilUs: number | undefined): number {
    return untilUs === undefined ? Infinity : Math.max(0, this.#clock.monotonicUs() - untilUs);
  }
}
