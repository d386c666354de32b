/**
 * Collects the keys that the current command changes for clients that track by prefix. At its end,
 * each gets one message for each prefix. Clients of one prefix share that list. A request that has
 * much to send does so in steps, with its other messages. Very many keys form several lists.
 */
import type { Session } from '../connection/session.ts';
import type { HeldMessages } from '../exec/held-messages.ts';
import { BYTES_AT_ONCE, ITEMS_AT_ONCE, STEP_BYTES, STEP_ITEMS, type Work } from '../exec/work.ts';
import type { TrackingMode } from './tracking-mode.ts';

/** About the memory of a changed key besides its text, and the cost of sending it in bytes. */
const KEY_OVERHEAD_BYTES = 64;

export type SendKeys = (session: Session, keys: readonly Uint8Array[]) => void;

/** By Latin-1 key, the only client that has changed it; undefined if there were several. */
class Changed extends Map<string, Session | undefined> {
  /** The total size of the keys, with their overhead. */
  bytes = 0;
  /** Whether a request will send them with its messages. */
  isHeld = false;

  get isFull(): boolean {
    return this.size > ITEMS_AT_ONCE || this.bytes > BYTES_AT_ONCE;
  }
}

export class Broadcasts {
  readonly #modes: ReadonlyMap<Session, TrackingMode>;
  readonly #send: SendKeys;
  readonly #changed = new Map<Session['namespace'], Changed>();

  constructor(modes: ReadonlyMap<Session, TrackingMode>, send: SendKeys) {
    this.#modes = modes;
    this.#send = send;
  }

  get areWaiting(): boolean {
    return this.#changed.size > 0;
  }

  note(namespace: Session['namespace'], key: string, writer: Session | undefined): void {
    const changed = this.#changed.get(namespace) ?? new Changed();
    this.#changed.set(namespace, changed);
    const isKnown = changed.has(key);
    if (!isKnown) changed.bytes += key.length + KEY_OVERHEAD_BYTES;
    changed.set(key, isKnown && changed.get(key) !== writer ? undefined : writer);
  }

  /** Leaves the running request's keys to its messages, if sending them to this many clients takes long. */
  holdIfLarge(namespace: Session['namespace'], clients: number, messages: HeldMessages): void {
    const changed = this.#changed.get(namespace);
    // One copy of a list is little work, since `flush` does not let it grow far beyond `isFull`.
    if (changed === undefined || changed.bytes * (clients - 1) <= BYTES_AT_ONCE) return;
    if (changed.isFull) this.#changed.delete(namespace);
    else if (changed.isHeld) return;
    changed.isHeld = true;
    messages.add(changed.bytes, () => this.#sendAll(namespace, changed));
  }

  /**
   * @param isLocked whether a suspended request holds the namespace
   * @param onStep called regularly if it takes long
   */
  flush(isLocked: (namespace: Session['namespace']) => boolean, onStep: () => void): void {
    for (const [namespace, changed] of [...this.#changed]) {
      if (changed.isFull || !isLocked(namespace))
        for (const _ of this.#sendAll(namespace, changed)) onStep();
    }
  }

  /** Empties `changed`, so that a second call sends nothing. */
  *#sendAll(namespace: Session['namespace'], changed: Changed): Work {
    if (this.#changed.get(namespace) === changed) this.#changed.delete(namespace);
    if (changed.size === 0) return;
    const sorted = [...changed.keys()].toSorted();
    const writers = new Set(changed.values());
    const byPrefix = new Map<string, Buffer[]>();
    const visible: VisibleKeys = new Map();
    const keyBytes = changed.bytes / changed.size;
    let [lookups, bytes] = [0, 0];
    for (const [session, { broadcast, prefixes, noLoop }] of this.#modes) {
      if (!broadcast || session.namespace !== namespace) continue;
      for (const prefix of prefixes.length === 0 ? [''] : prefixes) {
        const shared = byPrefix.get(prefix) ?? keysWith(prefix, sorted);
        lookups++;
        if (shared.length === 0) continue;
        byPrefix.set(prefix, shared);
        bytes += shared.length * keyBytes;
        let keys = visibleTo(session, shared, visible);
        if (noLoop && writers.has(session))
          keys = keys.filter((key) => changed.get(key.toString('latin1')) !== session);
        if (keys.length > 0) this.#send(session, keys);
      }
      if (lookups < STEP_ITEMS && bytes < STEP_BYTES) continue;
      lookups = bytes = 0;
      yield;
    }
    changed.clear();
  }
}

function keysWith(prefix: string, sorted: readonly string[]): Buffer[] {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle] < prefix) low = middle + 1;
    else high = middle;
  }
  const keys: Buffer[] = [];
  while (low < sorted.length && sorted[low].startsWith(prefix))
    keys.push(Buffer.from(sorted[low++], 'latin1'));
  return keys;
}

/** By list and by permissions, so that the clients of one user share its encoding. */
type VisibleKeys = Map<Buffer[], Map<object, Buffer[]>>;

/** Without the keys that the client may not see. */
function visibleTo({ user }: Session, keys: Buffer[], known: VisibleKeys): Buffer[] {
  const access = user?.access;
  if (access === undefined) return keys;
  const byAccess = known.get(keys) ?? new Map<object, Buffer[]>();
  const visible = byAccess.get(access) ?? keys.filter((key) => access.sees(key));
  known.set(keys, byAccess.set(access, visible));
  return visible;
}
