/** Whether a node or proxy serves: the one source for `HEALTH`, `/readyz` and the metrics. */
import { plural, type ServingHealth } from '../model/index.ts';
import type { Cluster } from './cluster/index.ts';
import type { ProxyHook } from './proxy-hook.ts';
import type { NodeParts } from './node-parts.ts';

type Service = Pick<ServingHealth, 'state' | 'shardsServed' | 'shardsUnserved' | 'problem'>;

const NO_LEASE = 'the node has no lease from the meta peers';

export function healthOf(
  node: Pick<NodeParts, 'cluster' | 'proxyHook' | 'warmRestart'>,
): ServingHealth {
  const { cluster, proxyHook, warmRestart } = node;
  if (cluster === undefined) {
    return { ...serviceOf(0, 0, ''), clusterId: '', hasLeader: false, shardsTotal: 0 };
  }
  const hasLeader = cluster.hasLeader();
  const service =
    proxyHook === undefined
      ? ofNode(cluster, warmRestart?.isBlocking === true)
      : ofProxy(cluster, proxyHook);
  const problem =
    service.problem === '' && !hasLeader ? 'the control plane is down' : service.problem;
  const { clusterId = '', routing } = cluster;
  return { ...service, problem, clusterId, hasLeader, shardsTotal: routing.map.shards.length };
}

function ofNode(cluster: Cluster, isLoading: boolean): Service {
  const own = cluster.routing.map.shards.filter(({ primary }) => primary === cluster.self).length;
  if (isLoading) return notServing(own, 'the node is loading its saved data');
  if (cluster.stopping.isOrdered) return notServing(own, 'the cluster is stopped');
  if (!cluster.isOpenNow()) return notServing(own, NO_LEASE);
  const why = 'a switch to another node cannot finish without a meta leader';
  return serviceOf(own, cluster.stuckShards(), why);
}

function ofProxy(cluster: Cluster, proxyHook: ProxyHook): Service {
  const { length } = cluster.routing.map.shards;
  if (proxyHook.isDraining) return notServing(0, 'the proxy is shutting down');
  if (!cluster.isOpenNow()) return notServing(length, NO_LEASE);
  if (length === 0) return notServing(0, 'no shard has been assigned to a node yet');
  return serviceOf(
    length,
    proxyHook.unservedShards,
    'their primaries are unreachable or not serving',
  );
}

function notServing(shardsUnserved: number, problem: string): Service {
  return { state: 'not-serving', shardsServed: 0, shardsUnserved, problem };
}

function serviceOf(shards: number, shardsUnserved: number, why: string): Service {
  const shardsServed = shards - shardsUnserved;
  if (shardsUnserved === 0) return { state: 'serving', shardsServed, shardsUnserved, problem: '' };
  const problem = `${shardsUnserved} of ${plural(shards, 'shard')} unavailable: ${why}`;
  return {
    state: shardsServed === 0 ? 'not-serving' : 'partial',
    shardsServed,
    shardsUnserved,
    problem,
  };
}
