/**
 * How much longer than its election timeout a peer waits. Pure.
 *
 * On a busy machine an election costs more than it brings: the next leader is as late. The leader has most
 * to do, so it is held up for much longer than its followers, and they go by its lateness, too. But only
 * while they are late themselves: one whose machine is calm makes a better leader.
 */
import { HoldUps } from '../runtime/index.ts';
import type { PeerId } from './types.ts';

export class Patience {
  readonly #heartbeatIntervalUs: number;
  readonly #own = new HoldUps();
  readonly #ofLeaders = new HoldUps();
  #leader: PeerId | undefined;
  #heardAtUs = 0;

  constructor(heartbeatIntervalMs: number) {
    this.#heartbeatIntervalUs = heartbeatIntervalMs * 1000;
  }

  /** A timer that was due at `dueAtUs` has run just now. */
  woke(dueAtUs: number, nowUs: number): void {
    this.#own.note(dueAtUs, nowUs);
  }

  /** A word has come of the peer that this one follows. */
  heard(leader: PeerId, nowUs: number): void {
    const dueAtUs = this.#heardAtUs + this.#heartbeatIntervalUs;
    if (leader === this.#leader) this.#ofLeaders.note(dueAtUs, nowUs);
    this.#leader = leader;
    this.#heardAtUs = nowUs;
  }

  moreUs(nowUs: number): number {
    const ownUs = this.#own.patienceUs(nowUs);
    return ownUs === 0 ? 0 : Math.max(ownUs, this.#ofLeaders.patienceUs(nowUs));
  }
}
