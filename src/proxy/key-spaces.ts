/** The key spaces of this proxy's clients. One that stays unused has its connections closed. */
import { BACKGROUND_LIBRARY, hasFeature, isProxy, type MapNode } from '../model/index.ts';
import type { Domain } from '../engine/index.ts';
import type { Command, NodeParts, Routing, Session } from '../node/index.ts';
import type { RespVersion } from '../base/resp/index.ts';
import { HoldCounts, holdMsOf, longHoldMsOf } from './held-shard.ts';
import { contentOf, elementsOf } from './joined-reply.ts';
import { KeySpace } from './key-space.ts';
import type { Destination, UpstreamLink } from './link.ts';
import { NodeLinks } from './node-links.ts';
import { ReplicaChoice } from './replica-choice.ts';
import type { InFlight } from './sent-requests.ts';

const UNUSED_US = 60_000_000;
const VERSIONS = 2;
/** A request of this size costs no more memory than its connection. */
const REQUEST_BYTES_FREE = 16 * 1024;
/** The key spaces of a database for clients without `CLIENT NO-TOUCH`. */
const TOUCHING_SPACES = 2 * VERSIONS;
/** The key spaces of a database that read from primaries. */
const PRIMARY_SPACES = 2 * TOUCHING_SPACES;
/** The key spaces of a database for clients other than transfers. */
const FOREGROUND_SPACES = 2 * PRIMARY_SPACES;
const UNSERVED = 'CLUSTERDOWN';
const READONLY = ['READONLY'];
const NO_TOUCH = ['CLIENT', 'NO-TOUCH', 'ON'];
/** CPU time is limited at the nodes, so they must know which requests yield. */
const BACKGROUND = ['CLIENT', 'SETINFO', 'LIB-NAME', BACKGROUND_LIBRARY];
const ARRAY_MARK = 0x2a;
export const TRACKING = ['CLIENT', 'TRACKING', 'ON'];

export interface KeySpacesHost {
  readonly node: NodeParts;
  readonly inFlight: InFlight;
  /** The link has output, and must be flushed at the end of this turn of the event loop. */
  onWritten(link: UpstreamLink): void;
  /** Requests are held: `tick` is to be called more often. */
  onHeld(): void;
  /** Such a client's transaction may depend on what it reads, so that must not be stale. */
  isWatching(session: Session): boolean;
}

/** The commands that enable pushes on a key space's connections, and their handlers. */
export interface PushSetup {
  readonly orders: ReadonlyArray<readonly string[]>;
  onPush(bootId: string, push: Uint8Array): void;
  /** A connection was lost, so pushes may have been missed. */
  onDeaf(): void;
}

/** A database of a namespace, and the user who accesses it (undefined: the tenant itself). */
export interface KeySpaceView {
  readonly domain: Domain;
  readonly user: string | undefined;
}

interface Database extends KeySpaceView {
  /** By protocol version, then again for tracking clients, then all again for `NO-TOUCH`, for replicas, and for transfers. */
  readonly spaces: Array<KeySpace | undefined>;
  /** By protocol version, then again for commands that pass a lock. */
  readonly nodeLinks: Array<NodeLinks | undefined>;
}

