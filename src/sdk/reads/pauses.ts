/**
 * Delays the release of a token after a failed reload, so that callers get the stale value instead
 * of each hitting a failing source.
 */
import type { ClientRuntime, Timer } from '../../base/runtime/index.ts';

const PAUSE_MS = 1_000;

export class Pauses {
  readonly #timers: ClientRuntime['timers'];
  readonly #giveBack: (key: string, token: string) => void;
  /** Pending releases, by token. */
  readonly #running = new Map<string, { readonly key: string; readonly timer: Timer }>();

  constructor(timers: ClientRuntime['timers'], giveBack: (key: string, token: string) => void) {
    this.#timers = timers;
    this.#giveBack = giveBack;
  }

  add(key: string, token: string): void {
    const timer = this.#timers.after(PAUSE_MS, () => {
      this.#running.delete(token);
      this.#giveBack(key, token);
    });
    this.#running.set(token, { key, timer });
  }

  /** Releases all tokens now. */
  close(): void {
    for (const [token, { key, timer }] of this.#running) {
      timer.cancel();
      this.#giveBack(key, token);
    }
    this.#running.clear();
  }
}
