/**
 * A node's cluster role: it routes by the map that the leader pushes, serves as a primary while it
 * holds a lease, and enforces tenants and quotas. A standalone node has none of this.
 */
import {
  FIRST_FEATURE_VERSION,
  hasFeature,
  holders,
  nodeIdOfName,
  roleOf,
  type NodeFacts,
  type NodeId,
  type SecurePort,
  type ShardId,
} from '../../model/index.ts';
import type { Domain } from '../../engine/index.ts';
import {
  localLagUs,
  withContinuousClock,
  type ContinuousClock,
  type Runtime,
} from '../../base/runtime/index.ts';
import { TenantLimits } from '../admission/index.ts';
import { Auth, Secrets, Users } from '../auth/index.ts';
import type { ClientPorts, Started } from '../connection/client-ports.ts';
import { type Ranges, Replication } from '../replication/index.ts';
import type { Session } from '../connection/session.ts';
import type { SessionOutput } from '../connection/session-output.ts';
import { Guardrails } from '../tenants/guardrails/index.ts';
import { Forwarders, DepartedNodes, LastClients } from '../client-compat/index.ts';
import {
  DataPath,
  HeartbeatReport,
  HotKeyReports,
  RegularReports,
  type NodeReport,
} from '../observability/reports/index.ts';
import { Shedding, Tenants } from '../tenants/index.ts';
import { Outage } from '../outage/index.ts';
import { BusyNodes } from '../routing/busy-nodes.ts';
import { BusyNotice, WAITS_FOR_WORK } from './busy-notice.ts';
import { topologyFor } from '../routing/client-topology.ts';
import type { ClusterHost } from './cluster-host.ts';
import { factsAsTheyAre, type ClusterOptions } from './cluster-options.ts';
import { TrackingCoverage, isAmong } from './tracking-coverage.ts';
import { LeaderUpdates } from './leader-updates.ts';
import { listenAndJoin } from './listen.ts';
import { MetaLink } from './meta-link.ts';
import { Durability, mustStay } from '../replication/durability.ts';
import { awaitsFailover, GracefulShutdown, isHeldUp } from './graceful-shutdown.ts';
import { dismissProxies, whenProxiesClosed } from './dismiss-proxies.ts';
import { Publications } from './publications.ts';
import { replicationOptionsOf } from './replication-options.ts';
import { ReplicaEndpoint } from './replica-endpoint.ts';
import { ReplicatedShards } from './replicated-shards.ts';
import { Router } from './router.ts';
import { Routing } from '../routing/routing.ts';
import { ShardGates } from './shard-gates.ts';
import type { ShardSizes } from './shard-sizes.ts';
import { isResuming, Stopping } from './stopping.ts';
import type { Topology } from '../routing/topology.ts';
import { FullReplication } from './full-replication.ts';
import { WitnessRoles } from './witness-roles.ts';

export class Cluster {
  readonly options: ClusterOptions;
  readonly self: NodeId;
  readonly routing: Routing;
  readonly router: Router;
  readonly tenants: Tenants;
  readonly limits: TenantLimits;
  readonly replication: Replication;
  readonly states: ReplicatedShards;
  readonly durability: Durability;
  readonly departed = new DepartedNodes();
  readonly copies = new FullReplication();
  readonly users: Users;
  readonly auth: Auth;
  readonly publications: Publications;
  readonly guardrails: Guardrails;
  readonly busyNodes: BusyNodes;
  readonly dataPath: DataPath;
  readonly stopping: Stopping;
  readonly outage: Outage;
  readonly updates: LeaderUpdates;
  /** `clockUs()` at the start of the current batch. */
  nowUs = 0;
  readonly #node: ClusterHost;
  /** Its clock includes machine suspension, which the lease depends on. */
  readonly #runtime: Runtime & { readonly clock: ContinuousClock };
  readonly busyNotice: BusyNotice;
  readonly #coverage: TrackingCoverage;
  readonly #forwarders: Forwarders;
  bootId: string | undefined;
  readonly #gates: ShardGates;
  readonly #shedding: Shedding;
  readonly #regularReports: RegularReports;
  readonly #sizes: ShardSizes;
  readonly #report: HeartbeatReport;
  readonly #replicaEndpoint: ReplicaEndpoint;
  readonly #hotKeyReports = new HotKeyReports(this);
  /** Set when a shutdown needs the leader to move all copies off this node. */
  #isEmptying = false;
  /** Undefined until the node has started. */
  link: MetaLink | undefined;
  readonly #roles: WitnessRoles;
  #hasEnded = false;
  featureVersion = FIRST_FEATURE_VERSION;
  /** Whether the tenants have been received. */
  hasTenants = false;
  /** The cluster's lease length; undefined: the default. */
  leaseMs: number | undefined;

