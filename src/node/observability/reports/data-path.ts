/**
 * Collects the links that this node or proxy cannot use and the requests that it refuses, for its
 * heartbeats. Refusals are counted where they are decided, since a script can return any error
 * text.
 */
import {
  FAULTS_REPORTED_MAX,
  hasFeature,
  STALE_AFTER_MS,
  type LinkKind,
  type MapNode,
  type NodeId,
  type RefusalReason,
  type ReportedLink,
} from '../../../model/index.ts';
import type { Clock } from '../../../base/runtime/index.ts';
import { hasMemoryLimit } from '../../tenants/service-counter.ts';
import type { TenantState } from '../../tenants/tenant-state.ts';
import type { NodeReport } from './node-report.ts';
import { RefusalSeries } from './refusal-series.ts';
import { UnansweredLinks } from './unanswered-links.ts';
import type { ProxyHook } from '../../proxy-hook.ts';

interface ReportingCluster {
  readonly featureVersion: number;
  readonly routing: { readonly nodes: ReadonlyMap<NodeId, MapNode> };
  readonly busyNodes: { sinceBusyUs(node: NodeId): number };
  readonly tenants: { all(): Iterable<TenantState> };
}

interface ReportingNode {
  readonly runtime: { readonly clock: Clock };
  readonly engine: { readonly usedBytes: number; readonly memoryBytes: number };
  readonly proxyHook: Pick<ProxyHook, 'silentNodes'> | undefined;
}

/** Above this share of its memory, a node refuses writes whatever the tenant's quota is. */
const FULL_SHARE = 0.9;

export class DataPath {
  readonly #links = { forwarding: new UnansweredLinks(), pubsub: new UnansweredLinks() };
  readonly #refusals = new RefusalSeries();
  readonly #cluster: ReportingCluster;
  readonly #node: ReportingNode;

  constructor(cluster: ReportingCluster, node: ReportingNode) {
    this.#cluster = cluster;
    this.#node = node;
  }

  refused(reason: RefusalReason, tenant: TenantState | undefined, waitedUs = 0): void {
    tenant?.recentLoad.refused(reason === 'memory-quota' ? 'memory' : 'cluster');
    this.#refusals.add(reason, tenant?.record.name, this.#nowUs(), waitedUs);
  }

  refusedForMemory(tenant: TenantState | undefined): void {
    const { usedBytes, memoryBytes } = this.#node.engine;
    const isFull = usedBytes >= FULL_SHARE * memoryBytes;
    const isOwnLimit = !isFull && tenant !== undefined && hasMemoryLimit(tenant);
    this.refused(isOwnLimit ? 'memory-quota' : 'OOM', tenant);
  }

  /** A request was sent to the node. */
  awaits(kind: 'forwarding' | 'pubsub', node: NodeId, tenant: TenantState | undefined): void {
    this.#links[kind].awaits(node, tenant?.record.name, this.#nowUs());
  }

  answered(kind: 'forwarding' | 'pubsub', node: NodeId): void {
    this.#links[kind].clear(node);
  }

  /** Empty if there is no fault. */
  report(): Pick<NodeReport, 'dataPath'> {
    const nowUs = this.#nowUs();
    const links = [
      ...this.#ofProxy(),
      ...this.#unanswered('forwarding', this.#links.forwarding, nowUs),
      ...this.#unanswered('pubsub', this.#links.pubsub, nowUs),
    ].slice(0, FAULTS_REPORTED_MAX);
    const refusals = this.#refusals.lasting(nowUs).slice(0, FAULTS_REPORTED_MAX);
    const isKnown = hasFeature(this.#cluster.featureVersion, 'dataPathReports');
    return isKnown && links.length + refusals.length > 0 ? { dataPath: { links, refusals } } : {};
  }

  /** A link of a proxy affects every tenant that is connected to the proxy. */
  #ofProxy(): ReportedLink[] {
    const silent = this.#node.proxyHook?.silentNodes ?? [];
    if (silent.length === 0) return [];
    const tenants = [...this.#cluster.tenants.all()]
      .filter(({ connections }) => connections > 0)
      .slice(0, FAULTS_REPORTED_MAX)
      .map(({ record }) => record.name);
    return silent.map(({ node, forMs }) => ({ kind: 'proxy', to: node, forMs, tenants }));
  }

  *#unanswered(kind: LinkKind, links: UnansweredLinks, nowUs: number): Iterable<ReportedLink> {
    const { routing, busyNodes } = this.#cluster;
    for (const [to, { sinceUs, tenants }] of links.current(nowUs)) {
      const node = routing.nodes.get(to);
      const forMs = Math.floor(Math.min(nowUs - sinceUs, busyNodes.sinceBusyUs(to)) / 1000);
      if (node === undefined || node.state === 'down') links.clear(to);
      else if (forMs > STALE_AFTER_MS) yield { kind, to, forMs, tenants: [...tenants] };
    }
  }

  #nowUs(): number {
    return this.#node.runtime.clock.monotonicUs();
  }
}
