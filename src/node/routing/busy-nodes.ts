/**
 * Tracks the nodes that are inside a long script or transaction, as reported in heartbeat replies.
 * Such a node answers no requests, so its silence must not count toward a timeout.
 */
import type { HeartbeatAnswer, NodeId } from '../../model/index.ts';
import type { Clock } from '../../base/runtime/index.ts';

/** Longer than any timeout that depends on this history. */
const KEPT_US = 60_000_000;

export class BusyNodes {
  readonly #clock: Clock;
  readonly #untilUs = new Map<NodeId, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Nodes that are not listed are no longer busy. */
  update(busy: HeartbeatAnswer['busy'] = []): void {
    const nowUs = this.#clock.monotonicUs();
    for (const [id, untilUs] of this.#untilUs) {
      if (untilUs > nowUs) this.#untilUs.set(id, nowUs);
      else if (nowUs - untilUs > KEPT_US) this.#untilUs.delete(id);
    }
    for (const { id, forMs } of busy) this.#untilUs.set(id, nowUs + forMs * 1000);
  }

  /** How long ago the node was last busy: 0 while it is, and Infinity if it never was. */
  sinceBusyUs(id: NodeId | null | undefined): number {
    const untilUs = id === null || id === undefined ? undefined : this.#untilUs.get(id);
    return untilUs === undefined ? Infinity : Math.max(0, this.#clock.monotonicUs() - untilUs);
  }
}
