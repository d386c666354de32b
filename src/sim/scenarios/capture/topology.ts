/** The simulated counterpart of a cluster's nodes, zones, peers and proxies. */
import {
  CachectlError,
  FEATURE_VERSION,
  FIRST_FEATURE_VERSION,
  formatDuration,
  LEASE_TIMES,
  plural,
} from '../../../model/index.ts';
import { LIMITS } from '../service/limits.ts';
import type { Observation } from './observation.ts';

/** The cost of a run grows with these, so they are below the simulator's limits. */
const NODES_MAX = 6;
const SHARDS_PER_NODE = 6;
const PROXIES_MAX = 3;

export function topologyOf({ status, settings }: Observation, assume: (text: string) => void) {
  const real = status.nodes.length;
  if (real === 0) {
    const hint = 'Start nodes with: cachectl node start --meta ADDRESS';
    throw new CachectlError('ERR_CACHECTL_UNHEALTHY', 'the cluster has no nodes', { hint });
  }
  // Round-robin gives the first zones the most nodes and proxies.
  const proxiesIn = (name: string): number =>
    status.proxies?.filter(({ zone }) => zone === name).length ?? 0;
  const byZone = [...Map.groupBy(status.nodes, ({ zone }) => zone)].toSorted(
    ([name, one], [otherName, other]) =>
      other.length - one.length ||
      proxiesIn(otherName) - proxiesIn(name) ||
      (name < otherName ? -1 : 1),
  );
  const zones = byZone.slice(0, LIMITS.zones).map(([zone]) => zone);
  const wanted = Math.min(settings.replicas, LIMITS.replicas);
  const nodes =
    real <= NODES_MAX ? real : Math.max(wanted + 1, NODES_MAX - (NODES_MAX % zones.length));
  const replicas = Math.min(wanted, nodes - 1);
  const voters = status.peers.filter(({ isVoter }) => isVoter).length;
  const peers = voters >= 5 ? 5 : voters >= 3 ? 3 : 1;
  const shards = Math.min(settings.shardCount, nodes * SHARDS_PER_NODE);
  const realProxies = status.proxies?.length ?? 0;
  const proxies = Math.min(realProxies, PROXIES_MAX);

  const counts = [
    [real, nodes, 'node'],
    [settings.shardCount, shards, 'shard'],
    [byZone.length, zones.length, 'zone'],
    [settings.replicas, replicas, 'replica'],
    [voters, peers, 'meta peer'],
  ] as const;
  for (const [from, to, what] of counts) {
    if (from !== to) assume(`The cluster has ${plural(from, what)}, simulated as ${to}.`);
  }
  if (proxies < realProxies)
    assume(`The cluster has ${realProxies} proxies, simulated as ${proxies}.`);
  if (nodes < real)
    assume(`A node that dies affects 1/${nodes} of the calls instead of 1/${real}.`);
  if (zones.length > 1) assume('Meta peers, nodes and proxies are spread evenly over the zones.');
  if (new Set(status.nodes.map(({ memoryBytes }) => memoryBytes)).size > 1) {
    assume('Nodes differ in memory. Each is simulated with the mean.');
  }
  const { leaseMs = LEASE_TIMES.leaseMs, featureVersion = FIRST_FEATURE_VERSION } = status;
  if (leaseMs !== LEASE_TIMES.leaseMs) {
    const [own, simulated] = [leaseMs, LEASE_TIMES.leaseMs].map(formatDuration);
    assume(`Leases last ${own}, simulated as ${simulated}. Real failovers differ by that much.`);
  }
  return {
    peers,
    nodes,
    zones,
    replicas,
    shards,
    ...(proxies > 0 && { proxies }),
    ...(featureVersion < FEATURE_VERSION && { featureVersion }),
  };
}
