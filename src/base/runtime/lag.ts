/**
 * The overload detector. A process that gets no CPU is late, not dead, and replacing it adds to the load.
 *
 * `Lag` measures how late something has recently been: a process's own timers (`Timers.lagUs`), or the
 * messages of its peers. `adaptiveTimeouts` turns the two into longer timeouts. Both are pure.
 */
import type { Timers } from './ports.ts';

/** Shorter delays are ordinary scheduling. */
const DELAY_US_MIN = 50_000;
const DELAYS_COUNTED = 8;
export const LAG_WINDOW_MS = 10_000;
/** A stall that does not recur within this time was a pause, not overload. */
export const RECURRENCE_MS = 1000;

export class Lag {
  /** Longest first. They do not overlap, so the window bounds their number. */
  #delays: Array<{ readonly forUs: number; readonly endedAtUs: number }> = [];
  #notedUntilUs = -Infinity;

  /** What was due at `dueAtUs` has just happened. A stall that delays several things counts once. */
  note(dueAtUs: number, nowUs: number): void {
    const forUs = nowUs - Math.max(dueAtUs, this.#notedUntilUs);
    if (forUs <= DELAY_US_MIN) return;
    this.#notedUntilUs = nowUs;
    this.#forgetOld(nowUs);
    this.#delays.push({ forUs, endedAtUs: nowUs });
    this.#delays.sort((one, other) => other.forUs - one.forUs);
  }

  get isEmpty(): boolean {
    return this.#delays.length === 0;
  }

  /**
   * The sum of the longest delays in the window. After `RECURRENCE_MS`, the longest one counts only as
   * much as the second longest, so a single pause is soon forgotten.
   */
  us(nowUs: number): number {
    if (!this.isEmpty) this.#forgetOld(nowUs);
    if (this.isEmpty) return 0;
    const [longest, ...others] = this.#delays.slice(0, DELAYS_COUNTED);
    const isRecent = nowUs - longest.endedAtUs < RECURRENCE_MS * 1000;
    const firstUs = isRecent ? longest.forUs : (others.at(0)?.forUs ?? 0);
    return others.reduce((sum, { forUs }) => sum + forUs, firstUs);
  }

  #forgetOld(nowUs: number): void {
    this.#delays = this.#delays.filter(({ endedAtUs }) => nowUs - endedAtUs < LAG_WINDOW_MS * 1000);
  }
}

export function localLagUs(timers: Pick<Timers, 'lagUs'>): number {
  return timers.lagUs?.() ?? 0;
}

/** What is added to the fixed timeouts. */
export interface AdaptiveTimeouts {
  /** Before a meta peer gives up on its leader, or a leader on its followers. */
  readonly electionUs: number;
  /** Before a client leaves a silent meta peer for another. */
  readonly reconnectUs: number;
  /** Before a silent node is declared dead, or a node stops waiting for its lease. */
  readonly nodeUs: number;
}

const LAG_FACTOR = 3;
const LEADER_US_MAX = 2_400_000;
const NODE_US_MAX = 8_000_000;

export function adaptiveTimeouts(localUs: number, peerUs = 0): AdaptiveTimeouts {
  const worstUs = LAG_FACTOR * Math.max(localUs, peerUs);
  return {
    // A peer that is on time would lead better than a late leader.
    electionUs: Math.min(LAG_FACTOR * localUs, LEADER_US_MAX),
    // Unless both are late, the other peers replace a silent leader quickly, and expect this client.
    reconnectUs: localUs > 0 && peerUs > 0 ? Math.min(worstUs, LEADER_US_MAX) : 0,
    nodeUs: Math.min(worstUs, NODE_US_MAX),
  };
}