  constructor(node: ClusterHost, options: ClusterOptions, sizes: ShardSizes) {
    this.#sizes = sizes;
    this.options = options;
    this.#node = node;
    this.#runtime = withContinuousClock(node.runtime);
    this.self = nodeIdOfName(options.name);
    this.stopping = new Stopping(node, () => this.#beginShutdown());
    this.outage = new Outage(this, this.#runtime, () => node.proxyHook !== undefined);
    this.busyNodes = new BusyNodes(node.runtime.clock);
    this.busyNotice = new BusyNotice(node.runtime, (forMs) => this.link?.reports.reportBusy(forMs));
    this.dataPath = new DataPath(this, node);
    this.#roles = new WitnessRoles(this, node);
    const { membership } = this.#runtime.network;
    const prove = (bootId: string): string | undefined =>
      hasFeature(this.featureVersion, 'revocations') ? membership?.proofFor(bootId) : undefined;
    this.routing = new Routing(
      this.self,
      options.routingRules,
      options.speaksTls === true ? prove : undefined,
    );
    this.tenants = new Tenants(node.engine, node.defaultDomain);
    this.guardrails = new Guardrails(this.tenants, node.engine, node.runtime.random);
    this.replication = new Replication(replicationOptionsOf(this, node, this.#runtime, sizes));
    this.replication.onCleared = (held) => this.#gates.shardReady(held.id);
    this.replication.onProgress = () => this.link?.hasChanges();
    this.states = new ReplicatedShards(this.replication, () => this.clockUs(), sizes);
    this.durability = new Durability(this.replication, this.#runtime.timers, () => this.nowUs);
    this.users = new Users(node);
    this.auth = new Auth({
      ...{ node, tenants: this.tenants, entry: options.entry },
      secrets: new Secrets(this.#runtime),
      users: this.users,
      timers: this.#runtime.timers,
      membership,
      hasTenants: () => this.hasTenants,
      knowsGuard: () => this.link?.hasReported === true || this.outage.clusterId !== undefined,
      nowUs: () => this.nowUs,
      bootId: () => (this.#hasEnded ? undefined : this.bootId),
    });
    this.#gates = new ShardGates(this, node, this.#runtime.timers);
    this.limits = new TenantLimits(this, node.turn.cpu);
    this.#shedding = new Shedding();
    const { routing, states, tenants } = this;
    const { clock } = this.#runtime;
    const { freezes } = this.#gates;
    this.#report = new HeartbeatReport({ node, tenants, clock, routing, states, freezes, sizes });
    this.#replicaEndpoint = new ReplicaEndpoint(this.#runtime, (connection) =>
      node.clients.accept(connection, { isToReplica: true }),
    );
    this.#forwarders = new Forwarders(this.#runtime, this, node.scripts);
    this.publications = new Publications(this.#runtime, this);
    this.#regularReports = new RegularReports(this, node, this.clockUs());
    this.#coverage = new TrackingCoverage({
      self: this.self,
      isOpenAt: (atUs) => this.#isOpenAt(atUs),
      leaseUntilUs: () => this.link?.lease.untilUs ?? 0,
      lagMsOf: (shard) => states.lagMsOf(shard),
      staleMsMax: options.replicaLagMsMax,
    });
    this.router = new Router(this, {
      forwarders: this.#forwarders,
      waiters: this.#gates.waiters,
      staleMs: (shard, role) =>
        this.isLoading ? Infinity : this.#coverage.staleMs(shard, role, this.nowUs),
    });
    this.updates = new LeaderUpdates(this, node, {
      runtime: this.#runtime,
      gates: this.#gates,
      roles: this.#roles,
      forwarders: this.#forwarders,
      sizes,
      regularReports: this.#regularReports,
      invalidateStaleClients: () => this.#invalidateStaleClients(),
    });
  }

  /** Starts listening for replication and replica reads, then joins the cluster. */
  start(ports: ClientPorts, done: Started): void {
    const { options, replication, routing } = this;
    const readers = this.#replicaEndpoint;
    const parts = { options, replication, routing, readers, node: this.#node };
    listenAndJoin(parts, ports, (facts, secure) => this.#join(facts, secure), done);
  }

  #join(known: NodeFacts, secure: SecurePort | undefined): void {
    this.bootId = known.bootId;
    const { meta, token, leaseRules, onRefused } = this.options;
    const facts = factsAsTheyAre(known, this.#node, () => this.#isEmptying);
    const rules = leaseRules === undefined ? {} : { leaseRules };
    const options = { addresses: meta, token, facts, secure, onRefused, ...rules };
    this.link = new MetaLink(this.#runtime, options, this.updates);
    this.#roles.joined(this.#runtime, known);
    this.link.start();
  }

  extendLease(untilUs: number): void {
    const wasOpen = this.isOpenNow();
    this.link?.lease.extend(untilUs, this.clockUs());
    if (!wasOpen && this.isOpenNow()) this.#gates.releaseHeld();
  }

  /** Answers another node as its witness. */
  promise(witnessBootId: string, bootId: string, mapEpoch: number, leaseMs: number): boolean {
    return this.#roles.promise(witnessBootId, bootId, mapEpoch, leaseMs);
  }

  /** Whether a meta leader has answered within the length of a lease. */
  hasLeader(): boolean {
    return (this.link?.lease.grantedMs(this.clockUs()) ?? 0) > 0;
  }

  /** The number of shards frozen for a handover while there is no leader to finish it. */
  stuckShards(): number {
    if (this.hasLeader()) return 0;
    return this.routing.map.shards.filter(
      ({ id }) => this.#gates.freezes.frozenBy(id) !== undefined,
    ).length;
  }

  /** Hands its shards over first, and serves until then. */
  stop(done: () => void): void {
    if (this.link === undefined) this.#end(done);
    else this.stopping.stop(() => this.#node.suspensions.stop(() => this.#end(done)));
  }

  #beginShutdown(): GracefulShutdown | undefined {
    if (this.link === undefined) return undefined;
    // Suspended work may have emptied a shard only for the moment.
    const hasData = (shard: ShardId): boolean =>
      this.#sizes.items(shard) > 0 || this.#node.suspensions.mayChange(shard);
    return new GracefulShutdown({
      timers: this.#runtime.timers,
      log: this.#runtime.log,
      routing: this.routing,
      link: this.link,
      clients: new LastClients(this.#node, this.#forwarders, this.clockUs()),
      // Only a leader can hand shards over.
      isOpen: this.isOpenNow() && this.hasLeader(),
      isAnnounced: hasFeature(this.featureVersion, 'shutdownNotices'),
      savesData: this.#node.warmRestart?.isSaveWanted === true,
      mustStay: () =>
        !isResuming(this.routing) && mustStay(this, hasData, this.link?.lease.untilUs),
      isHeldUp: (phase) => isHeldUp(this.replication, this.#node.suspensions, phase),
      awaitsFailover: () => awaitsFailover(this.replication, this.routing.map),
      giveCopiesAway: () => {
        this.#isEmptying = true;
        this.link?.factsChanged();
      },
    });
  }

  #end(done: () => void): void {
    this.#gates.waiters.releaseAll();
    // Proxies that reconnect are refused from now on.
    this.#hasEnded = true;
    const dismissed = dismissProxies(this.#node.sessions.values(), this.featureVersion);
    // Their last replies needed the lease. No write may begin during the wait.
    this.link?.lease.giveUp();
    // The wait would delay a failover from this node, and one to it would miss its save.
    const saves = this.#node.warmRestart !== undefined;
    const mayFailOver = this.routing.map.shards.some((shard) => {
      const role = holders(shard).length > 1 ? roleOf(shard, this.self) : undefined;
      return role === 'primary' || (saves && role !== undefined);
    });
    if (mayFailOver) this.#leave(done);
    else whenProxiesClosed(this.#runtime.timers, dismissed, () => this.#leave(done));
  }

  #leave(done: () => void): void {
    this.#regularReports.flush(this.link?.reports, this.clockUs(), this.#runtime.clock.wallUs());
    this.#roles.witness.stop();
    this.outage.close();
    this.#roles.promises?.close();
    this.#node.proxyHook?.close();
    this.#forwarders.close();
    this.publications.close();
    const end = (): void => this.#replicaEndpoint.stop(() => this.replication.stop(done));
    if (this.link === undefined) end();
    else this.link.stop(end);
  }

  /** Adds to the details that are reported to the leader. */
  reportDetails(details: Parameters<MetaLink['reportDetails']>[0]): void {
    this.link?.reportDetails(details);
  }

  /** Undefined until the node has been registered. */
  get clusterId(): string | undefined {
    return this.link?.clusterId ?? this.outage.clusterId;
  }

  topologyFor(session: Session): Topology {
    return topologyFor(session, this.routing, this.isOpen && this.stuckShards() === 0);
  }

  /** Whether the node may act as a primary in the current batch. */
  get isOpen(): boolean {
    return this.#node.context.isOpen;
  }

  /** Checks the lease for the next batch, so that an expiry during a pause is noticed. */
  beginBatch(wallUs = this.#runtime.clock.wallUs()): void {
    this.nowUs = this.#runtime.clock.at(wallUs);
    this.#node.context.isOpen = this.#isOpenAt(this.nowUs);
    this.replication.writer.batches.turnRuns(this.nowUs);
  }

  /** The clock for leases and replica staleness. */
  clockUs(): number {
    return this.#runtime.clock.monotonicUs();
  }

  /** Whether the node may act as a primary at this moment. */
  isOpenNow(): boolean {
    return this.#isOpenAt(this.clockUs());
  }

  /** The remaining time of the lease. */
  leaseLeftMs(): number {
    return Math.max(0, ((this.link?.lease.untilUs ?? 0) - this.clockUs()) / 1000);
  }

  /** Whether saved data is being loaded, of which clients must not see a part. */
  get isLoading(): boolean {
    return this.#node.warmRestart?.isBlocking === true;
  }

  #isOpenAt(nowUs: number): boolean {
    const isReady = this.hasTenants && !this.isLoading;
    return isReady && this.link?.lease.isHeld(nowUs) === true;
  }

  /** Records that a command in a transaction or script has read or changed a key of this slot. */
  usedAtomically(session: Session, slot: number): void {
    const held = this.replication.ofSlot(slot);
    if (held?.role !== 'primary' || session.route.readonlyMode || session.isToReplica) return;
    session.noted.noteUse(held, this.nowUs);
  }

  /**
   * A transaction or script is still running at `nowUs` of the monotonic clock, and may take
   * `limitMs`.
   */
  atomicContinues(nowUs: number, limitMs: number): void {
    this.busyNotice.workContinues(nowUs, limitMs);
  }

  /** Checks the lease again before the session's replies are sent. If false, they are held. */
  maySendReplies(session: SessionOutput): boolean {
    if (this.options.leaseRules?.rechecksLease() === false) return true;
    // A request that sends pushes keeps its own view of the lease.
    const { isRunning } = this.#node.context;
    if (!isRunning) this.beginBatch();
    const isOpen = isRunning ? this.isOpenNow() : this.isOpen;
    return session.closed || !this.#gates.unconfirmed.holdsBack(session, isOpen);
  }

  leaseDueMs(nowUs = this.clockUs()): number {
    return this.link?.lease.dueMs(nowUs, localLagUs(this.#runtime.timers)) ?? 0;
  }

  /** The key count that a client sees: of primary shards, or of replicas on the replica port. */
  itemsShownTo({ isToReplica }: Pick<Session, 'isToReplica'>, domain: Domain): number {
    const { map } = this.routing;
    const { shownMap = map } = this.#node.context;
    if (!isToReplica && shownMap === map) return this.#sizes.itemsLed(domain);
    const shown = isToReplica
      ? map.shards.filter((it) => roleOf(it, this.self) === 'replica')
      : this.routing.shardsLedIn(shownMap);
    return shown.reduce((items, { id }) => items + this.#sizes.itemsOf(domain, id), 0);
  }

  /** Called when `writer` has changed a key. `ref` is 0 if the key was removed. */
  changed(
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    end: number,
    slot: number,
    ref: number,
    writer: Session | undefined,
    ranges?: Ranges,
  ): void {
    if (ref !== 0 && writer?.namespace?.rules?.deadlines !== undefined) {
      this.guardrails.keep(domain, bytes.subarray(start, end), ref, writer);
    }
    const held = this.replication.changed(domain, bytes, start, end, slot, ref, ranges);
    if (held !== undefined) writer?.noteWrite(held);
  }

  closed(session: Session): void {
    this.#gates.unconfirmed.forget(session);
    this.auth.leave(session);
  }

  /** To be called about ten times a second, or once a second while the node is idle. */
  tick(): void {
    this.tenants.tick(this.nowUs);
    this.outage.tick();
    this.#shedding.tick(this.#node.turn.waitingTenants(), this.#node.runtime.clock.monotonicUs());
    this.#invalidateStaleClients();
    this.#regularReports.report(this.link?.reports, this.clockUs(), this.#runtime.clock.wallUs());
  }

  /** How long an idle node may go without a `tick`. */
  tickDueMs(): number {
    return this.hasLeader() ? (this.#regularReports.dueAtUs - this.clockUs()) / 1000 : 0;
  }

  /** Reports the hot keys to the leader. To be called about once a second. */
  reportHotKeys(): void {
    this.#hotKeyReports.report(this.#node.hotKeys, this.link?.reports);
  }

  /** Flushes the client-side caches whose invalidations this node can no longer guarantee. */
  #invalidateStaleClients(): void {
    const stale = this.#coverage.tick(this.routing.map.shards, this.#runtime.clock.monotonicUs());
    if (stale === 'none' || this.options.routingRules?.warnsReaders() === false) return;
    this.#node.tracking.forgetAll((session) => isAmong(stale, session));
  }

  report(): NodeReport {
    const { suspensions, blocked } = this.#node;
    const waiting = suspensions.isUsed ? WAITS_FOR_WORK.flatMap((it) => blocked.of(it)) : [];
    this.busyNotice.heartbeatSent(waiting.filter(({ origin }) => origin.kind !== 'client'));
    const absent = this.#roles.promises?.absences.report();
    const extras = { ...this.#node.functions.report, ...this.dataPath.report() };
    const report = { ...this.#report.next(this.featureVersion), ...extras, ...absent };
    if (this.#node.warmRestart?.isLoading === true) return { ...report, isLoading: true };
    return !this.isOpenNow() && this.leaseDueMs() === 0 ? { ...report, hasNoLease: true } : report;
  }

  /** The load of a warm restart is over. The quota shares do not reflect it yet. */
  shardsLoaded(): void {
    this.tenants.mapChanged(this.routing.nodes.size, true, this.clockUs());
    this.#gates.releaseHeld();
  }
}
