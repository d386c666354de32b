/**
 * Dispatches key changes to `WATCH`, client tracking and keyspace notifications. While none of them
 * is in use, a write checks only `isUsed`.
 */
import type { Domain, RemovalReason } from '../../engine/index.ts';
import type { Call } from '../exec/call.ts';
import type { Session } from '../connection/session.ts';
import { KeyspaceEvents, type KeyspaceEventsHost } from './keyspace-events.ts';
import type { Tracking } from './tracking.ts';
import type { Watches } from './watches.ts';

export interface KeyObserversHost extends KeyspaceEventsHost {
  readonly suspensions: { readonly isUsed: boolean };
  readonly watches: Pick<Watches, 'isUsed' | 'changed'>;
  readonly tracking: Pick<Tracking, 'isUsed' | 'invalidate'>;
}

export class KeyObservers {
  isUsed = false;
  readonly #node: KeyObserversHost;
  readonly #events: KeyspaceEvents;
  #hasEvents = false;

  constructor(node: KeyObserversHost) {
    this.#node = node;
    this.#events = new KeyspaceEvents(node);
  }

  /** Recomputes `isUsed`. Call it when an observer is added or removed. */
  update(): void {
    const { watches, tracking, suspensions } = this.#node;
    // Suspended work keeps the settings that it began with.
    this.#hasEvents = this.#events.isUsed || (this.#hasEvents && suspensions.isUsed);
    this.isUsed = watches.isUsed || tracking.isUsed || this.#hasEvents;
  }

  /**
   * Reports a change of the key in `bytes[start, end)`.
   *
   * @param call the command that made it; undefined if it was not a local command
   * @param ref the key's record; 0 if it was deleted
   */
  changed(
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    end: number,
    ref: number,
    writer?: Session,
    call?: Call,
  ): void {
    const { watches, tracking } = this.#node;
    if (watches.isUsed) watches.changed(domain, bytes, start, end);
    if (tracking.isUsed) tracking.invalidate(domain, bytes, start, end, writer);
    if (!this.#hasEvents || call === undefined || writer === undefined) return;
    if (call.repeats(ref === 0 ? 'del' : (call.event ?? ''))) return;
    this.#events.changed(domain, bytes.slice(start, end), ref, call);
  }

  /** Emits an additional event for the key in an argument. */
  emitEvent(call: Call, index: number, event: string): void {
    if (!this.#hasEvents || call.repeats(event)) return;
    const { domain, bytes, starts, ends } = call;
    this.#events.emit(domain, bytes.slice(starts[index], ends[index]), event);
  }

  /** Reports that fields of the hash at the key have expired. */
  fieldsExpired(domain: Domain, key: Uint8Array): void {
    if (this.#hasEvents) this.#events.emit(domain, key, 'hexpired');
  }

  /** The key has expired, or was evicted. */
  removed(
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    end: number,
    reason: RemovalReason,
  ): void {
    const { watches, tracking } = this.#node;
    if (watches.isUsed) watches.changed(domain, bytes, start, end, true);
    if (tracking.isUsed) tracking.invalidate(domain, bytes, start, end, undefined);
    if (this.#hasEvents) this.#events.removed(domain, bytes.slice(start, end), reason);
  }
}
