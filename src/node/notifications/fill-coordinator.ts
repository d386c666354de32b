/**
 * Connects fill leases to sessions: qualifies keys by their domain, and notifies waiters. A RESP3
 * client gets a push. One that asked with `WAIT` stays blocked until then, or until its timeout.
 */
import type { Domain, KeyHash } from '../../engine/index.ts';
import { writeBulk, writeBulkText, writePushHeader } from '../../base/resp/index.ts';
import type { OutputBuffer, Runtime } from '../../base/runtime/index.ts';
import { latin1, type Call } from '../exec/call.ts';
import { FillLeases } from './fill-leases.ts';
import type { Session } from '../connection/session.ts';
import type { Turn } from '../connection/turn.ts';

/** How long a disconnected client's keys stay reserved: it may reconnect and store them. */
const ABANDONED_MS = 400;

export class FillCoordinator {
  readonly leases: FillLeases;
  readonly #runtime: Runtime;

  constructor(runtime: Runtime, turn: Turn, hash: KeyHash, sessions: ReadonlyMap<number, Session>) {
    this.#runtime = runtime;
    this.leases = new FillLeases(hash, (client, key) => {
      const session = sessions.get(client);
      if (session === undefined) return;
      // Never within a command: a resumed request would reuse the same `Call`.
      turn.afterReplies(() => {
        if (session.closed) return;
        if (session.blocked?.reason === 'fill-lease') session.resume('fill-lease');
        else if (session.version === 3) session.push((out) => writeNotice(out, key));
      });
    });
  }

  get nowMs(): number {
    return this.#runtime.clock.monotonicUs() / 1000;
  }

  /** The lease name of the key in an argument. */
  nameOf(call: Call, index: number): string {
    return nameOf(call.domain, call.bytes, call.starts[index], call.ends[index]);
  }

  newToken(): string {
    return Buffer.from(this.#runtime.random.bytes(8)).toString('hex');
  }

  /** The client has disconnected. */
  forget(session: Session): void {
    if (!this.leases.isUsed) return;
    const { id } = session;
    if (!this.leases.abandon(id, this.nowMs + ABANDONED_MS)) return;
    // A timer may fire up to a millisecond early.
    this.#runtime.timers.after(ABANDONED_MS + 2, () => this.leases.release(id));
  }

  /** Revokes the lease of a key that was changed, or deleted while missing. */
  changed(domain: Domain, bytes: Uint8Array, start: number, end: number): void {
    if (this.leases.isUsed) this.leases.end(nameOf(domain, bytes, start, end));
  }

  /** Revokes the leases of all keys with the prefix in an argument. */
  clear(call: Call, index: number): void {
    this.leases.endAll(this.nameOf(call, index));
  }

  flushed(domain: Domain): void {
    this.leases.endAll(`${domain.id}:`);
  }

  /** Blocks the request until the key is filled or free; false if it has already timed out. */
  block(call: Call, name: string, waitMs: number): boolean {
    const { session } = call;
    if (session.retry?.overdue === 'fill-lease') return false;
    this.leases.wait(name, session.id);
    session.block({ reason: 'fill-lease', request: call.keep(), timeoutMs: waitMs });
    return true;
  }
}

function nameOf(domain: Domain, bytes: Uint8Array, start: number, end: number): string {
  return `${domain.id}:${latin1(bytes, start, end)}`;
}

function writeNotice(out: OutputBuffer, name: string): void {
  writePushHeader(out, 2, 3);
  writeBulkText(out, 'lease');
  writeBulk(out, Buffer.from(name.slice(name.indexOf(':') + 1), 'latin1'));
}
