/**
 * Collects the keys that the current command changes for clients that track by prefix. At its end,
 * each gets one message for each prefix. Clients of one prefix share that list. A suspended request
 * that changes very many keys sends them between its slices, since one list would take long to build.
 */
import type { Session } from '../connection/session.ts';
import { BYTES_AT_ONCE, ITEMS_AT_ONCE } from '../exec/work.ts';
import type { TrackingMode } from './tracking-mode.ts';

export type SendKeys = (session: Session, keys: readonly Uint8Array[]) => void;

/** By Latin-1 key, the only client that has changed it; undefined if there were several. */
class Changed extends Map<string, Session | undefined> {
  /** The total size of the keys. */
  bytes = 0;
}

export class Broadcasts {
  readonly #send: SendKeys;
  readonly #changed = new Map<Session['namespace'], Changed>();

  constructor(send: SendKeys) {
    this.#send = send;
  }

  get areWaiting(): boolean {
    return this.#changed.size > 0;
  }

  note(namespace: Session['namespace'], key: string, writer: Session | undefined): void {
    const changed = this.#changed.get(namespace) ?? new Changed();
    this.#changed.set(namespace, changed);
    const isKnown = changed.has(key);
    if (!isKnown) changed.bytes += key.length;
    changed.set(key, isKnown && changed.get(key) !== writer ? undefined : writer);
  }

  /** @param isLocked whether a suspended request holds the namespace */
  flush(
    modes: ReadonlyMap<Session, TrackingMode>,
    isLocked: (namespace: Session['namespace']) => boolean,
  ): void {
    for (const [namespace, changed] of [...this.#changed]) {
      const isSmall = changed.size <= ITEMS_AT_ONCE && changed.bytes <= BYTES_AT_ONCE;
      if (isSmall && isLocked(namespace)) continue;
      this.#changed.delete(namespace);
      const byPrefix = new Map<string, Buffer[]>();
      for (const [session, { broadcast, prefixes, noLoop }] of modes) {
        if (!broadcast || session.namespace !== namespace) continue;
        for (const prefix of prefixes.length === 0 ? [''] : prefixes) {
          const shared = byPrefix.get(prefix) ?? keysWith(prefix, changed);
          byPrefix.set(prefix, shared);
          const keys = shared.length > 0 && keysFor(session, noLoop, shared, changed);
          if (keys !== false && keys.length > 0) this.#send(session, keys);
        }
      }
    }
  }
}

function keysWith(prefix: string, changed: Changed): Buffer[] {
  const keys: Buffer[] = [];
  for (const key of changed.keys())
    if (key.startsWith(prefix)) keys.push(Buffer.from(key, 'latin1'));
  return keys;
}

/** Without the keys that the client may not see, or with `NOLOOP` has changed itself. */
function keysFor(session: Session, noLoop: boolean, keys: Buffer[], changed: Changed): Buffer[] {
  const access = session.user?.access;
  const hasOwn = noLoop && [...changed.values()].includes(session);
  if (access === undefined && !hasOwn) return keys;
  return keys.filter(
    (key) =>
      access?.sees(key) !== false && !(hasOwn && changed.get(key.toString('latin1')) === session),
  );
}