export class KeySpaces {
  readonly #host: KeySpacesHost;
  readonly counts = new HoldCounts(() => holdMsOf(this.#host.node));
  /** Keyed by the domain object, because domain numbers can be reused. */
  readonly #databases = new Map<Domain, Database[]>();
  #last: Database | undefined;
  #nextId = 1;

  constructor(host: KeySpacesHost) {
    this.#host = host;
  }

  /** The client's current key space. Tracking clients have their own, so nodes track only those. */
  of(session: Session, readsReplicas = false): KeySpace {
    const { version, isTracking, noTouch } = session;
    const { isBackground } = session.labels;
    const database = this.#databaseOf(session);
    const place =
      (isTracking ? version : version - 2) +
      (noTouch ? TOUCHING_SPACES : 0) +
      (readsReplicas ? PRIMARY_SPACES : 0) +
      (isBackground ? FOREGROUND_SPACES : 0);
    return (database.spaces[place] ??= this.#open(
      database,
      version,
      isTracking ? this.#trackingIn(database.domain) : undefined,
      { noTouch, readsReplicas, isBackground },
    ));
  }

  /** The same for a command on a shared connection, which a replica may serve. */
  for(session: Session, command: Command): KeySpace {
    const isToReplicas = takesStale(session) && !command.isWrite && !this.#host.isWatching(session);
    return this.of(session, isToReplicas);
  }

  /**
   * Reserves the place of a reply. If the request has to wait, its client is not read until it is
   * answered. So a pipeline does not run ahead, and each client adds only one request to the queues.
   *
   * @returns undefined if the client is disconnected instead, because its tenant has too many waiting
   */
  expectReply(session: Session, mustWait: boolean, bytes: number): number | undefined {
    const { node } = this.#host;
    const isRefused = mustWait && bytes > REQUEST_BYTES_FREE && this.#isSpentFor(session);
    if (!isRefused) return session.expectReply(mustWait, bytes);
    const number = session.expectReply(true);
    this.counts.failed++;
    node.runtime.log.write('warn', 'client disconnected: queued requests exceed max-input', {
      client: session.id,
    });
    node.runtime.timers.defer(() => session.loseReply(number));
    return undefined;
  }

  /**
   * Beyond twice `max-input`, a third part is a reserve for the tenants that hold less than what is
   * left of it. So those that hold the most cannot use it up.
   */
  #isSpentFor({ namespace }: Session): boolean {
    const { bytes, bytesMax } = this.#host.inFlight;
    const leftBytes = 3 * bytesMax - bytes - this.counts.bytes;
    if (leftBytes > bytesMax) return false;
    const { tenants } = this.#cluster();
    let ownBytes = 0;
    for (const { domain, spaces } of [...this.#databases.values()].flat()) {
      const isOwn =
        tenants.hasDomain(domain.id) && tenants.namespaceOf(domain)?.tenant === namespace?.tenant;
      if (isOwn) for (const space of spaces) ownBytes += space?.bytes ?? 0;
    }
    return ownBytes >= leftBytes;
  }

  /** A request is late or lost. Alerts and objectives count that as the error which no client gets. */
  countFailure(namespace: Session['namespace'], waitedUs?: number): void {
    this.counts.failed++;
    this.#host.node.countError(UNSERVED);
    if (namespace === undefined) return;
    namespace.tenant.service?.failed(UNSERVED);
    this.#cluster().dataPath.refused('unreachable', namespace.tenant, waitedUs);
  }

  /** The shared connections for fan-out commands. Kills and `INFO` have others, which no lock stalls. */
  nodeLinksOf(session: Session, passesLock = false): NodeLinks {
    const { nodeLinks } = this.#databaseOf(session);
    const place = session.version - 2 + (passesLock ? VERSIONS : 0);
    return (nodeLinks[place] ??= this.newNodeLinks(session));
  }

  /** Fan-out connections for one client alone. */
  newNodeLinks(session: Session): NodeLinks {
    const { version } = session;
    const database = this.#databaseOf(session);
    return new NodeLinks(
      {
        runtime: this.#host.node.runtime,
        inFlight: this.#host.inFlight,
        onWritten: (link) => this.#host.onWritten(link),
      },
      (node) => this.destinationIn(node, database, version),
    );
  }

  /** For connections in the client's database. */
  destinationOf(node: MapNode, session: Session): Destination {
    return this.destinationIn(node, this.#databaseOf(session), session.version);
  }

  destinationIn(node: MapNode, { domain, user }: KeySpaceView, version: RespVersion): Destination {
    const { tenants, routing, busyNodes } = this.#cluster();
    // The node applies the user's ACL too: to commands in scripts, and to the keys that it lists.
    const options = user === undefined ? ['PROXY'] : ['PROXY', 'USER', user];
    const space = tenants.numberOf(domain);
    const current = () => ({
      way: routing.endpoints.wayTo(node),
      carry: routing.endpoints.greetingTo(node, space, version, options),
    });
    const { way, carry } = current();
    const sinceBusyUs = (mayWait: boolean): number =>
      !mayWait && hasFeature(this.#cluster().featureVersion, 'lockWaits')
        ? busyNodes.sinceBlockedUs(node.id)
        : busyNodes.sinceBusyUs(node.id);
    return { way, greeting: [carry], current, sinceBusyUs };
  }

  get routing(): Routing {
    return this.#cluster().routing;
  }

  /** The nodes that lead shards. */
  get primaries(): MapNode[] {
    const { map, nodes } = this.#cluster().routing;
    const ids = new Set(map.shards.map(({ primary }) => primary));
    return [...ids].flatMap((id) => (id === null ? [] : (nodes.get(id) ?? [])));
  }

  /** All nodes that hold shards, or may be about to. */
  get living(): MapNode[] {
    return [...this.routing.nodes.values()].filter((it) => it.state !== 'down' && !isProxy(it));
  }

  /** The request count of each database so far. */
  *requests(): Iterable<readonly [Domain, number]> {
    for (const [domain, databases] of this.#databases) {
      const spaces = databases.flatMap((database) => database.spaces);
      yield [domain, spaces.reduce((sum, space) => sum + (space?.requests ?? 0), 0)];
    }
  }

  /** Opens a key space for the proxy's own use. */
  openOwn(domain: Domain, pushSetup: PushSetup): KeySpace {
    return this.#open({ domain, user: undefined }, 3, pushSetup);
  }

  get isBusy(): boolean {
    return this.#spaces().some((space) => space.isBusy);
  }

  get isHolding(): boolean {
    return this.#spaces().some((space) => space.isHolding);
  }

  /** To be called several times a second, and more often while requests are held. */
  tick(nowUs: number): void {
    for (const space of this.#spaces()) space.tick(nowUs);
  }

  /** Closes unused key spaces. To be called periodically. */
  tidy(nowUs: number): void {
    const { tracking } = this.#host.node;
    for (const [domain, databases] of this.#databases) {
      const used = databases.filter((database) => isUsed(database, nowUs, tracking.isUsed));
      for (const database of databases) {
        if (used.includes(database)) continue;
        for (const space of database.spaces) space?.close();
        if (this.#last === database) this.#last = undefined;
      }
      if (used.length === 0) this.#databases.delete(domain);
      else this.#databases.set(domain, used);
    }
  }

  mapChanged(): void {
    for (const space of this.#spaces()) space.mapChanged();
    const { nodes } = this.#cluster().routing;
    for (const { nodeLinks } of [...this.#databases.values()].flat()) {
      for (const links of nodeLinks) links?.mapChanged(nodes);
    }
  }

  close(): void {
    for (const space of this.#spaces()) space.close();
    for (const { nodeLinks } of [...this.#databases.values()].flat()) {
      for (const links of nodeLinks) links?.close();
    }
  }

  #cluster() {
    const { cluster } = this.#host.node;
    if (cluster === undefined) throw new Error('a proxy is a node of a cluster');
    return cluster;
  }

  #spaces(): KeySpace[] {
    return [...this.#databases.values()]
      .flat()
      .flatMap(({ spaces }) => spaces.filter((it) => it !== undefined));
  }

  #databaseOf({ domain, user: known }: Session): Database {
    // Even for an unrestricted user: a node must apply new rules to a blocked command.
    const user = known?.record.name;
    const last = this.#last;
    if (last?.domain === domain && last.user === user) return last;
    const databases = this.#databases.get(domain) ?? [];
    let database = databases.find((one) => one.user === user);
    if (database === undefined) {
      database = { domain, user, spaces: [], nodeLinks: [] };
      this.#databases.set(domain, [...databases, database]);
    }
    this.#last = database;
    return database;
  }

  /** Relays invalidations to tracking clients. */
  #trackingIn(domain: Domain): PushSetup {
    const { tracking, databases } = this.#host.node;
    const namespace = databases.namespaceOf(domain);
    // A client keeps what it has read from this database after it has selected another.
    const forget = (): void =>
      tracking.forgetAll((it) => it.namespace === namespace && it.isTracking);
    return {
      orders: [TRACKING],
      onDeaf: forget,
      onPush: (_, push) => {
        const keys = listIn(push);
        if (keys === undefined) forget();
        else for (const key of keys) tracking.invalidateReaders(domain, key, 0, key.length);
      },
    };
  }

  #open(
    view: KeySpaceView,
    version: RespVersion,
    pushSetup: PushSetup | undefined,
    { noTouch = false, readsReplicas = false, isBackground = false } = {},
  ): KeySpace {
    const { node } = this.#host;
    const { tenants } = this.#cluster();
    const namespace = (): Session['namespace'] =>
      tenants.hasDomain(view.domain.id) ? tenants.namespaceOf(view.domain) : undefined;
    const host = {
      ...(pushSetup === undefined ? {} : { onDeaf: () => pushSetup.onDeaf() }),
      runtime: node.runtime,
      routing: this.#cluster().routing,
      busyNodes: this.#cluster().busyNodes,
      counts: this.counts,
      replicas: readsReplicas ? new ReplicaChoice(node) : undefined,
      inFlight: this.#host.inFlight,
      destinationOf: (it: MapNode): Destination => {
        const plain = this.destinationIn(it, view, version);
        const modes = [...(noTouch ? [NO_TOUCH] : []), ...(readsReplicas ? [READONLY] : [])];
        if (isBackground) modes.push(BACKGROUND);
        const destination = { ...plain, greeting: [...plain.greeting, ...modes] };
        if (pushSetup === undefined) return destination;
        const greeting = [...destination.greeting, ...pushSetup.orders];
        return { ...destination, greeting, onPush: (push) => pushSetup.onPush(it.bootId, push) };
      },
      onWritten: (link: UpstreamLink) => this.#host.onWritten(link),
      onHeld: () => this.#host.onHeld(),
      namesSlots: () => hasFeature(this.#cluster().featureVersion, 'shardSplits'),
      longHoldMs: () => longHoldMsOf(namespace()),
      onFailed: (waitedUs?: number) => this.countFailure(namespace(), waitedUs),
    };
    return new KeySpace(host, this.#nextId++);
  }
}

/**
 * Whether the client reads from replicas. With broadcast tracking it does not: it could cache a stale
 * value after the primary's invalidation.
 */
export function takesStale(session: Session): boolean {
  const isAsked = session.route.readonlyMode || session.isToReplica;
  return isAsked && (session.isTracking || !session.getsInvalidations);
}

function isUsed({ spaces, nodeLinks }: Database, nowUs: number, isTracked: boolean): boolean {
  for (const links of nodeLinks) links?.tidy();
  return (
    (isTracked && spaces.length > VERSIONS) ||
    spaces.some(
      (space) =>
        space !== undefined &&
        (space.isBusy || space.isHolding || space.usedUs > nowUs - UNUSED_US),
    ) ||
    nodeLinks.some((links) => links?.isIdle === false)
  );
}

/** The strings in a push's array, or undefined if it has no array. */
export function listIn(push: Uint8Array): Uint8Array[] | undefined {
  const [, keys] = elementsOf(push);
  return keys?.[0] === ARRAY_MARK ? elementsOf(keys).map(contentOf) : undefined;
}
