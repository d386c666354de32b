/** Connects replication to the node and its cluster state. */
import { hasFeature, isOwnBootId, type MapNode, type NodeId } from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { ReplicationOptions } from '../replication/index.ts';
import type { BusyNotice } from './busy-notice.ts';
import type { BusyNodes } from '../routing/busy-nodes.ts';
import type { ReplicatingNode } from './cluster-host.ts';
import type { ClusterOptions } from './cluster-options.ts';
import type { ShardSizes } from './shard-sizes.ts';
import type { Tenants } from '../tenants/tenants.ts';

/** The cluster state that replication reads. */
interface ReplicatingCluster {
  readonly options: ClusterOptions;
  readonly self: NodeId;
  readonly tenants: Tenants;
  /** Undefined until the node has been registered. */
  readonly clusterId: string | undefined;
  readonly bootId: string | undefined;
  readonly routing: { readonly nodes: ReadonlyMap<NodeId, MapNode> };
  readonly featureVersion: number;
  readonly nowUs: number;
  readonly busyNodes: BusyNodes;
  readonly busyNotice: BusyNotice;
  readonly outage: { answer(call: string): string | undefined };
  isOpenNow(): boolean;
  promise: NonNullable<ReplicationOptions['promise']>;
}

export function replicationOptionsOf(
  cluster: ReplicatingCluster,
  node: ReplicatingNode,
  runtime: Runtime,
  sizes: ShardSizes,
): ReplicationOptions {
  const { options, tenants, self } = cluster;
  const { engine } = node;
  const { token = '' } = options;
  return {
    runtime,
    spaces: {
      engine,
      all: () => tenants.domains(),
      numbered: (namespace) => tenants.numbered(namespace),
      numberOf: (domain) => tenants.numberOf(domain),
      wasRemoved: (namespace) => tenants.wasRemoved(namespace),
    },
    clusterId: () => cluster.clusterId,
    nodeId: self,
    // Nodes can have different tokens, and one with a join token must not learn the admin token.
    credentialFor: (id) =>
      token !== '' && hasFeature(cluster.featureVersion, 'joinTokens')
        ? (cluster.routing.nodes.get(id)?.bootId ?? '')
        : token,
    isCredential: (text) => text === token || isOwnBootId(text, cluster.bootId),
    backlogBytesMax: options.backlogBytesMax,
    ...(options.walkBuckets === undefined ? {} : { walkBuckets: options.walkBuckets }),
    bytesOf: (shard) => sizes.bytes(shard),
    itemsOf: (shard) => sizes.items(shard),
    hasCollections: (shard) => sizes.hasCollections(shard),
    areHome: (slotFirst, slotLast) => tenants.areHome(slotFirst, slotLast),
    nowUs: () => cluster.nowUs,
    hasLease: () => cluster.isOpenNow(),
    sinceBlockedUs: (id) => cluster.busyNodes.sinceBlockedUs(id),
    frameContinues: (bytes, isBlocking) => cluster.busyNotice.frameContinues(bytes, isBlocking),
    promise: (...request) => cluster.promise(...request),
    standIn: (call) => cluster.outage.answer(call),
    onBatch: () => node.beginBatch(),
    afterReplies: (callback) => node.turn.afterReplies(callback),
    isOverloaded: () => node.turn.isOverloaded,
    isHalfWritten: (shard, domain) => node.suspensions.isHalfWritten(shard, domain),
    readers: node.suspensions,
    host: node,
    onApplied: (domain, bytes, start, end) => node.keyInvalidated(domain, bytes, start, end),
    ...(options.replicationRules === undefined ? {} : { rules: options.replicationRules }),
  };
}
