/**
 * When a Pub/Sub command, or a transaction that has one, waits for its tenant's suspended work. Channels
 * belong to the tenant, so that is the work of all its namespaces.
 *
 * - While messages are delivered, all wait: a subscriber gets all of them, in one run, or none.
 * - So do all once a transaction has changed subscriptions.
 * - Once a script or transaction has counted subscribers, a change of subscriptions waits for its end.
 * - Once later work has delayed a command too, the tenant starts no script or transaction before it.
 *   They could overlap without end.
 * - A proxy's subscription never waits, because its clients would miss events.
 */
import type { Session } from '../connection/session.ts';
import { TRAIT, type Command } from './command.ts';
import type { SuspendedWork } from './suspended-work.ts';
import { transactionOf } from './transaction.ts';

export type ChannelUse = 'changes' | 'uses' | undefined;

/** Whether the request changes subscriptions, or else depends on them. */
export function channelUseOf(session: Session, command: Command): ChannelUse {
  if (command.fullName === 'reset') return session.subscriptions && 'changes';
  const traits = command.isExec ? (transactionOf(session)?.traits ?? 0) : command.traits;
  if (traits & TRAIT.subscription) return 'changes';
  return traits & TRAIT.pubSub ? 'uses' : undefined;
}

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

  mustWait(session: Session, isChange: boolean, ofTenant: readonly SuspendedWork[]): boolean {
    if (isChange && session.origin.kind === 'proxy') return false;
    const awaited = ofTenant.filter(
      ({ atomic: { messages } }) =>
        messages.hasSent || messages.hasSubscribed || (isChange && messages.areCounted),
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
