/**
 * Lets promises come to rest between two events of a simulation, though the event loop does not
 * turn: whatever they have to do is done at the virtual time at which it became possible.
 *
 * While a run waits in this way nothing else happens in the real process, since all that goes on are
 * promises. So such a run is a function of its seed as well.
 *
 * Made before the first promise that it is to wait for: of earlier ones it sees nothing.
 */
import { promiseHooks } from 'node:v8';

export class PromiseQueue {
  #reactions = 0;
  readonly #stop = promiseHooks.onBefore(() => {
    this.#reactions += 1;
  });

  /** Resolves when no promise has anything to do but what waits for events to come. */
  async settled(): Promise<void> {
    let before: number;
    do {
      before = this.#reactions;
      // Comes after all that waits now; alone, where nothing did.
      await Promise.resolve();
    } while (this.#reactions > before + 1);
  }

  close(): void {
    Reflect.apply(this.#stop, undefined, []);
  }
}
