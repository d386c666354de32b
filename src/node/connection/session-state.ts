/**
 * Who a client is, and what it has chosen with its commands. `session.ts` executes its requests.
 *
 * What another folder remembers about a connection is in an object whose class it defines. The rest
 * changes only through the methods here.
 */
import { RequestReader, type RequestLimits, type RespVersion } from '../../base/resp/index.ts';
import type { Connection } from '../../base/runtime/index.ts';
import type { Domain } from '../../engine/index.ts';
import type { KnownUser } from '../access/index.ts';
import { ORIGINS, type Origin } from '../access/origin.ts';
import type { NamespaceState } from '../tenants/tenants.ts';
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

/** What a session needs of `notifications/tracking-mode.ts`. */
interface TrackingOptions {
  readonly broadcast: boolean;
  readonly prefixes: readonly string[];
  caching: boolean | undefined;
}

export interface StateHost extends OutputHost {
  /** The time of this batch. */
  readonly nowMs: number;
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

  #namespace: NamespaceState | undefined;
  #origin: Origin = ORIGINS.client;
  #domain: Domain;
  #database = 0;
  #version: RespVersion = 2;
  #noEvict = false;
  #noTouch = false;
  #replyMode: ReplyMode = 'on';
  #transaction: OpenTransaction | undefined;
  #watched: Watched | undefined;
  #subscriptions: Subscriptions<Session> | undefined;
  #authenticated = true;
  #user: KnownUser | undefined;
  #isFree = true;
  #isTracking = false;
  protected trackingMode: TrackingOptions | undefined;
  #connectedAtMs: number;
  #lastActiveMs: number;

  constructor(node: StateHost, id: number, connection: Connection, isToReplica: boolean) {
    super(node, connection);
    this.id = id;
    this.isToReplica = isToReplica;
    this.isSecure = connection.secured !== undefined;
    this.#domain = node.defaultDomain;
    this.reader = new RequestReader(node.requestLimits, INPUT_BYTES_KEPT);
    this.#connectedAtMs = this.#lastActiveMs = node.nowMs;
    this.setAuthenticated(!node.needsSecret());
  }

  get connectedAtMs(): number {
    return this.#connectedAtMs;
  }

  get lastActiveMs(): number {
    return this.#lastActiveMs;
  }

  protected noteActive(nowMs: number): void {
    this.#lastActiveMs = nowMs;
  }

  /** Keeps its age and idle time when the wall clock is set. */
  followClock(jumpMs: number): void {
    this.#connectedAtMs += jumpMs;
    this.#lastActiveMs += jumpMs;
  }

  /** Undefined on a standalone node. */
  get namespace(): NamespaceState | undefined {
    return this.#namespace;
  }

  get origin(): Origin {
    return this.#origin;
  }

  get domain(): Domain {
    return this.#domain;
  }

  /** The number of `domain` among the databases of its namespace. */
  get database(): number {
    return this.#database;
  }

  get version(): RespVersion {
    return this.#version;
  }

  get noEvict(): boolean {
    return this.#noEvict;
  }

  get noTouch(): boolean {
    return this.#noTouch;
  }

  get replyMode(): ReplyMode {
    return this.#replyMode;
  }

  /** The transaction between `MULTI` and its end. */
  get transaction(): OpenTransaction | undefined {
    return this.#transaction;
  }

  /** The keys that it watches; undefined: none. */
  get watched(): Watched | undefined {
    return this.#watched;
  }

  /** Undefined: it has no subscriptions. */
  get subscriptions(): Subscriptions<Session> | undefined {
    return this.#subscriptions;
  }

  /** The memory of its transaction, watches, subscriptions and labels. */
  get stateBytes(): number {
    const { transaction, watched, subscriptions, labels } = this;
    const keptBytes = (transaction?.bytes ?? 0) + (watched?.bytes ?? 0);
    return keptBytes + (subscriptions?.bytes ?? 0) + labels.bytes;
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
    return this.trackingMode !== undefined;
  }

  /** For `Auth`, and for a suspended request, which keeps the namespace that it began in. */
  setNamespace(namespace: NamespaceState | undefined): void {
    this.#namespace = namespace;
  }

  /** For `Auth`. */
  setOrigin(origin: Origin): void {
    this.#origin = origin;
  }

  select(database: number, domain: Domain): void {
    this.#database = database;
    this.#domain = domain;
  }

  setVersion(version: RespVersion): void {
    this.#version = version;
    this.standingChanged();
  }

  setNoEvict(isOn: boolean): void {
    this.#noEvict = isOn;
  }

  setNoTouch(isOn: boolean): void {
    this.#noTouch = isOn;
  }

  /** `CLIENT REPLY`. */
  chooseReplies(mode: 'on' | 'off' | 'skip'): void {
    if (mode !== 'skip') this.#replyMode = mode;
    else if (this.#replyMode !== 'off') this.#replyMode = 'skip-next';
  }

  /** Advances `CLIENT REPLY SKIP` past a request. Returns whether its reply is suppressed. */
  protected passReply(): boolean {
    const mode = this.#replyMode;
    if (mode === 'skip-next') this.#replyMode = 'skip-this';
    else if (mode === 'skip-this') this.#replyMode = 'on';
    return mode === 'off' || mode === 'skip-this';
  }

  /** The part of `RESET` that concerns no other component. */
  resetChoices(defaultDomain: Domain): void {
    this.select(0, defaultDomain);
    this.setVersion(2);
    this.#noEvict = this.#noTouch = false;
    // `CLIENT REPLY SKIP` may apply to this command's own reply.
    if (this.#replyMode !== 'skip-this') this.chooseReplies('on');
  }

  beginTransaction(transaction: OpenTransaction): void {
    this.#transaction = transaction;
  }

  /** Discards the queued commands. */
  endTransaction(): void {
    this.#transaction = undefined;
  }

  /** For `Watches`. */
  setWatched(watched: Watched | undefined): void {
    this.#watched = watched;
  }

  /** For `PubSub`. */
  setSubscriptions(subscriptions: Subscriptions<Session> | undefined): void {
    this.#subscriptions = subscriptions;
    this.standingChanged();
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
  setTracking(mode: TrackingOptions | undefined): void {
    this.trackingMode = mode;
    this.#isTracking = mode?.broadcast === false;
    this.labels.countPrefixes(mode?.prefixes ?? []);
  }
}
