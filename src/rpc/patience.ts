/**
 * How much longer a client waits for a silent server. Pure.
 *
 * As a rule not at all: another may lead by now. It waits only while both are late: its own timers, and
 * the signs of life that it has asked for. Then the machines are busy, and a new connection leads back to
 * the same server.
 */
import { HoldUps } from '../runtime/index.ts';

export class Patience {
  readonly #own = new HoldUps();
  readonly #ofServers = new HoldUps();

  /** A timer that was due at `dueAtUs` has run just now. */
  woke(dueAtUs: number, nowUs: number): void {
    this.#own.note(dueAtUs, nowUs);
  }

  /** The first bytes have come since a sign of life was asked for. */
  heard(askedAtUs: number, nowUs: number): void {
    this.#ofServers.note(askedAtUs, nowUs);
  }

  moreUs(nowUs: number): number {
    const ownUs = this.#own.patienceUs(nowUs);
    const theirsUs = this.#ofServers.patienceUs(nowUs);
    return ownUs === 0 || theirsUs === 0 ? 0 : Math.max(ownUs, theirsUs);
  }
}
