/**
 * The state of the data path, from the members' heartbeats: which replicas are in sync, which links
 * are down, which requests are refused, and which tenants are affected. Pure.
 *
 * A replica's lag is measured by a round trip to its primary, so it grows whichever direction
 * fails. Links to a member that is down are omitted, because that member is the fault.
 */
import {
  LAG_UNKNOWN_MS,
  quorumReplicasOf,
  replicasNeeded,
  STALE_AFTER_MS,
  type LinkKind,
  type NodeId,
  type Shard,
  type Tenant,
} from '../../model/index.ts';
import type { Fleet } from './fleet.ts';

export interface BrokenLink {
  /** A `LinkKind`, unless a newer release reports it. */
  readonly kind: string;
  /** The member that connects: for replication, the replica. */
  readonly from: string;
  readonly to: string;
  /** Null if it has never worked. */
  readonly forMs: number | null;
  /** The tenants whose requests or messages fail because of it. */
  readonly tenants: string[];
}

export interface Refusal {
  readonly reason: string;
  readonly member: string;
  readonly tenant: string | null;
  readonly count: number;
}

/** Whether the member has sent this leader a heartbeat recently. */
export function isReporting(fleet: Fleet, node: NodeId): boolean {
  return fleet.isLive(node) && (fleet.heardAgoMs(node) ?? Infinity) <= STALE_AFTER_MS;
}

/** Whether a complete replica is not known to have been in sync with its primary recently. */
export function isStale(fleet: Fleet, shard: Shard, node: NodeId): boolean {
  const report = fleet.copyOf(node, shard.id);
  if (report?.isCaughtUp !== true) return false;
  // After a planned switch, the old primary has all data but has not measured its lag yet.
  const lagMs = Math.min(report.lagMs, fleet.sinceSwitchMs(shard.id));
  return fleet.rules.isStale(lagMs + (fleet.heardAgoMs(node) ?? 0));
}

/** Whether a complete replica has just returned, and its primary has yet to report that no write waits long. */
export function isUnconfirmed(
  fleet: Fleet,
  { id, primary }: Pick<Shard, 'id' | 'primary'>,
  node: NodeId,
): boolean {
  if (primary === null || !fleet.isJustBack(node)) return false;
  const isComplete = fleet.copyOf(node, id)?.isCaughtUp === true;
  return isComplete && fleet.rules.isStale(fleet.copyOf(primary, id)?.lagMs ?? Infinity);
}

function isInSync(fleet: Fleet, shard: Shard, node: NodeId): boolean {
  const isComplete = fleet.copyOf(node, shard.id)?.isCaughtUp === true;
  return fleet.mayHoldLease(node) && isComplete && !isStale(fleet, shard, node);
}

function isServing(fleet: Fleet, node: NodeId | null): node is NodeId {
  if (node === null || !isReporting(fleet, node)) return false;
  const { hasNoLease, isLoading } = fleet.members.get(node)?.heartbeat ?? {};
  return hasNoLease !== true && isLoading !== true;
}

function replicasInSync(fleet: Fleet, shard: Shard): number {
  return shard.replicas.filter((node) => isInSync(fleet, shard, node)).length;
}

/** The tenants whose writes fail in a shard with this many replicas in sync. */
function tenantsNeedingMore({ state }: Fleet, inSync: number): string[] {
  const copies = quorumReplicasOf(state.settings) + 1;
  const needsMore = (tenant: Tenant): boolean => replicasNeeded(tenant, copies) > inSync;
  return [...state.tenants.values()].filter(needsMore).map(({ name }) => name);
}

/** By affected tenant: the number of served shards with too few in-sync replicas for its writes. */
export function unwritableShards(fleet: Fleet): Map<string, number> {
  const shardsByInSync = new Map<number, number>();
  for (const shard of fleet.state.map.shards) {
    // A replica that has not reported to this leader yet may well acknowledge writes.
    const isUnknown = (node: NodeId): boolean => fleet.isLive(node) && !isReporting(fleet, node);
    if (!isServing(fleet, shard.primary)) continue;
    const inSync = replicasInSync(fleet, shard) + shard.replicas.filter(isUnknown).length;
    shardsByInSync.set(inSync, (shardsByInSync.get(inSync) ?? 0) + 1);
  }
  const byTenant = new Map<string, number>();
  for (const [inSync, shards] of shardsByInSync) {
    for (const name of tenantsNeedingMore(fleet, inSync)) {
      byTenant.set(name, (byTenant.get(name) ?? 0) + shards);
    }
  }
  return byTenant;
}

export function brokenLinks(fleet: Fleet): BrokenLink[] {
  const links = replicationLinks(fleet);
  for (const { record, heartbeat } of fleet.leaseholders) {
    for (const { kind, to, forMs, tenants } of fleet.rules.faultsOf(heartbeat)?.links ?? []) {
      if (!fleet.isLive(to)) continue;
      links.push({ kind, from: record.name, to: fleet.nameOf(to), forMs, tenants });
    }
  }
  return links;
}

function replicationLinks(fleet: Fleet): BrokenLink[] {
  const found = new Map<string, { from: NodeId; to: NodeId; lagMs: number; inSync: number }>();
  for (const shard of fleet.state.map.shards) {
    const { primary: to } = shard;
    if (!isServing(fleet, to)) continue;
    for (const from of [...shard.replicas, ...shard.learners]) {
      if (!isReporting(fleet, from)) continue;
      const isCut = fleet.cutMs(from, to) > STALE_AFTER_MS;
      if (!isCut && !(shard.replicas.includes(from) && isStale(fleet, shard, from))) continue;
      const key = `${from} ${to}`;
      const { lagMs = Infinity, inSync = Infinity } = found.get(key) ?? {};
      const reportedMs = fleet.copyOf(from, shard.id)?.lagMs ?? LAG_UNKNOWN_MS;
      found.set(key, {
        from,
        to,
        lagMs: Math.min(
          lagMs,
          reportedMs + Math.round(fleet.heardAgoMs(from) ?? 0),
          LAG_UNKNOWN_MS,
        ),
        inSync: Math.min(inSync, replicasInSync(fleet, shard)),
      });
    }
  }
  return Array.from(found.values(), ({ from, to, lagMs, inSync }) => ({
    kind: 'replication' satisfies LinkKind,
    from: fleet.nameOf(from),
    to: fleet.nameOf(to),
    forMs: lagMs === LAG_UNKNOWN_MS ? null : lagMs,
    tenants: tenantsNeedingMore(fleet, inSync),
  }));
}

/** Ongoing refusals that have lasted for at least a second. */
export function refusals({ leaseholders, rules }: Fleet): Refusal[] {
  return leaseholders.flatMap(({ record, heartbeat }) =>
    (rules.faultsOf(heartbeat)?.refusals ?? []).map(({ reason, tenant = null, count }) => ({
      reason,
      member: record.name,
      tenant,
      count,
    })),
  );
}
