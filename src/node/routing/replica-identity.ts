/** How a node's port for replica reads appears to clients: as a node with an id of its own. */
import { createHash } from 'node:crypto';
import { asNodeId, type MapNode, type NodeId } from '../../model/index.ts';
import type { TopologyNode } from './topology.ts';

/** The endpoint as shown to clients, or undefined if the node has none. */
export function replicaEndpointOf(node: MapNode): TopologyNode | undefined {
  const { id, host, httpPort: port, replicationPort, state, zone } = node;
  return port === undefined
    ? undefined
    : { id: replicaIdOf(id), host, port, replicationPort, state, zone };
}

export function replicaIdOf(node: NodeId): NodeId {
  return asNodeId(createHash('sha1').update(`cachectl replica of ${node}`).digest('hex'));
}
