import type { Connection } from '../../base/runtime/index.ts';
import { replicaIdOf } from './replica-identity.ts';
import type { Routing } from './routing.ts';
import type { Topology } from './topology.ts';

interface ConnectedClient {
  readonly isToReplica: boolean;
  readonly connection: Connection;
  readonly domain: { readonly slot: number };
}

/** The topology for a client, which depends on the port that it connected to. */
export function topologyFor(
  { isToReplica, connection, domain }: ConnectedClient,
  routing: Routing,
  isOpen: boolean,
): Topology {
  const { nodes, replicas } = routing.endpoints.for(connection.secured !== undefined);
  const map = routing.mapOfSlot(domain.slot);
  const self = isToReplica ? replicaIdOf(routing.self) : routing.self;
  return { self, address: connection.local, isToReplica, map, nodes, replicas, isOpen };
}
