/**
 * Drains the clients of a node that is shutting down. Closing a connection fails its requests in
 * flight, so each client is redirected and given time to leave. On a busy machine a client may be
 * silent for a while without having left.
 */
import type { RouteState } from '../routing/route-state.ts';

/** The silence after which a redirected client counts as gone. */
const LEFT_MS = 250;
/** The same for one that was not redirected: it may not know yet that its shards have moved. */
const SILENT_MS = 1000;

interface LastClient {
  /** When it last sent something, by the wall clock. */
  readonly lastActiveMs: number;
  readonly route: Pick<RouteState, 'keyRequests' | 'sentForMapUs'>;
}

interface ClientsHost {
  readonly nowMs: number;
  readonly sessions: ReadonlyMap<number, LastClient>;
}

export class LastClients {
  readonly #host: ClientsHost;
  readonly #forwarders: { part(): void; sendAway(): void };
  readonly #sinceUs: number;

  /** @param sinceUs when the shutdown began: clients redirected earlier may have come back */
  constructor(host: ClientsHost, forwarders: { part(): void; sendAway(): void }, sinceUs: number) {
    this.#host = host;
    this.#forwarders = forwarders;
    this.#sinceUs = sinceUs;
  }

  /** Call once all shards have moved, so that a single redirection teaches a client the new map. */
  redirect(): void {
    this.#forwarders.part();
  }

  /** Stops forwarding. Most clients follow a redirection within a pipeline too. */
  sendAway(): void {
    this.#forwarders.sendAway();
  }

  haveLeft(): boolean {
    const { nowMs, sessions } = this.#host;
    return [...sessions.values()].every(({ route, lastActiveMs }) => {
      const { keyRequests, sentForMapUs } = route;
      const isRedirected = sentForMapUs >= this.#sinceUs;
      return keyRequests === 0 || nowMs - lastActiveMs >= (isRedirected ? LEFT_MS : SILENT_MS);
    });
  }
}
