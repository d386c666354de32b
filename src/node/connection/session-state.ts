/**
 * Who a client is, and what it has chosen with its commands. `session.ts` executes its requests.
 *
 * What another folder remembers about a connection is in an object whose class it defines. The
 * writable fields are Redis' connection state, which commands such as `SELECT` and `MULTI` change.
 */
import { RequestReader, type RequestLimits, type RespVersion } from '../../base/resp/index.ts';
import type { Connection } from '../../base/runtime/index.ts';
import type { Domain } from '../../engine/index.ts';
import type { KnownUser } from '../access/index.ts';
import type { Subscriptions } from './subscriptions.ts';
import { SessionOutput, type OutputHost } from './session-output.ts';
import type { Watched } from './watched.ts';
import { RouteState } from '../routing/route-state.ts';
import { LoginState } from '../tenants/login-state.ts';
import { QuotaState } from '../tenants/quota-state.ts';
import { ClientLabels } from './client-labels.ts';
import { ProxyState } from './proxy-state.ts';
import type { Session } from './session.ts';

/** The input buffer that an idle client keeps: small, since there are thousands. */
const INPUT_BYTES_KEPT = 512;

/** The state of `CLIENT REPLY`. */
export type ReplyMode = 'on' | 'off' | 'skip-next' | 'skip-this';

/** A transaction without its commands, which `transactionOf` in `exec` provides. */
export interface OpenTransaction {
  readonly count: number;
  /** Its approximate memory use. */
  readonly bytes: number;
  /** Whether a quota has admitted one of its commands. */
  readonly hasOperations: boolean;
  /** Whether any of its commands writes or publishes. */
  readonly writesOrPublishes: boolean;
  /** Whether a request was refused, so that `EXEC` fails. */
  isBroken: boolean;
  /** The quota error that broke it. Later commands are refused without using the quota. */
  quotaRefusal: string | undefined;
  /** The name of its first unknown command. */
  unknownCommand: string | undefined;
}

export interface StateHost extends OutputHost {
  readonly defaultDomain: Domain;
  readonly requestLimits: RequestLimits;
  /** Whether a connection has to authenticate before it may do anything. */
  needsSecret(): boolean;
}

export abstract class SessionState extends SessionOutput {
  readonly id: number;
  /** Whether it connected to the replica-only endpoint. */
  readonly isToReplica: boolean;
  /** Whether it uses TLS. */
  readonly isSecure: boolean;
  readonly reader: RequestReader;

  readonly labels = new ClientLabels();
  readonly login = new LoginState();
  readonly quota = new QuotaState();
  readonly route = new RouteState();
  readonly proxy = new ProxyState();

  domain: Domain;
  /** The number of `domain` among the databases of its namespace. */
  database = 0;
  version: RespVersion = 2;
  noEvict = false;
  noTouch = false;
  replyMode: ReplyMode = 'on';
  /** The transaction between `MULTI` and its end. */
  transaction: OpenTransaction | undefined;
  /** The keys that it watches; undefined: none. */
  watched: Watched | undefined;
  /** Undefined: it has no subscriptions. Only `PubSub` changes this. */
  subscriptions: Subscriptions<Session> | undefined;

  #authenticated = true;
  #user: KnownUser | undefined;
  #isFree = true;
  #isTracking = false;
  #getsInvalidations = false;

  constructor(node: StateHost, id: number, connection: Connection, isToReplica: boolean) {
    super(node, connection);
    this.id = id;
    this.isToReplica = isToReplica;
    this.isSecure = connection.secured !== undefined;
    this.domain = node.defaultDomain;
    this.reader = new RequestReader(node.requestLimits, INPUT_BYTES_KEPT);
    this.setAuthenticated(!node.needsSecret());
  }

  get authenticated(): boolean {
    return this.#authenticated;
  }

  /** The ACL user that it logged in as; undefined: the tenant itself, with all permissions. */
  get user(): KnownUser | undefined {
    return this.#user;
  }

  /** Whether it may send any command: see `standingChanged`. */
  get isFree(): boolean {
    return this.#isFree;
  }

  /** Whether reads are to be remembered for invalidation. */
  get isTracking(): boolean {
    return this.#isTracking;
  }

  /** Whether it gets invalidations, in any mode. */
  get getsInvalidations(): boolean {
    return this.#getsInvalidations;
  }

  setAuthenticated(authenticated: boolean): void {
    if (this.#authenticated !== authenticated) this.reader.request.setAuthenticated(authenticated);
    this.#authenticated = authenticated;
    this.standingChanged();
  }

  setUser(user: KnownUser | undefined): void {
    this.#user = user;
    this.standingChanged();
  }

  /** Whether it is a RESP2 subscriber, which may send few other commands. */
  get isBoundToSubscribe(): boolean {
    return this.version === 2 && this.subscriptions !== undefined;
  }

  /** Recomputes `isFree`. Call it after any of its inputs changes. */
  standingChanged(): void {
    const { authenticated, user, login } = this;
    const isLetIn = authenticated && login.notReadyError === undefined && login.hasPlace;
    this.#isFree = isLetIn && !this.isBoundToSubscribe && user?.access === undefined;
  }

  /** For `Tracking`. Undefined turns it off. */
  setTracking(
    mode: { readonly broadcast: boolean; readonly prefixes: readonly string[] } | undefined,
  ): void {
    this.#isTracking = mode?.broadcast === false;
    this.#getsInvalidations = mode !== undefined;
    this.labels.countPrefixes(mode?.prefixes ?? []);
  }
}
