/**
 * Stands in for the connection of a client that has sent its requests and closed without reading. Redis
 * executes what it has read before it writes a reply, so here too a failed reply must not cut a pipeline.
 */
import type {
  Connection,
  OutputBuffer,
  Runtime,
  SystemError,
  Timer,
} from '../../base/runtime/index.ts';
import { BRIEF_REASONS } from './blocked-clients.ts';
import type { Session } from './session.ts';

/** Ends a reply that has no limit. */
const DISCARDED_BYTES_MAX = 64 * 1024 * 1024;
/** Ends a pipeline or a wait that would otherwise keep the session. */
const LIFETIME_MS = 30_000;

/** A client that resets its connection abandons its requests. `EPIPE` follows an orderly close. */
export function outlivesConnection(session: Session, error: SystemError | undefined): boolean {
  const { blocked, origin, reader, connection } = session;
  if (error === undefined || origin.isShared || connection instanceof LostConnection) return false;
  if (blocked !== undefined && !BRIEF_REASONS.has(blocked.reason)) return false;
  return (session.hasEnded || error.code === 'EPIPE') && (reader.hasMore || session.isBlocked);
}

export class LostConnection implements Connection {
  readonly local: Connection['local'];
  readonly remote: Connection['remote'];
  readonly secured: Connection['secured'];
  readonly bytesQueued = 0;
  readonly #timers: Runtime['timers'];
  readonly #onClose: () => void;
  #lifetime: Timer | undefined;
  #bytesDiscarded = 0;

  constructor(
    lost: Pick<Connection, 'local' | 'remote' | 'secured'>,
    timers: Runtime['timers'],
    onClose: () => void,
  ) {
    ({ local: this.local, remote: this.remote, secured: this.secured } = lost);
    this.#timers = timers;
    this.#onClose = onClose;
    this.#lifetime = timers.after(LIFETIME_MS, () => this.close());
  }

  send(output: OutputBuffer): void {
    this.#bytesDiscarded += output.length;
    output.clear();
    if (this.#bytesDiscarded > DISCARDED_BYTES_MAX) this.close();
  }

  close(): void {
    if (this.#lifetime === undefined) return;
    this.#lifetime.cancel();
    this.#lifetime = undefined;
    this.#timers.defer(this.#onClose);
  }

  destroy(): void {
    this.close();
  }

  reset(): void {
    this.close();
  }

  start(): void {}

  pause(): void {}

  resume(): void {}
}
