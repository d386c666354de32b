/** Applies what the meta leader sends to the parts of a cluster node, in the order that they need. */
import {
  FIRST_FEATURE_VERSION,
  type HeartbeatAnswer,
  type Push,
  type SavedShards,
} from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { Forwarders } from '../client-compat/index.ts';
import type { NodeReport, RegularReports } from '../observability/reports/index.ts';
import type { ClusterHost } from './cluster-host.ts';
import type { Cluster } from './cluster.ts';
import { closeUnproven } from './dismiss-proxies.ts';
import { MemoryForCopies } from './memory-for-copies.ts';
import type { MetaLinkHandler } from './meta-link-handler.ts';
import { ownShareOf } from './own-share.ts';
import type { ConfirmFences, ReportPositions } from './push-answers.ts';
import { PushedSettings } from './pushed-settings.ts';
import type { ShardGates } from './shard-gates.ts';
import type { ShardSizes } from './shard-sizes.ts';
import { finishLostWork } from './shards-lost.ts';
import type { WitnessRoles } from './witness-roles.ts';

/** What `Cluster` does not expose. */
interface Parts {
  readonly runtime: Runtime;
  readonly gates: ShardGates;
  readonly roles: WitnessRoles;
  readonly forwarders: Forwarders;
  readonly sizes: ShardSizes;
  readonly regularReports: RegularReports;
  readonly invalidateStaleClients: () => void;
}

export class LeaderUpdates implements MetaLinkHandler {
  readonly #cluster: Cluster;
  readonly #node: ClusterHost;
  readonly #parts: Parts;
  readonly #memoryForCopies: MemoryForCopies;
  readonly #pushedSettings = new PushedSettings();

  constructor(cluster: Cluster, node: ClusterHost, parts: Parts) {
    this.#cluster = cluster;
    this.#node = node;
    this.#parts = parts;
    this.#memoryForCopies = new MemoryForCopies(node.engine);
  }

  report(): NodeReport {
    return this.#cluster.report();
  }

  onLeaderLate(leaseMs: number): void {
    this.#node.housekeeping.wake();
    this.#parts.roles.renew(leaseMs);
  }

  onFence({ fences }: Push<'fence'>, confirm: ConfirmFences): void {
    this.#parts.roles.witness.fence(fences, confirm);
  }

  onRejoined(firstEpoch: number): void {
    this.#parts.roles.witness.fenceAll(firstEpoch);
  }

  onBusyNodes(busy: HeartbeatAnswer['busy']): void {
    this.#cluster.busyNodes.update(busy);
  }

  /** A script that began now could not send its busy notice. */
  onTlsWrite(): void {
    this.#node.turn.skip();
  }

  onReported(): void {
    this.#cluster.auth.usersLearnt();
  }

  onLeased(): void {
    this.#parts.gates.releaseHeld();
  }

  saved(): SavedShards | undefined {
    return this.#node.warmRestart?.offer();
  }

  onMap(push: Push<'map'>): void {
    const cluster = this.#cluster;
    const node = this.#node;
    const { gates, roles, forwarders, sizes, runtime, invalidateStaleClients } = this.#parts;
    node.housekeeping.wake();
    cluster.replication.finishFramesFor(push.map);
    finishLostWork(node.suspensions, cluster.routing.map, push.map, cluster.self);
    cluster.outage.note({ map: push });
    const { map, nodes, replicas, witnesses } = push;
    cluster.leaseMs = witnesses?.leaseMs;
    cluster.featureVersion = push.featureVersion ?? FIRST_FEATURE_VERSION;
    cluster.replication.writer.featureVersion = cluster.featureVersion;
    roles.mapChanged(push);
    const mapBefore = cluster.routing.map;
    // Check under the old map first, to cover reads since the last tick.
    invalidateStaleClients();
    cluster.routing.apply(map, nodes);
    const nowUs = runtime.clock.monotonicUs();
    cluster.departed.mapChanged(mapBefore, cluster.routing, nowUs);
    forwarders.mapChanged(mapBefore, map, nowUs);
    if (node.proxyHook === undefined) {
      node.pubSub.endShardChannels((slot, session) => cluster.routing.shows(slot, session));
    }
    sizes.divide(cluster.routing.shardBySlot, map.shards.length);
    node.proxyHook?.mapChanged();
    const { copyBytes } = sizes;
    const hasTaken = sizes.lead(map, cluster.self);
    cluster.tenants.mapChanged(nodes.length, hasTaken, nowUs, sizes.copyBytes > copyBytes);
    gates.freezes.mapChanged(map);
    cluster.states.mapChanged(map, cluster.routing.nodes);
    node.warmRestart?.mapChanged();
    invalidateStaleClients();
    gates.restore(map);
    cluster.durability.copiesWanted = (replicas ?? 0) + 1;
    cluster.copies.mapChanged(cluster.routing, cluster.durability.copiesWanted);
    this.#memoryForCopies.mapChanged(map, cluster.self);
    this.#divideMemory(map);
    gates.releaseHeld();
    cluster.stopping.mapChanged();
  }

