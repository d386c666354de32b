/** Dispatches events. A failing listener affects neither the client nor other listeners. */
import { CHANNELS } from './channels.ts';

/**
 * `lost`: a node became unreachable. `regained`: it is connected again. Listeners receive its
 * `host:port`.
 */
export type ClientEvent = 'lost' | 'regained';

export type Listener = (node: string) => Promise<void> | void;

/** Runs a user's callback. Its errors are published on the trouble channel, and never thrown. */
export async function notifyListener(key: string, listener: () => unknown): Promise<void> {
  try {
    await listener();
  } catch (error) {
    CHANNELS.trouble.publish({ key, during: 'listener', error });
  }
}

export class Events {
  readonly #listeners = new Map<ClientEvent, Set<Listener>>();

  /** @returns a function that removes the listener */
  on(name: ClientEvent, listener: Listener): () => void {
    const listeners = this.#listeners.get(name) ?? new Set();
    this.#listeners.set(name, listeners);
    listeners.add(listener);
    return () => void listeners.delete(listener);
  }

  emit(name: ClientEvent, node: string): void {
    for (const listener of this.#listeners.get(name) ?? []) {
      // Deferred, since the listener may call the client, which is not reentrant here.
      void Promise.resolve().then(() => void notifyListener(node, () => listener(node)));
    }
  }

  clear(): void {
    this.#listeners.clear();
  }
}
