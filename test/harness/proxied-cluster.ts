/** A proxy in front of cache nodes, all in the test's process, on the real network and clock. */
import { asEpoch, asShardId, shardSlots, type ShardMap } from '../../src/model/index.ts';
import type { NodeOptions } from '../../src/node/index.ts';
import { namespaceOf, tenantOf, tenantsPush } from '../../src/node/cluster/test-support.ts';
import { makeProxy } from '../../src/proxy/index.ts';
import type { Network } from '../../src/base/runtime/index.ts';
import { createRuntime } from '../../src/base/runtime/node/index.ts';
import { runNode, type RunningNode } from './cache-node.ts';
import {
  memberOptions,
  startClusterNodes,
  untilServing,
  type ClusterNodes,
} from './cluster-nodes.ts';
import { until } from './until.ts';

export interface ProxiedCluster extends RunningNode {
  readonly cluster: ClusterNodes;
}

/** Enough shards that the keys of most requests span several. */
const SHARDS = 12;

/** A map that assigns shards to the nodes round-robin, starting at node `first`. */
export function roundRobin({ ids }: ClusterNodes, epoch: number, first = 0): ShardMap {
  const shards = shardSlots(SHARDS).map((slots, index) => ({
    id: asShardId(index),
    ...slots,
    primary: ids[(index + first) % ids.length],
    replicas: [],
    learners: [],
    epoch: asEpoch(epoch),
  }));
  return { epoch: asEpoch(epoch), shards };
}

/**
 * @param settings the settings of the nodes and the proxy
 * @param network the proxy's network
 * @param beforeMap called once the proxy listens
 */
export async function startProxiedCluster(
  nodes = 3,
  settings: NodeOptions['settings'] = {},
  network?: Network,
  beforeMap: (port: number) => Promise<void> = async () => {},
  entry?: { readonly tenant: string; readonly name: string },
): Promise<ProxiedCluster> {
  const cluster = await startClusterNodes(nodes, {}, settings);
  const { address: meta } = cluster.leader;
  if (meta === undefined) throw new Error('the leader does not listen');
  const options = { replicationPort: undefined, ...(entry === undefined ? {} : { entry }) };
  const proxy = await runNode(
    createRuntime({ log: { level: 'error' }, ...(network === undefined ? {} : { network }) }),
    memberOptions(meta, 'proxy', options, settings),
    makeProxy,
  );
  const { node, port } = proxy;
  await until('the proxy is registered', () => cluster.leader.registered.size === nodes + 1);
  await beforeMap(port);
  cluster.leader.push('tenants', {
    ...tenantsPush(2, [tenantOf('default', 0)], [namespaceOf('default', 'default', 0)]),
    oneShard: [{ ...namespaceOf('default', 'jobs', 1), slot: 0 }],
    namespaceNext: 2,
  });
  cluster.leader.pushMap(roundRobin(cluster, 2));
  await untilServing(cluster.nodes, 2);
  await until(
    'the proxy is ready',
    () => node.proxyHook?.isReady === true && node.cluster?.isOpenNow() === true,
  );
  return {
    port,
    node,
    cluster,
    [Symbol.asyncDispose]: async () => {
      await proxy[Symbol.asyncDispose]();
      await cluster[Symbol.asyncDispose]();
    },
  };
}
