/** Why requests are not served, or may not be, with the remedy: for `status` and `doctor`. */
import { few } from '../../model/few.ts';
import { grantedMs, LEASE_TIMES, STALE_AFTER_MS, TIMING, withLease } from '../../model/timing.ts';
import type { Tenant } from '../../model/index.ts';
import type { ClusterStatus, NodeView } from './views.ts';

export interface ServingProblem {
  readonly finding: string;
  readonly remedy: string;
}

export function* servingProblems({
  nodes,
  proxies = [],
  leaseMs,
  restore,
}: Pick<ClusterStatus, 'nodes' | 'proxies' | 'leaseMs' | 'restore'>): Iterable<ServingProblem> {
  if (restore !== undefined) {
    yield restoreProblem(restore.missing);
    return;
  }
  const members = [...nodes, ...proxies];
  // After this, a node without a new lease refuses requests.
  const leasedMs = grantedMs(withLease(LEASE_TIMES, leaseMs)) + TIMING.leaseDueMs;
  // A long lease delays the failover of a dead node, but must not hide it.
  const silentMs = Math.min(leasedMs, STALE_AFTER_MS);
  const named = (matches: (node: NodeView) => boolean) =>
    members.filter(matches).map(({ name }) => name);
  const stopped = named(({ isStopped }) => isStopped === true);
  if (stopped.length > 0) {
    yield {
      finding: `the cluster was stopped, and waits for ${few(stopped)}`,
      remedy: `Start each with its data directory or, to give up its data: cachectl node remove ${stopped[0]} --force`,
    };
  }
  const awaited = named(({ isAwaited }) => isAwaited === true);
  if (awaited.length > 0) {
    yield {
      finding: `shards without another copy wait for the saved data of ${few(awaited)}`,
      remedy: `Start each with its data directory or, to give up its data: cachectl node remove ${awaited[0]} --force`,
    };
  }
  const loading = named(({ isLoading }) => isLoading === true);
  if (loading.length > 0) {
    yield {
      finding: `saved data is being loaded on ${few(loading)}`,
      remedy: 'Wait for the load.',
    };
  }
  const unfenced = named(({ isUnfenced }) => isUnfenced === true);
  if (unfenced.length > 0) {
    yield {
      finding: `the shards of ${few(unfenced)} cannot fail over: too few witnesses are up to rule out that they are still served there`,
      remedy: `Restart each under its name or, if it is certainly stopped: cachectl node remove ${unfenced[0]} --force`,
    };
  }
  const unleased = named(({ hasNoLease }) => hasNoLease === true);
  if (unleased.length > 0) {
    yield {
      finding: `no lease, so requests get CLUSTERDOWN: ${few(unleased)}`,
      remedy:
        "The leader's replies come too late or not at all. Check the meta peers' network, CPU and metadata store.",
    };
  }
  const silent = named(({ isAlive, heardAgoMs }) => isAlive && (heardAgoMs ?? Infinity) > silentMs);
  if (silent.length > 0) {
    yield {
      finding: `no recent heartbeat, so it is unknown whether they serve: ${few(silent)}`,
      remedy: 'If this persists, check their logs and their connection to the meta peers.',
    };
  }
}

/** @param replicas replicas per shard */
export function ackProblem(
  tenants: Iterable<Pick<Tenant, 'name' | 'ack'>>,
  replicas: number,
): ServingProblem | undefined {
  if (replicas > 0) return undefined;
  const names = [...tenants].filter(({ ack }) => ack === 'replica').map(({ name }) => name);
  if (names.length === 0) return undefined;
  return {
    finding: `shards have no replicas, so all writes fail for tenants with --ack replica: ${few(names)}`,
    remedy: `Set --ack primary, or add replicas: cachectl tenant update ${names[0]} --replicas 1`,
  };
}

function restoreProblem(missing: readonly string[]): ServingProblem {
  if (missing.length === 0) {
    return {
      finding: 'the restore is waiting for the leases of the old cluster to expire',
      remedy: 'Wait a few seconds.',
    };
  }
  return {
    finding: `the restore is waiting for nodes that may still serve the old cluster: ${few(missing)}`,
    remedy: `Restart each under its name with the new --meta or, if it is certainly stopped: cachectl node remove ${missing[0]} --force`,
  };
}
