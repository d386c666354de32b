/**
 * Delays logins that arrive before the node has received the tenants, as right after its start.
 * Most clients would treat a refusal as a wrong secret.
 */
import type { Runtime, Timer } from '../../base/runtime/index.ts';

const WAIT_MS = 2000;
/** Further logins are refused immediately. */
const WAITING_MAX = 10_000;

export class EarlyLogins {
  readonly #timers: Runtime['timers'];
  readonly #waiting = new Map<(isKnown: boolean) => void, Timer>();

  constructor(timers: Runtime['timers']) {
    this.#timers = timers;
  }

  /** @param go called once, immediately or later, with whether the tenants are known by then */
  wait(go: (isKnown: boolean) => void): void {
    if (this.#waiting.size >= WAITING_MAX) {
      go(false);
      return;
    }
    const timer = this.#timers.after(WAIT_MS, () => {
      this.#waiting.delete(go);
      go(false);
    });
    this.#waiting.set(go, timer);
  }

  /** The tenants are known. */
  release(): void {
    const released = [...this.#waiting];
    this.#waiting.clear();
    for (const [go, timer] of released) {
      timer.cancel();
      go(true);
    }
  }
}
