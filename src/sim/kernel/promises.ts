/**
 * Drains the microtask queue between two simulated events, without a turn of the event loop. Each
 * promise reaction therefore runs at the virtual time at which it became ready.
 *
 * Only microtasks run during the wait, so the run stays deterministic.
 *
 * Create it before the first promise that it must wait for; it does not see earlier ones.
 */
import { promiseHooks } from 'node:v8';

export class PromiseQueue {
  #reactions = 0;
  readonly #stop = promiseHooks.onBefore(() => {
    this.#reactions += 1;
  });

  /** Resolves when no promise reaction is ready to run. */
  async settled(): Promise<void> {
    let before: number;
    do {
      before = this.#reactions;
      // Runs after all queued reactions. If there were none, it is the only one counted.
      await Promise.resolve();
    } while (this.#reactions > before + 1);
  }

  close(): void {
    Reflect.apply(this.#stop, undefined, []);
  }
}
