/**
 * A client that has timed out behind long work closes its connection, and goes on with a new one. Its
 * pipeline is still executed, but in turns, so the rest of it could overwrite the client's later writes.
 * Therefore a request waits for the pipelines of its namespace whose input had ended when it arrived.
 * Shared connections are exempt: one wait would delay all their clients.
 */
import type { Session } from '../connection/session.ts';
import type { Keyspace } from './followers-turns.ts';
import type { WorkHost } from './work-host.ts';

const RECHECK_MS = 5;
/** A pipeline loses its precedence after waiting this long for anything but long work. */
const STALLED_MS_MAX = 50;
const WAIT_US_MAX = 30_000_000;

interface Departure {
  readonly number: number;
  readonly untilUs: number;
  stalledMs: number;
}

/** Oldest first. */
type Departures = Map<Session, Departure>;

const hasRequests = ({ closed, reader, isBlocked }: Session): boolean =>
  !closed && (reader.hasMore || isBlocked);

const waitsForWork = ({ blocked }: Session): boolean =>
  blocked?.reason === 'namespace' || blocked?.reason === 'steps';

/** Whether it waits for its client, for replicas, for another node or for a quota. */
const isStalled = (session: Session): boolean =>
  session.connection.bytesQueued > 0 ||
  (session.blocked === undefined ? session.owesReplies : !waitsForWork(session));

export class DepartedClients {
  readonly #node: WorkHost;
  readonly #onChange: () => void;
  readonly #byKeyspace = new Map<Keyspace, Departures>();
  /** By client: the number of departures before its input up to this offset. */
  readonly #arrivals = new WeakMap<Session, { readonly earlier: number; readonly end: number }>();
  readonly #known = new WeakSet<Session>();
  #count = 0;

  constructor(node: WorkHost, onChange: () => void) {
    this.#node = node;
    this.#onChange = onChange;
  }

  get size(): number {
    return this.#byKeyspace.size;
  }

  /** Call when a client's input has ended. */
  add(session: Session): void {
    if (!waitsForWork(session) || !hasRequests(session)) return;
    if (session.origin.isShared || this.#known.has(session)) return;
    this.#known.add(session);
    const { databases, runtime, suspensions } = this.#node;
    const keyspace = databases.of(session);
    const untilUs = runtime.clock.monotonicUs() + WAIT_US_MAX;
    const departures = this.#byKeyspace.get(keyspace) ?? this.#watch(keyspace);
    departures.set(session, { number: this.#count++, untilUs, stalledMs: 0 });
    suspensions.isUsed = true;
  }

  #watch(keyspace: Keyspace): Departures {
    const { databases, runtime } = this.#node;
    const departures: Departures = new Map();
    let awaited: number | undefined;
    const check = (): void => {
      const nowUs = runtime.clock.monotonicUs();
      for (const [session, departure] of departures) {
        if (isStalled(session)) departure.stalledMs += RECHECK_MS;
        const isOver = departure.stalledMs > STALLED_MS_MAX || nowUs > departure.untilUs;
        if (isOver || databases.of(session) !== keyspace) departures.delete(session);
      }
      const oldest = oldestOf(departures);
      if (departures.size === 0) this.#byKeyspace.delete(keyspace);
      else runtime.timers.after(RECHECK_MS, check);
      if (oldest !== awaited) this.#onChange();
      awaited = oldest;
    };
    this.#byKeyspace.set(keyspace, departures);
    runtime.timers.after(RECHECK_MS, check);
    return departures;
  }

  /** Whether the client's request has to wait for another's pipeline. Ask at each of its attempts. */
  holdsBack(session: Session): boolean {
    const { reader, origin } = session;
    if (origin.isShared) return false;
    const end = reader.bytesReceived;
    const isNew = end - reader.bytesLeft > (this.#arrivals.get(session)?.end ?? 0);
    if (isNew && !this.#known.has(session))
      this.#arrivals.set(session, { earlier: this.#count, end });
    const departures = this.#byKeyspace.get(this.#node.databases.of(session));
    return (
      departures !== undefined && oldestOf(departures) < (this.#arrivals.get(session)?.earlier ?? 0)
    );
  }
}

/** The number of the oldest that has requests left, or Infinity. It drops those before. */
function oldestOf(departures: Departures): number {
  for (const [session, { number }] of departures) {
    if (hasRequests(session)) return number;
    departures.delete(session);
  }
  return Infinity;
}
