/**
 * When a Pub/Sub command waits for its tenant's suspended work. Channels belong to the tenant, so that
 * is the work of all its namespaces.
 *
 * - While messages are delivered, all wait: a subscriber gets all of them, in one run, or none.
 * - Once a script or transaction has counted subscribers, a change of subscriptions waits for its end.
 *   It does not wait for later ones, which could overlap without end.
 * - A proxy's subscription never waits, because its clients would miss events.
 */
import type { Session } from '../connection/session.ts';
import type { Command } from './command.ts';
import type { SuspendedWork } from './suspended-work.ts';

export class ChannelWaits {
  /** The work that a client found when it first had to wait. */
  #found = new WeakMap<Session, WeakSet<SuspendedWork>>();

  mustWait(session: Session, { fullName }: Command, ofTenant: readonly SuspendedWork[]): boolean {
    const isChange = fullName.endsWith('subscribe');
    if (isChange && session.origin.kind === 'proxy') return false;
    const found = this.#found.get(session) ?? new WeakSet(ofTenant);
    const mustWait = ofTenant.some(
      (work) =>
        work.atomic.isPublishing ||
        (isChange && work.atomic.messages.areCounted && found.has(work)),
    );
    if (mustWait) this.#found.set(session, found);
    else this.#found.delete(session);
    return mustWait;
  }

  /** Call when no work is left, since commands then pass unchecked. */
  clear(): void {
    this.#found = new WeakMap();
  }
}
