/** The simulated counterpart of a cluster's nodes, zones, machines, meta peers and proxies. */
import {
  CachectlError,
  FAILOVER_WAIT_RANGE_MS,
  FEATURE_VERSION,
  FIRST_FEATURE_VERSION,
  formatDuration,
  LEASE_TIMES,
  plural,
} from '../../../model/index.ts';
import { LIMITS } from '../service/limits.ts';
import { locateBy, locateNode, type Location } from './locations.ts';
import type { Observation } from './observation.ts';
import { placementOf, sampleOf, type Located } from './placement.ts';

const SHARDS_PER_NODE = 6;
const UNBOUND = 'default/default';

type Assume = (text: string) => void;

/** The nodes that shards are placed on, including those that are down. */
export function dataNodesOf({ status }: Observation): Observation['status']['nodes'] {
  const active = status.nodes.filter(({ weight, isDraining }) => weight > 0 && !isDraining);
  return active.length > 0 ? active : status.nodes;
}

/** @throws {CachectlError} if the cluster has no nodes */
export function topologyOf(observation: Observation, assume: Assume) {
  const { status, settings } = observation;
  if (status.nodes.length === 0) {
    const hint = 'Start nodes with: cachectl node start --meta ADDRESS';
    throw new CachectlError('ERR_CACHECTL_UNHEALTHY', 'the cluster has no nodes', { hint });
  }
  const real = locate(observation, assume);
  const wanted = Math.min(settings.replicas, LIMITS.replicas);
  const sample = sampleOf(real, wanted + 1);
  const { zones, placement, unlocated } = placementOf(sample);
  const [nodes, peers, proxies] = [sample.nodes.length, sample.peers.length, sample.proxies.length];
  const replicas = Math.min(wanted, nodes - 1);
  const shards = Math.min(settings.shardCount, nodes * SHARDS_PER_NODE);
  const voters = status.peers.filter(({ isVoter }) => isVoter).length;
  const everything = [...real.nodes, ...real.peers, ...real.proxies];
  const counts = [
    [real.nodes.length, nodes, 'node'],
    [settings.shardCount, shards, 'shard'],
    [new Set(everything.map(({ zone }) => zone)).size, zones.length, 'zone'],
    [settings.replicas, replicas, 'replica'],
    [voters, peers, 'meta peer'],
    [real.proxies.length, proxies, 'proxy', 'proxies'],
  ] as const;
  for (const [from, to, one, many] of counts) {
    if (from !== to) assume(`The cluster has ${plural(from, one, many)}, simulated as ${to}.`);
  }
  if (nodes < real.nodes.length) {
    assume(`A node that dies affects 1/${nodes} of the calls instead of 1/${real.nodes.length}.`);
  }
  for (const text of assumptionsOf(observation, unlocated)) assume(text);
  const { leaseMs = LEASE_TIMES.leaseMs, featureVersion = FIRST_FEATURE_VERSION } = status;
  const cluster = {
    ...{ peers, nodes, zones, replicas, shards },
    ...(proxies > 0 && { proxies }),
    ...(featureVersion < FEATURE_VERSION && { featureVersion }),
    ...(leaseMs !== LEASE_TIMES.leaseMs && { lease: formatDuration(leaseMs) }),
    placement,
  };
  return { cluster, unlocated, unspread: unspreadOf(observation) };
}

function locate(observation: Observation, assume: Assume): Located {
  const { nodes, proxies = [], peers } = observation.status;
  const voters = peers.filter(({ isVoter }) => isVoter);
  const located = locateBy(nodes, voters);
  const hasStore = voters.some((peer) => peer.hasExternalStore === true);
  if (hasStore) assume('The external metadata store is assumed to survive every failure.');
  return {
    nodes: dataNodesOf(observation).map(locateNode),
    peers: hasStore ? asRaftGroup(located) : located,
    proxies: locateBy(nodes, proxies).map((location, i) => {
      const { namespace = UNBOUND } = proxies[i];
      return namespace === UNBOUND ? location : { ...location, namespace };
    }),
  };
}

/**
 * With an external store, any one meta peer can lead. The simulator has only Raft, so this returns
 * a group of three that loses its majority exactly when all real peers are lost.
 */
function asRaftGroup(peers: readonly Location[]): readonly Location[] {
  const [first] = peers;
  const second =
    peers.find(({ zone }) => zone !== first.zone) ??
    peers.find(({ machine }) => machine !== first.machine);
  if (second === undefined) return [first];
  const zone = second.zone === first.zone ? first.zone : 'external-store';
  return [first, second, { zone, machine: 'external store', isAssumed: false }];
}

function assumptionsOf(observation: Observation, unlocated: readonly string[]): string[] {
  const { failover, proxies = [] } = observation.status;
  const nodes = dataNodesOf(observation);
  const distinct = (of: (node: (typeof nodes)[number]) => unknown): number =>
    new Set(nodes.map(of)).size;
  return [
    unlocated.length > 0 &&
      `The zones of ${unlocated.join(', ')} are unknown, and assumed to be spread evenly. Start meta peers and proxies with --zone and --machine.`,
    proxies.length > 1 &&
      proxies.some(({ namespace }) => namespace === undefined) &&
      'The proxies do not report their --namespace before feature version 4, so each is assumed to serve every tenant. If one has that flag, set its namespace in cluster.placement.',
    distinct((node) => locateNode(node).machine) > distinct(({ machine }) => machine) &&
      'Nodes in different zones report the same machine. It counts as a separate machine in each zone.',
    distinct(({ memoryBytes }) => memoryBytes) > 1 &&
      'Nodes differ in memory. Each is simulated with the mean.',
    distinct(({ weight }) => weight) > 1 && 'Nodes differ in weight. All are simulated as equal.',
    failover !== undefined &&
      failover.waitMs !== FAILOVER_WAIT_RANGE_MS.min &&
      `The failover wait is simulated as ${formatDuration(FAILOVER_WAIT_RANGE_MS.min)}, unlike the cluster's. It applies when several copies of a shard are lost.`,
  ].filter((text) => text !== false);
}

/** The simulator places shards ideally. A real cluster does so only in a rebalance. */
function unspreadOf(observation: Observation): { zone?: string; machine?: string } {
  const { status, shards } = observation;
  const byName = new Map(status.nodes.map((node) => [node.name, locateNode(node)]));
  const available = dataNodesOf(observation).map(locateNode);
  const shares = (['zone', 'machine'] as const).flatMap((domain): Array<[string, string]> => {
    if (new Set(available.map((own) => own[domain])).size < 2) return [];
    const { length } = shards.filter(
      (nodes) =>
        nodes.length > 1 && new Set(nodes.map((name) => byName.get(name)?.[domain])).size === 1,
    );
    return length === 0 ? [] : [[domain, `${Math.ceil((100 * length) / shards.length)}%`]];
  });
  return Object.fromEntries(shares);
}
