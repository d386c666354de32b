/** Estimates each node's and proxy's demand for a tenant's quotas from its heartbeat. Pure. */
import {
  cpuUsPerSecondOf,
  isProxy,
  type Demand,
  type HeartbeatCall,
  type NodeId,
  type QuotaShare,
  type Tenant,
  type TenantUsage,
} from '../../../model/index.ts';
import type { ControllerRules } from '../../rules.ts';

/** Usage at this fraction of the share indicates demand for more. */
const NEARLY = 0.9;
const GROWTH = 1.5;
/** A rate may step up tenfold from one moment to the next; connection pools grow more slowly. */
const RATE_HEADROOM = 10;

/** The quotas that are divided by demand. Memory is divided by holdings instead. */
export type Kind = Exclude<keyof QuotaShare, 'tenant' | 'memoryBytes' | 'namespaces'>;

export interface KindRules {
  limitOf(tenant: Tenant): number | undefined;
  /** Demand, including refused requests. */
  demandOf(usage: TenantUsage, share: number): number;
  /** See `QuotaDivision`. */
  readonly headroom: number;
  /** True for connections: they stay open when the share shrinks, and clients open one per node. */
  readonly isHeld: boolean;
}

/** For quotas of which only the use is reported. */
const demandByUse = (used: number, share: number): number =>
  used >= NEARLY * share ? Math.ceil(used * GROWTH) + 1 : used;

export const KINDS: Readonly<Record<Kind, KindRules>> = {
  opsPerSecond: {
    limitOf: ({ maxQps }) => maxQps,
    demandOf: ({ demandPerSecond }) => demandPerSecond,
    headroom: RATE_HEADROOM,
    isHeld: false,
  },
  bandwidthBytes: {
    limitOf: ({ maxBandwidthBytes }) => maxBandwidthBytes,
    demandOf: ({ bandwidthPerSecond, demandPerSecond, opsPerSecond, background }, share) => {
      const byUse = demandByUse(bandwidthPerSecond, share);
      // Refused requests would have moved as many bytes as the others.
      const served = Math.max(1, opsPerSecond - (background?.opsPerSecond ?? 0));
      const asked = Math.ceil((bandwidthPerSecond * demandPerSecond) / served);
      return Math.max(byUse, asked);
    },
    headroom: RATE_HEADROOM,
    isHeld: false,
  },
  cpuUs: {
    limitOf: ({ maxCpu }) => cpuUsPerSecondOf(maxCpu),
    demandOf: ({ cpuDemandUs = 0 }, share) => demandByUse(cpuDemandUs, share),
    headroom: RATE_HEADROOM,
    isHeld: false,
  },
  connections: {
    limitOf: ({ maxConnections }) => maxConnections,
    demandOf: ({ connections, connectionsWanted }, share) =>
      connectionsWanted === undefined
        ? demandByUse(connections, share)
        : connections + connectionsWanted,
    headroom: 1,
    isHeld: true,
  },
};

export const KIND_NAMES = Object.keys(KINDS).filter((name): name is Kind => name in KINDS);

/** A tenant's usage, by node. */
export type Usages = ReadonlyMap<NodeId, TenantUsage>;

interface Member {
  readonly node: NodeId;
  readonly heartbeat: HeartbeatCall;
  /** Number of primary shards. */
  readonly shards: number;
}

/** @param shares the shares currently in force */
export function demandsOf(
  kind: Kind,
  members: readonly Member[],
  usages: Usages,
  shares: ReadonlyMap<NodeId, number>,
  weights: Pick<ControllerRules, 'proxyWeight'>,
): Array<Demand<NodeId>> {
  const rules = KINDS[kind];
  const proxies = new Set(members.flatMap((it) => (isProxy(it.heartbeat) ? [it.node] : [])));
  const primaries = members.filter(({ shards }) => shards > 0);
  const led = primaries.reduce((sum, { shards }) => sum + shards, 0);
  const proxyWeight = weights.proxyWeight(led, primaries.length);
  const demands = members.map(({ node, shards }): Demand<NodeId> => {
    const usage = usages.get(node);
    const demand = usage === undefined ? 0 : rules.demandOf(usage, shares.get(node) ?? Infinity);
    if (kind === 'connections') return { node, demand, held: usage?.connections ?? 0, weight: 1 };
    const weight = proxies.has(node) ? proxyWeight : shards;
    return { node, demand, held: 0, weight, background: usage?.background?.[kind] ?? 0 };
  });
  if (!rules.isHeld) return demands;
  // A cluster client connects to every node, but a proxy's client only to that proxy.
  const most = Math.max(0, ...demands.map(({ node, demand }) => (proxies.has(node) ? 0 : demand)));
  return demands.map((each) => (proxies.has(each.node) ? each : { ...each, demand: most }));
}
