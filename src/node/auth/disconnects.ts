/** Closes the connections whose secret a rotation has revoked: see `disconnectSchema`. */
import type { Runtime, Timer } from '../../base/runtime/index.ts';
import type { Disconnect } from '../../model/index.ts';
import type { Session } from '../connection/session.ts';

/** Stands for the hash of a connection that needed no secret. */
export const NO_SECRET = '';

const REVOKED = 'ERR the secret of this connection was revoked';
/** Overlaps end by the wall clock, which can jump. */
const CHECK_MS = 1000;

interface DisconnectHost {
  readonly timers: Runtime['timers'];
  nowMs(): number;
  sessions(): Iterable<Session>;
  /** The hashes that the connection's login accepts now; undefined if it needs no secret. */
  validFor(session: Session): readonly string[] | undefined;
  end(session: Session, text: string): void;
}

const keyOf = (tenant = '', user = ''): string => `${tenant}:${user}`;

export class Disconnects {
  readonly #host: DisconnectHost;
  /** The hash of the secret with which each connection logged in. */
  readonly #hashes = new WeakMap<Session, string>();
  #byLogin: ReadonlyMap<string, Disconnect['spared']> = new Map();
  #timer: Timer | undefined;

  constructor(host: DisconnectHost) {
    this.#host = host;
  }

  /** @param hash undefined if the connection does not depend on a secret of the cluster */
  loggedIn(session: Session, hash: string | undefined): void {
    if (hash === undefined) this.#hashes.delete(session);
    else this.#hashes.set(session, hash);
  }

  take(disconnects: readonly Disconnect[]): void {
    this.#byLogin = new Map(
      disconnects.map(({ tenant, user, spared }) => [keyOf(tenant, user), spared]),
    );
    this.#close();
  }

  #close(): void {
    this.#timer?.cancel();
    if (this.#byLogin.size === 0) return;
    const nowMs = this.#host.nowMs();
    for (const session of [...this.#host.sessions()]) {
      if (this.#isRevoked(session, nowMs)) this.#host.end(session, REVOKED);
    }
    let nextMs = Infinity;
    for (const { endsAtMs = Infinity } of [...this.#byLogin.values()].flat()) {
      if (endsAtMs > nowMs) nextMs = Math.min(nextMs, endsAtMs);
    }
    if (nextMs !== Infinity) this.#closeAt(nextMs);
  }

  #closeAt(atMs: number): void {
    const leftMs = atMs - this.#host.nowMs();
    if (leftMs <= 0) this.#close();
    else this.#timer = this.#host.timers.after(CHECK_MS, () => this.#closeAt(atMs));
  }

  #isRevoked(session: Session, nowMs: number): boolean {
    const hash = this.#hashes.get(session);
    if (hash === undefined || !session.authenticated || session.origin.isShared) return false;
    const { namespace, user } = session;
    const spared = this.#byLogin.get(keyOf(namespace?.tenant.record.name, user?.record.name));
    if (spared === undefined || this.#host.validFor(session)?.includes(hash) !== false)
      return false;
    return !spared.some((one) => one.hash === hash && (one.endsAtMs ?? Infinity) > nowMs);
  }
}
