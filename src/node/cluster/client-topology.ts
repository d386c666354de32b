import type { Session } from '../connection/session.ts';
import { replicaIdOf } from './replica-endpoint.ts';
import type { Routing } from './routing.ts';
import type { Topology } from './topology.ts';

/** The topology for a client, which depends on the port that it connected to. */
export function topologyFor(
  { isToReplica, connection, domain }: Session,
  routing: Routing,
  isOpen: boolean,
): Topology {
  const { nodes, replicas } = routing.endpoints.for(connection.secured !== undefined);
  const map = routing.mapOfSlot(domain.slot);
  const self = isToReplica ? replicaIdOf(routing.self) : routing.self;
  return { self, address: connection.local, isToReplica, map, nodes, replicas, isOpen };
}
