/**
 * Collects the keys that the current command changes for clients that track by prefix. At its end
 * each gets one message for each prefix, as in Redis.
 */
import type { Session } from '../connection/session.ts';

export type SendKeys = (session: Session, keys: readonly Uint8Array[]) => void;

export class Broadcasts {
  readonly #send: SendKeys;
  /** Latin-1 keys, by client and prefix. */
  readonly #changed = new Map<Session, Map<string, Set<string>>>();

  constructor(send: SendKeys) {
    this.#send = send;
  }

  get areWaiting(): boolean {
    return this.#changed.size > 0;
  }

  note(session: Session, prefix: string, key: string): void {
    const byPrefix = this.#changed.get(session) ?? new Map<string, Set<string>>();
    this.#changed.set(session, byPrefix);
    byPrefix.set(prefix, (byPrefix.get(prefix) ?? new Set()).add(key));
  }

  forget(session: Session): void {
    this.#changed.delete(session);
  }

  flush(): void {
    const changed = [...this.#changed];
    this.#changed.clear();
    for (const [session, byPrefix] of changed) {
      for (const keys of byPrefix.values()) {
        const all = [...keys].map((key) => Buffer.from(key, 'latin1'));
        this.#send(session, all);
      }
    }
  }
}
