/** Pushes the hot keys of their database to subscribed clients, at once and on every change. */
import {
  writeArrayHeader,
  writeBulk,
  writeBulkText,
  writePushHeader,
} from '../../../base/resp/index.ts';
import type { Session } from '../../connection/session.ts';
import type { KeyRate } from './tracker.ts';

export class HotKeyFollowers {
  /** For each follower, the ids of the keys last sent to it. */
  readonly #sent = new Map<Session, string>();

  add(session: Session, keys: readonly KeyRate[]): void {
    this.#sent.set(session, '');
    this.#send(session, keys);
  }

  has(session: Session): boolean {
    return this.#sent.has(session);
  }

  remove(session: Session): void {
    this.#sent.delete(session);
  }

  /** Call once a second. It also drops disconnected clients. */
  update(keys: readonly KeyRate[]): void {
    for (const session of this.#sent.keys()) {
      if (session.closed) this.#sent.delete(session);
      else this.#send(session, keys);
    }
  }

  /** Sends the whole set, so that clients need not track deltas. */
  #send(session: Session, keys: readonly KeyRate[]): void {
    const own = keys.filter(({ key }) => key.domain === session.domain.id);
    const ids = own.map(({ id }) => id).join();
    if (this.#sent.get(session) === ids) return;
    this.#sent.set(session, ids);
    session.push((out) => {
      writePushHeader(out, 2, 3);
      writeBulkText(out, 'hot-keys');
      writeArrayHeader(out, own.length);
      for (const { key } of own) writeBulk(out, key.bytes);
    });
  }
}