  #divideMemory(map: Push<'map'>['map']): void {
    const { routing, self, durability, stopping } = this.#cluster;
    const { engine } = this.#node;
    const { copyBytes } = this.#parts.sizes;
    const bytesMax = Math.max(1, engine.liveBytesMax);
    const share = ownShareOf(map, routing.nodes, self, {
      own: (engine.arena.bytesLive - copyBytes) / bytesMax,
      copies: copyBytes / bytesMax,
      copiesWanted: durability.copiesWanted,
    });
    // The last primary of a stopping node may have long work, which needs the memory that it began with.
    if (!stopping.isHandingOver || share > engine.ownShare) engine.ownShare = share;
  }

  onTenants(push: Push<'tenants'>): void {
    const cluster = this.#cluster;
    const node = this.#node;
    node.housekeeping.wake();
    cluster.outage.note({ tenants: push });
    const gone = cluster.tenants.apply(push, this.#parts.runtime.clock.monotonicUs());
    node.suspensions.abort(gone);
    for (const { number } of gone.map(({ tenant }) => tenant.record))
      if (!cluster.tenants.tenantWithNumber(number)) node.scripts.forgetTenant(number);
    cluster.guardrails.tenantsChanged(cluster.clockUs());
    cluster.durability.tenantsChanged(cluster.tenants.all());
    node.settings.policy = cluster.tenants.default.tenant.record.policy;
    if (gone.length > 0) cluster.auth.endNamespaces(new Set(gone));
    if (push.oneShard !== undefined) cluster.replication.sources.namespacesChanged();
    const isFirst = !cluster.hasTenants;
    cluster.hasTenants = true;
    if (isFirst) cluster.auth.tenantsLearnt();
    cluster.auth.keepOut();
    if (isFirst) node.proxyHook?.mapChanged();
    if (isFirst) node.warnIfOpen('one: cachectl tenant rotate-secret default');
  }

  onStop(push: Push<'stop'>): void {
    if (!this.#cluster.stopping.order(push, this.#cluster.routing.map.epoch)) return;
    this.#cluster.durability.waive();
    this.#cluster.options.onStopOrdered?.(push.keepsRunning);
  }

  onAccess(push: Push<'access'>): void {
    this.#cluster.outage.note({ access: push });
    if (this.#cluster.users.take(push))
      closeUnproven(this.#cluster.auth.unproven(), this.#cluster.featureVersion);
    this.#cluster.auth.usersLearnt();
  }

  onGuardrails(push: Push<'guardrails'>): void {
    this.#cluster.outage.note({ guardrails: push });
    this.#cluster.guardrails.take(push, this.#cluster.clockUs());
  }

  onFunctions(push: Push<'functions'>): void {
    this.#cluster.outage.note({ functions: push });
    this.#node.functions.take(push);
  }

  onConfig({ version, values }: Push<'config'>): void {
    const cluster = this.#cluster;
    cluster.outage.note({ config: { version, values } });
    const { settings, problems } = cluster.options.settingsOf(values);
    for (const text of problems)
      this.#parts.runtime.log.write('warn', `config ${version}: ${text}`);
    cluster.link?.skipUnknown('config', problems);
    this.#pushedSettings.replace(this.#node.settings, settings);
    this.#node.settingsChanged();
  }

  onSecurePorts({ nodes }: Push<'secure-ports'>): void {
    this.#cluster.outage.note({ securePorts: { nodes } });
    this.#cluster.routing.endpoints.takePorts(nodes);
  }

  onQuotas(push: Push<'quotas'>): void {
    this.#cluster.tenants.applyQuotas(push, this.#parts.runtime.clock.monotonicUs());
  }

  onSeal(push: Push<'seal'>, answer: ReportPositions): void {
    const cluster = this.#cluster;
    this.#node.suspensions.finishOn(push.shards.filter((it) => cluster.replication.isPrimary(it)));
    if (push.upTo !== undefined) {
      this.#parts.forwarders.expect(push.shards, cluster.clockUs());
      for (const shard of push.shards) this.#node.suspensions.handovers.expect(shard);
    }
    cluster.states.seal(push, answer);
  }

  onFreeze(push: Push<'freeze'>, answer: ReportPositions): void {
    // Quotas need the exact size of a shard that changes hands. The leader repeats its request.
    if (!this.#parts.sizes.isCounted(push.shard)) return;
    this.#node.suspensions.handovers.expect(push.shard, () =>
      this.#parts.gates.freeze(push, answer),
    );
  }

  onThaw(push: Push<'thaw'>): void {
    this.#parts.gates.thaw(push);
  }

  onThrottle(push: Push<'throttle'>): void {
    this.#cluster.states.throttle(push);
  }

  onObjectives(push: Push<'objectives'>): void {
    this.#node.housekeeping.wake();
    this.#parts.regularReports.ask(push);
  }
}
