/**
 * A client that has timed out behind long work closes its connection, and goes on with a new one. Its
 * pipeline is still executed, but in turns, so the rest of it could overwrite the client's later writes.
 * Therefore a write waits for the pipelines of its namespace whose input had ended when it arrived.
 */
import type { Session } from '../connection/session.ts';
import type { Command } from './command.ts';
import type { Keyspace } from './followers-turns.ts';
import type { WorkHost } from './work-host.ts';

const RECHECK_MS = 5;
/** The limits of a pipeline's precedence. The first is for one that stalls, as if its replies are unread. */
const UNLOCKED_MS_MAX = 1000;
const WAIT_US_MAX = 30_000_000;

interface Departure {
  readonly number: number;
  readonly untilUs: number;
  readonly untilUnlockedMs: number;
}

interface Departures {
  /** Oldest first. */
  readonly bySession: Map<Session, Departure>;
  /** For how long the namespace has not been locked. */
  unlockedMs: number;
}

const hasRequests = ({ closed, reader, isBlocked }: Session): boolean =>
  !closed && (reader.hasMore || isBlocked);

export class DepartedClients {
  readonly #node: WorkHost;
  readonly #onChange: () => void;
  readonly #byKeyspace = new Map<Keyspace, Departures>();
  /** The number of departures before each client's current request, or the one in which it departed. */
  readonly #earlier = new WeakMap<Session, number>();
  readonly #known = new WeakSet<Session>();
  #count = 0;

  constructor(node: WorkHost, onChange: () => void) {
    this.#node = node;
    this.#onChange = onChange;
  }

  get size(): number {
    return this.#byKeyspace.size;
  }

  /** Call when the input of a client ends that waits for long work. Only the first call counts. */
  add(session: Session): void {
    if (this.#known.has(session) || !hasRequests(session)) return;
    this.#known.add(session);
    const { databases, runtime, suspensions } = this.#node;
    const keyspace = databases.of(session);
    const departures = this.#byKeyspace.get(keyspace) ?? this.#watch(keyspace, session.namespace);
    departures.bySession.set(session, {
      number: this.#count++,
      untilUs: runtime.clock.monotonicUs() + WAIT_US_MAX,
      untilUnlockedMs: departures.unlockedMs + UNLOCKED_MS_MAX,
    });
    suspensions.isUsed = true;
  }

  #watch(keyspace: Keyspace, namespace: Session['namespace']): Departures {
    const { runtime, suspensions } = this.#node;
    const departures: Departures = { bySession: new Map(), unlockedMs: 0 };
    let awaited: Departure | undefined;
    const check = (): void => {
      if (!suspensions.locks({ namespace })) departures.unlockedMs += RECHECK_MS;
      const oldest = this.#oldestOf(departures);
      if (oldest === undefined) this.#byKeyspace.delete(keyspace);
      else runtime.timers.after(RECHECK_MS, check);
      if (oldest !== awaited || oldest === undefined) this.#onChange();
      awaited = oldest;
    };
    this.#byKeyspace.set(keyspace, departures);
    runtime.timers.after(RECHECK_MS, check);
    return departures;
  }

  /** Drops those before it, which are over. */
  #oldestOf({ bySession, unlockedMs }: Departures): Departure | undefined {
    const nowUs = this.#node.runtime.clock.monotonicUs();
    for (const [session, departure] of bySession) {
      const isDue = nowUs <= departure.untilUs && unlockedMs <= departure.untilUnlockedMs;
      if (hasRequests(session) && isDue) return departure;
      bySession.delete(session);
    }
    return undefined;
  }

  /** Whether the command has to wait for another client's pipeline. Ask at each of its attempts. */
  holdsBack(session: Session, { isWrite, isExec }: Command): boolean {
    if (session.retry === undefined && !this.#known.has(session))
      this.#earlier.set(session, this.#count);
    if (!isWrite && !isExec) return false;
    const departures = this.#byKeyspace.get(this.#node.databases.of(session));
    if (departures === undefined) return false;
    return (this.#oldestOf(departures)?.number ?? Infinity) < (this.#earlier.get(session) ?? 0);
  }
}
