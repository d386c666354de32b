/** What each node and proxy asks of a tenant's quotas, judging by its heartbeat. Pure. */
import {
  isProxy,
  type Demand,
  type HeartbeatCall,
  type NodeId,
  type QuotaShare,
  type Tenant,
  type TenantUsage,
} from '../../../cluster/index.ts';
import type { ControllerRules } from '../../rules.ts';

/** Use this close to the share says that more is wanted. */
const NEARLY = 0.9;
const GROWTH = 1.5;
/** A rate may step up tenfold from one moment to the next; connection pools grow more slowly. */
const RATE_HEADROOM = 10;

/** What is asked for again and again; memory is held. */
export type Kind = Exclude<keyof QuotaShare, 'tenant' | 'memoryBytes' | 'namespaces'>;

export interface KindRules {
  limitOf(tenant: Tenant): number | undefined;
  /** What is asked for, refusals included. */
  demandOf(usage: TenantUsage, share: number): number;
  /** See `QuotaDivision`. */
  readonly headroom: number;
  /** What is in use stays so when the share falls; and each client is connected to each node. */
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
    demandOf: ({ bandwidthPerSecond, demandPerSecond, opsPerSecond }, share) => {
      const byUse = demandByUse(bandwidthPerSecond, share);
      // Refused requests would have moved as many bytes as the others.
      const asked = Math.ceil((bandwidthPerSecond * demandPerSecond) / Math.max(1, opsPerSecond));
      return Math.max(byUse, asked);
    },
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

/** A tenant's use, by node. */
export type Usages = ReadonlyMap<NodeId, TenantUsage>;

interface Member {
  readonly node: NodeId;
  readonly heartbeat: HeartbeatCall;
  /** The shards that it leads. */
  readonly shards: number;
}

/** @param shares in force */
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
    if (rules.isHeld) return { node, demand, held: usage?.connections ?? 0, weight: 1 };
    return { node, demand, held: 0, weight: proxies.has(node) ? proxyWeight : shards };
  });
  if (!rules.isHeld) return demands;
  // A cluster client is connected to each node, and one of a proxy to that alone.
  const most = Math.max(0, ...demands.map(({ node, demand }) => (proxies.has(node) ? 0 : demand)));
  return demands.map((each) => (proxies.has(each.node) ? each : { ...each, demand: most }));
}
