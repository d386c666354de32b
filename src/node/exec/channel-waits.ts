/**
 * When a Pub/Sub command waits for its tenant's suspended work. Channels belong to the tenant, so that
 * is the work of all its namespaces.
 *
 * - While messages are delivered, all wait: a subscriber gets all of them, in one run, or none.
 * - Once a script or transaction has counted subscribers, a change of subscriptions waits for its end.
 * - Once later work has delayed a command too, the tenant starts no script or transaction before it.
 *   They could overlap without end.
 * - A proxy's subscription never waits, because its clients would miss events.
 */
import type { Session } from '../connection/session.ts';
import type { Command } from './command.ts';
import type { SuspendedWork } from './suspended-work.ts';

export class ChannelWaits {
  /** By client: the work that its command first found, and whether later work has delayed it. */
  readonly #waiting = new Map<Session, { found: WeakSet<SuspendedWork>; isOverdue: boolean }>();

  get size(): number {
    return this.#waiting.size;
  }

  mustWait(session: Session, { fullName }: Command, ofTenant: readonly SuspendedWork[]): boolean {
    const isChange = fullName.endsWith('subscribe');
    if (isChange && session.origin.kind === 'proxy') return false;
    const awaited = ofTenant.filter(
      ({ atomic }) => atomic.isPublishing || (isChange && atomic.messages.areCounted),
    );
    if (awaited.length === 0) return false;
    const wait = this.#waiting.get(session) ?? { found: new WeakSet(awaited), isOverdue: false };
    wait.isOverdue ||= awaited.some((work) => !wait.found.has(work));
    this.#waiting.set(session, wait);
    return true;
  }

  /** Whether the client's script or transaction must wait for such a command. */
  holdsBack({ namespace }: Session): boolean {
    for (const [client, { isOverdue }] of this.#waiting)
      if (isOverdue && client.namespace?.tenant === namespace?.tenant) return true;
    return false;
  }

  /** Call when a client's command has gone ahead or was refused. Returns whether it had waited. */
  end(session: Session): boolean {
    return this.#waiting.delete(session);
  }
}
