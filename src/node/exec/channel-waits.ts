/**
 * When a Pub/Sub command waits for its tenant's suspended work. Channels belong to the tenant, so that
 * is the work of all its namespaces.
 *
 * - While messages are delivered, all wait: a subscriber gets all of them, in one run, or none.
 * - So do all once a transaction has changed subscriptions.
 * - Once a script or transaction has counted subscribers, a change of subscriptions waits for its end.
 * - Once later work has delayed a command too, the tenant starts no script or transaction before it.
 *   They could overlap without end.
 * - A proxy's subscription never waits, because its clients would miss events.
 */
import type { Session } from '../connection/session.ts';
import type { Command } from './command.ts';
import type { SuspendedWork } from './suspended-work.ts';

export class ChannelWaits {
  /** By client: the work that its command first found. */
  readonly #waiting = new Map<Session, WeakSet<SuspendedWork>>();
  /** By tenant: the clients that later work has delayed too. */
  readonly #overdue = new Map<object | undefined, Set<Session>>();

  get size(): number {
    return this.#waiting.size;
  }

  has(session: Session): boolean {
    return this.#waiting.has(session);
  }

  mustWait(session: Session, { fullName }: Command, ofTenant: readonly SuspendedWork[]): boolean {
    const isChange = fullName.endsWith('subscribe');
    if (isChange && session.origin.kind === 'proxy') return false;
    const awaited = ofTenant.filter(
      ({ atomic: { isPublishing, messages } }) =>
        isPublishing || messages.hasSubscribed || (isChange && messages.areCounted),
    );
    // A client that is closing holds nobody back.
    if (awaited.length === 0 || session.isClosing) return awaited.length > 0;
    const found = this.#waiting.get(session) ?? new WeakSet(awaited);
    this.#waiting.set(session, found);
    if (awaited.some((work) => !found.has(work))) {
      const tenant = session.namespace?.tenant;
      this.#overdue.set(tenant, (this.#overdue.get(tenant) ?? new Set()).add(session));
    }
    return true;
  }

  /** Whether the client's script or transaction must wait for such a command. */
  holdsBack({ namespace }: Session): boolean {
    return this.#overdue.has(namespace?.tenant);
  }

  /**
   * Call when a client's command has gone ahead or was refused.
   *
   * @returns whether it was the last that waited, or that held back its tenant
   */
  end(session: Session): boolean {
    if (!this.#waiting.delete(session)) return false;
    for (const [tenant, clients] of this.#overdue)
      if (clients.delete(session) && clients.size === 0) return this.#overdue.delete(tenant);
    return this.#waiting.size === 0;
  }
}
