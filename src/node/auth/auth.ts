/** Authenticates connections, and assigns each to a tenant, namespace and user. */
import { DEFAULT_NAMESPACE, DEFAULT_TENANT, isLoopback, isOwnBootId } from '../../model/index.ts';
import { invariant, type Membership, type Runtime } from '../../base/runtime/index.ts';
import type { KnownUser } from '../access/index.ts';
import type { Users } from './users.ts';
import { refuse } from '../exec/refuse.ts';
import type { Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import { ERRORS } from '../exec/errors.ts';
import { ORIGINS, type Origin } from '../access/origin.ts';
import type { Session } from '../connection/session.ts';
import { placeOfSpace } from '../tenants/database-numbers.ts';
import { ConnectionWaits } from './connection-waits.ts';
import { Disconnects, NO_SECRET } from './disconnects.ts';
import { EarlyLogins } from './early-logins.ts';
import type { Secrets } from './secrets.ts';
import type { NamespaceState, Tenants } from '../tenants/tenants.ts';
import type { NodeSettings } from '../settings.ts';

/** What authentication needs from the node. */
export interface AuthNode {
  readonly settings: Pick<NodeSettings, 'secret'>;
  /** The wall clock at the current batch. */
  readonly nowMs: number;
  readonly sessions: ReadonlyMap<number, Session>;
  readonly clients: { end(session: Session, text: string): void };
  readonly tracking: { disable(session: Session): void };
  readonly pubSub: { leave(session: Session): void };
  /** To be called after a connection's user, tenant or authentication has changed. */
  rightsChanged(session: Session): void;
  /** Whether this is the node's own secret. */
  isSecret(given: Uint8Array): boolean;
}

export interface AuthHost {
  readonly node: AuthNode;
  readonly tenants: Tenants;
  readonly secrets: Secrets;
  readonly users: Users;
  readonly timers: Runtime['timers'];
  readonly membership: Membership | undefined;
  /** Whether the node has received the tenants. */
  hasTenants(): boolean;
  /** Whether it has received the access rules, if there are any: see `MetaLink.hasReported`. */
  knowsGuard(): boolean;
  nowUs(): number;
  /** The node's internal credential. Undefined before the node serves. */
  bootId(): string | undefined;
  /** The entry namespace, for clients that name none. Default: that of the tenant `default`. */
  readonly entry: NamespaceName | undefined;
}

/** A namespace's full name: `tenant/namespace`. */
export interface NamespaceName {
  readonly tenant: string;
  readonly name: string;
}

const KEPT_OUT =
  "DENIED the tenant 'default' has no secret, so it accepts only local connections. Set one: " +
  'cachectl tenant rotate-secret default';

const QUOTA_CONNECTIONS = 'QUOTA connections';
const NO_MORE_NAMESPACES = 'ERR this node can hold no more namespaces';

const NOT_KNOWN = 'LOADING this node has not loaded its users yet, try again';

const CERTIFICATE = 'certificate';
/** A secret, or the certificate that the TLS handshake has verified. */
type Proof = Uint8Array | typeof CERTIFICATE;

/** The identity that a login requests. */
interface Who {
  readonly namespace: NamespaceState;
  /** Undefined: the tenant itself. */
  readonly known: KnownUser | undefined;
}

/** What a node or proxy says about itself in `CARRY`. */
interface Caller {
  readonly origin: Origin;
  /** The user whose requests follow, if this node must apply its ACL too. */
  readonly user: string | undefined;
  /** See `Membership.proofFor`. */
  readonly proof: string | undefined;
}

export class Auth {
  readonly #host: AuthHost;
  readonly #early: EarlyLogins;
  readonly #waits: ConnectionWaits;
  readonly #disconnects: Disconnects;

  constructor(host: AuthHost) {
    this.#host = host;
    this.#early = new EarlyLogins(host.timers);
    this.#waits = new ConnectionWaits(host.timers, () => host.nowUs());
    this.#disconnects = new Disconnects({
      timers: host.timers,
      nowMs: () => host.node.nowMs,
      sessions: () => host.node.sessions.values(),
      validFor: ({ namespace, user }) => namespace && this.#hashesOf({ namespace, known: user }),
      end: (session, text) => host.node.clients.end(session, text),
    });
  }

  /**
   * Admits a forwarding connection from another node or a proxy. Returns false if it is refused.
   *
   * @param space the key space's number between nodes
   */
  admitNode(session: Session, bootId: string, space: number, caller: Caller): boolean {
    const { origin, user, proof } = caller;
    const place = placeOfSpace(space);
    const namespace = this.#host.tenants.withNumber(place.namespace);
    if (!isOwnBootId(bootId, this.#host.bootId()) || namespace === undefined) return false;
    if (!this.#isMember(session, proof)) return false;
    const known =
      user === undefined ? undefined : this.#host.users.find(namespace.tenant.record.name, user);
    if (user !== undefined && known === undefined) return false;
    if (this.#host.tenants.databaseOf(namespace, place.database) === undefined) return false;
    this.leave(session);
    this.#place(session, namespace, place.database);
    session.login.notReadyError = undefined;
    session.login.memberProof = proof;
    session.setOrigin(origin);
    // Its clients are counted where they are connected.
    session.login.hasPlace = true;
    session.setAuthenticated(true);
    session.setUser(known);
    return true;
  }

  #isMember({ connection }: Session, proof: string | undefined): boolean {
    return (
      this.#host.membership?.admits(connection.secured, this.#host.bootId() ?? '', proof) ?? true
    );
  }

  /** The forwarding connections that may be those of a removed machine. */
  unproven(): Session[] {
    return [...this.#host.node.sessions.values()].filter(
      (session) => session.origin.isShared && !this.#isMember(session, session.login.memberProof),
    );
  }

  /** The entry namespace. While that does not exist, clients are refused: see `#whyNowhere`. */
  get #first(): NamespaceState {
    const { tenants, entry } = this.#host;
    const found = entry === undefined ? undefined : tenants.find(entry.tenant, entry.name);
    return found ?? tenants.default;
  }

  /** The error for clients if the entry namespace does not exist. */
  get #whyNowhere(): string | undefined {
    const { tenants, entry } = this.#host;
    // Until the tenants are known, the proxy holds requests.
    if (entry === undefined || !this.#host.hasTenants()) return undefined;
    const { tenant, name } = entry;
    if (tenants.find(tenant, name) !== undefined) return undefined;
    return `ERR the default namespace here, '${tenant}/${name}', does not exist: cachectl namespace create ${tenant} ${name}`;
  }

  /** Whether it is the entry namespace, or the default one that stands in until that exists. */
  #isFirst(namespace: NamespaceState | undefined): boolean {
    return namespace === this.#first || namespace === this.#host.tenants.default;
  }

  /**
   * A new connection. No quota refuses it before it logs in: it may belong to another tenant.
   *
   * @returns the error if it is rejected
   */
  opened(session: Session): string | undefined {
    if (!this.#place(session, this.#first)) return NO_MORE_NAMESPACES;
    this.#begin(session);
    return this.#logInByCertificate(session);
  }

  /**
   * As in Redis, a certificate that names no enabled user is ignored. After any other failure the
   * connection is closed, because the client does not know that it tried to log in.
   */
  #logInByCertificate(session: Session): string | undefined {
    const login = session.connection.secured?.login;
    if (login === undefined) return undefined;
    let state: 'early' | 'done' | 'late' = 'early';
    let refusal: string | undefined;
    this.authenticate(session, login, CERTIFICATE, (problem) => {
      refusal = problem === ERRORS.wrongPass ? undefined : problem;
      if (state === 'early') state = 'done';
      else if (session.closed) return;
      else if (refusal === undefined) session.resume('login');
      else this.#host.node.clients.end(session, refusal);
    });
    if (state !== 'early') return refusal;
    state = 'late';
    session.block({ reason: 'login' });
    return undefined;
  }

  /** `RESET`. */
  reset(session: Session): void {
    this.leave(session);
    session.setOrigin(ORIGINS.client);
    this.#place(session, this.#first);
    this.#become(session, undefined);
    this.#begin(session);
    const refusal = this.#logInByCertificate(session);
    if (refusal !== undefined) this.#host.node.clients.end(session, refusal);
  }

  /**
   * The connection quota, for a client that uses its tenant without having logged in. It is
   * disconnected if the tenant has no place for it.
   */
  hasPlace(call: Call, command: Command): boolean {
    const { session } = call;
    if (command.isOfConnection || this.#takePlace(session)) return true;
    session.closeAfterReply();
    session.namespace?.tenant.countRefusal('connections', this.#host.nowUs());
    return refuse(call, command, QUOTA_CONNECTIONS);
  }

  /** Counts the connection toward its tenant's quota, if that allows it. */
  #takePlace(session: Session): boolean {
    const tenant = session.namespace?.tenant;
    if (session.login.hasPlace || tenant === undefined) return true;
    if (tenant.connections >= tenant.connectionsMax) return false;
    this.#host.tenants.wake(tenant, this.#host.nowUs());
    tenant.connections++;
    session.login.hasPlace = true;
    session.standingChanged();
    return true;
  }

  /** Sets up a connection that has not logged in. */
  #begin(session: Session): void {
    const why = this.#isKeptOut(session) ? this.#deniedError : undefined;
    session.login.notReadyError = why === NOT_KNOWN ? why : this.#whyNowhere;
    session.login.deniedError = why === NOT_KNOWN ? undefined : why;
    // A client with a user's certificate must never use the keys of the entry tenant by mistake.
    const mustLogIn = this.needsSecret() || session.connection.secured?.login?.includes(':');
    session.setAuthenticated(mustLogIn !== true && session.login.deniedError === undefined);
    this.#disconnects.loggedIn(session, NO_SECRET);
    if (session.authenticated) this.#takePlace(session);
  }

  /** Whether it is a remote client of a guarded tenant without a secret. */
  #isKeptOut({ connection: { remote, local } }: Session): boolean {
    const mayBeGuarded = this.#host.users.isGuarded || !this.#host.knowsGuard();
    if (!mayBeGuarded || this.needsSecret()) return false;
    return !isLoopback(remote.host) && remote.host !== local.host;
  }

  get #deniedError(): string {
    return this.#host.users.isGuarded ? KEPT_OUT : NOT_KNOWN;
  }

  /** Rechecks the connections that have not logged in, after a change of access. */
  keepOut(): void {
    for (const session of this.#host.node.sessions.values()) {
      const isStranger = this.#isFirst(session.namespace) && !session.login.hasGivenSecret;
      if (!isStranger || session.origin.isShared) continue;
      const wasKeptOut =
        session.login.deniedError !== undefined || session.login.notReadyError !== undefined;
      const isElsewhere = session.namespace !== this.#first || this.#whyNowhere !== undefined;
      if (!wasKeptOut && !isElsewhere && !this.#isKeptOut(session)) continue;
      if (session.namespace !== this.#first) {
        this.leave(session);
        if (!this.#place(session, this.#first)) session.destroy();
      }
      this.#begin(session);
      if (session.login.deniedError !== undefined) this.#logOut(session);
    }
  }

  /** Whether the entry namespace requires authentication. */
  needsSecret(): boolean {
    return this.hasTenantSecret() || this.#host.node.settings.secret !== '';
  }

  /** Whether the entry tenant has a secret in the cluster, which overrides the node's own. */
  hasTenantSecret(): boolean {
    return this.#first.tenant.record.secretHash !== undefined;
  }

  /**
   * Logs a connection in to `tenant` or `tenant/namespace`. If a login to another tenant fails for
   * a reason other than a wrong secret, the connection is logged out. Otherwise its pipelined
   * requests would reach the keys of its previous tenant.
   *
   * @param done called once, immediately or later, with the error if there is one
   */
  authenticate(
    session: Session,
    user: string,
    secret: Proof,
    done: (problem: string | undefined) => void,
    waitedMs = 0,
  ): void {
    const { tenants, node } = this.#host;
    const tenant = this.#whoIs(user)?.namespace.tenant;
    this.#authenticate(session, user, secret, (problem) => {
      const mayBeRight = problem !== undefined && problem !== ERRORS.wrongPass;
      const isElsewhere = session.namespace?.tenant !== tenant;
      if (mayBeRight && isElsewhere) this.#logOut(session);
      if (problem === QUOTA_CONNECTIONS && tenant !== undefined) {
        const retry = (totalMs: number): void =>
          session.closed ? done(problem) : this.authenticate(session, user, secret, done, totalMs);
        // The leader divides only the quotas of tenants that some node reports.
        tenants.wake(tenant, this.#host.nowUs());
        this.#waits.wait(tenant, waitedMs, { retry, refuse: () => done(problem) });
        return;
      }
      if (problem === ERRORS.wrongPass) {
        const reason = secret === CERTIFICATE ? 'tls-cert' : 'auth';
        const refused = { reason, context: 'toplevel', object: 'auth', user } as const;
        (tenant ?? tenants.default.tenant).accessLog.add(session, refused, node.nowMs);
      }
      done(problem);
    });
  }

  #authenticate(
    session: Session,
    user: string,
    secret: Proof,
    done: (problem: string | undefined) => void,
  ): void {
    // Users are pushed after the tenants, and clients treat `WRONGPASS` as final.
    const mayBeUnheardOf = !this.#host.knowsGuard() && this.#whoIs(user) === undefined;
    if (!this.#host.hasTenants() || mayBeUnheardOf) {
      this.#early.wait((isKnown) => {
        if (isKnown && !session.closed) this.#authenticate(session, user, secret, done);
        else done('LOADING this node has not loaded its tenants yet, try again');
      });
      return;
    }
    const who = this.#whoIs(user);
    const isToBegin = user === DEFAULT_TENANT && this.#whyNowhere !== undefined;
    if (who === undefined || isToBegin) {
      done((isToBegin ? this.#whyNowhere : undefined) ?? ERRORS.wrongPass);
      return;
    }
    if (secret === CERTIFICATE) {
      const isRight = this.#isCertified(user, who) && !session.closed;
      done(isRight ? this.#logIn(session, who) : ERRORS.wrongPass);
      return;
    }
    const { namespace, known } = who;
    const hashes = this.#hashesOf(who);
    if (hashes === undefined) {
      const isOfDefault = namespace.tenant === this.#host.tenants.default.tenant;
      if (isOfDefault && known === undefined && this.#isKeptOut(session)) {
        done(this.#deniedError);
        return;
      }
      const isRight = !isOfDefault || known !== undefined || this.#host.node.isSecret(secret);
      done(isRight ? this.#logIn(session, who, NO_SECRET) : ERRORS.wrongPass);
      return;
    }
    this.#host.secrets.verifyAny(hashes, secret, (verdict, hash) => {
      const now = this.#whoIs(user);
      const isCurrent = now?.namespace === namespace && now.known?.record === known?.record;
      const areSame = isCurrent && this.#hashesOf(who)?.join() === hashes.join();
      if (verdict === 'busy') {
        done('ERR too many secrets are being checked, try again');
      } else {
        const isRight = verdict === 'right' && areSame && !session.closed;
        done(isRight ? this.#logIn(session, who, hash) : ERRORS.wrongPass);
      }
    });
  }

  /** Checks a secret without logging a connection in. If the login needs none, any is right. */
  verify(user: string, secret: Uint8Array, done: (isRight: boolean) => void): void {
    const { tenants, node, secrets } = this.#host;
    const who = this.#host.hasTenants() ? this.#whoIs(user) : undefined;
    const hashes = who === undefined ? [] : this.#hashesOf(who);
    const isOwn = who?.namespace.tenant === tenants.default.tenant && who.known === undefined;
    if (hashes === undefined) done(!isOwn || node.isSecret(secret));
    else secrets.verifyAny(hashes, secret, (verdict) => done(verdict === 'right'));
  }

  /**
   * Resolves `tenant` or `tenant/namespace`, optionally followed by `:user`. A user of the entry
   * tenant may give only its name, and `default` means that tenant.
   */
  #whoIs(text: string): Who | undefined {
    const { tenants, users } = this.#host;
    const first = this.#first;
    if (text === DEFAULT_TENANT) return { namespace: first, known: undefined };
    const [place, name, ...rest] = text.split(':');
    if (rest.length > 0) return undefined;
    const [tenant, namespaceName = DEFAULT_NAMESPACE] = place.split('/', 2);
    const namespace = tenants.find(tenant, namespaceName);
    if (name === undefined) {
      if (namespace !== undefined) return { namespace, known: undefined };
      const known = users.find(first.tenant.record.name, text);
      return known && { namespace: first, known };
    }
    const known = users.find(tenant, name);
    return namespace === undefined || known === undefined ? undefined : { namespace, known };
  }

  /** Whether a certificate with this common name may log in. A tenant itself needs its secret. */
  #isCertified(name: string, { namespace, known }: Who): boolean {
    const isOfDefault = namespace.tenant === this.#host.tenants.default.tenant;
    if (known === undefined) {
      // As on a standalone node, `default` stands for the secret of this process.
      const hasOwnSecret = this.needsSecret() && !this.hasTenantSecret();
      return name === DEFAULT_TENANT && isOfDefault && hasOwnSecret;
    }
    // A bare name must mean the same user on every proxy, whatever its entry namespace.
    return known.record.isOn && (name.includes(':') || isOfDefault);
  }

  /** The hashes of all valid secrets, or undefined if none is required. */
  #hashesOf({ namespace, known }: Who): readonly string[] | undefined {
    const nowMs = this.#host.node.nowMs;
    if (known !== undefined) {
      const { isOn, isOpen, secrets } = known.record;
      if (!isOn) return [];
      if (isOpen === true) return undefined;
      return secrets.filter(({ endsAtMs = Infinity }) => endsAtMs > nowMs).map(({ hash }) => hash);
    }
    const { name, secretHash } = namespace.tenant.record;
    if (secretHash === undefined) return undefined;
    const former = this.#host.users.formerSecretOf(name, nowMs);
    return former === undefined ? [secretHash] : [secretHash, former.hash];
  }

  /** @returns the error if the namespace's `max-new-connections` is exceeded */
  #arrive(session: Session, { rules }: NamespaceState): string | undefined {
    return rules?.arrivals?.refusal(session, this.#host.nowUs(), this.#host.node.nowMs);
  }

  #enter(session: Session, namespace: NamespaceState): string | undefined {
    const { tenant } = namespace;
    const isCounted = session.namespace?.tenant === tenant && session.login.hasPlace;
    if (!isCounted && tenant.connections >= tenant.connectionsMax) return QUOTA_CONNECTIONS;
    if (this.#host.tenants.databaseOf(namespace, session.database) === undefined) {
      return NO_MORE_NAMESPACES;
    }
    this.leave(session);
    session.setOrigin(ORIGINS.client);
    this.#place(session, namespace);
    // One that was counted keeps its place, even if the quota has been lowered since.
    tenant.connections++;
    session.login.hasPlace = true;
    return undefined;
  }

  /** @param hash that of the secret, if a rotation may close the connection */
  #logIn(session: Session, { namespace, known }: Who, hash?: string): string | undefined {
    const isNew = session.namespace !== namespace || !session.authenticated;
    const refusal =
      (isNew ? this.#arrive(session, namespace) : undefined) ?? this.#enter(session, namespace);
    if (refusal !== undefined) return refusal;
    session.login.hasArrived = true;
    this.#become(session, known);
    session.login.deniedError = session.login.notReadyError = undefined;
    session.setAuthenticated(true);
    session.login.hasGivenSecret = true;
    this.#disconnects.loggedIn(session, hash);
    this.#host.node.rightsChanged(session);
    return undefined;
  }

  #logOut(session: Session): void {
    session.setAuthenticated(false);
    this.#host.node.tracking.disable(session);
    this.#host.node.rightsChanged(session);
  }

  /** Changes the user, and ends the previous user's tracking, subscriptions and transaction. */
  #become(session: Session, known: KnownUser | undefined): void {
    if (session.user === known) return;
    this.#host.node.tracking.disable(session);
    this.#host.node.pubSub.leave(session);
    session.endTransaction();
    session.setUser(known);
  }

  /**
   * Puts a connection into a namespace, without counting it; false if its database cannot be
   * created.
   */
  #place(session: Session, namespace: NamespaceState, database = session.database): boolean {
    const domain = this.#host.tenants.databaseOf(namespace, database);
    if (domain === undefined) return false;
    if (session.domain !== domain) this.#host.node.tracking.disable(session);
    if (session.subscriptions?.audience.tenant !== namespace.tenant.record.number) {
      this.#host.node.pubSub.leave(session);
    }
    session.setNamespace(namespace);
    session.select(database, domain);
    this.#host.tenants.wake(namespace.tenant, this.#host.nowUs());
    session.login.hasPlace = false;
    return true;
  }

  leave(session: Session): void {
    this.releasePlace(session);
    session.setNamespace(undefined);
  }

  /** Stops counting the connection against its tenant's quota. */
  releasePlace(session: Session): void {
    if (session.namespace === undefined) return;
    this.#host.tenants.wake(session.namespace.tenant, this.#host.nowUs());
    if (session.login.hasPlace && !session.origin.isShared) session.namespace.tenant.connections--;
    invariant(session.namespace.tenant.connections >= 0, 'the connection count is negative');
    session.login.hasPlace = session.origin.isShared;
  }

  /** Called when the tenants are first received. */
  tenantsLearnt(): void {
    if (this.needsSecret()) this.#askForSecrets();
    this.#early.release();
  }

  /** Called when the users are received. */
  usersLearnt(): void {
    this.#disconnects.take(this.#host.users.disconnects);
    this.keepOut();
    this.#early.release();
  }

  /** Logs out connections that were opened before a secret was known to be required. */
  #askForSecrets(): void {
    for (const session of this.#host.node.sessions.values()) {
      if (
        this.#isFirst(session.namespace) &&
        !session.login.hasGivenSecret &&
        !session.origin.isShared
      ) {
        this.#logOut(session);
      }
    }
  }

  /** Closes the connections of deleted namespaces. */
  endNamespaces(gone: ReadonlySet<NamespaceState>): void {
    for (const session of [...this.#host.node.sessions.values()]) {
      if (session.namespace === undefined || !gone.has(session.namespace)) continue;
      const message = 'ERR the tenant or namespace of this connection was deleted';
      this.#host.node.clients.end(session, message);
    }
  }
}
