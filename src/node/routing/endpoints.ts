/**
 * The addresses at which clients and other nodes reach each node. A node has a plaintext port, a
 * TLS port or both, and each client is given the ports of its own kind.
 *
 * A node without such a port, as during a migration to TLS, is listed at the address of the
 * answering node, which forwards requests to it: see `client-compat/forwarders.ts`.
 */
import { isProxy, type MapNode, type NodeId, type SecurePort } from '../../model/index.ts';
import { UNAUTHENTICATED_ARGUMENT_BYTES_MAX } from '../../base/resp/index.ts';
import type { Address, Security } from '../../base/runtime/index.ts';
import { replicaEndpointOf } from './replica-identity.ts';
import type { TopologyNode } from './topology.ts';

/** The command with which a node or proxy opens a forwarding connection. */
export const CARRY = 'carry';

/** The addresses for either plaintext or TLS clients. */
export interface Endpoints {
  readonly nodes: ReadonlyMap<NodeId, TopologyNode>;
  /** Each node's endpoint for replica reads. */
  readonly replicas: ReadonlyMap<NodeId, TopologyNode>;
  /** Nodes that such clients cannot reach. */
  readonly unreached: ReadonlySet<NodeId>;
}

/** See `Membership.proofFor`. */
export type Prove = (bootId: string) => string | undefined;

export class EndpointBook {
  readonly #self: NodeId;
  /** Undefined unless this node presents a certificate to other nodes. */
  readonly #prove: Prove | undefined;
  #own: SecurePort | undefined;
  #nodes: readonly MapNode[] = [];
  #ports: ReadonlyMap<NodeId, SecurePort> = new Map();
  /** Whether the leader has sent the list of TLS ports. */
  #knowsPorts = false;
  #plain: Endpoints = { nodes: new Map(), replicas: new Map(), unreached: new Set() };
  #secure: Endpoints = this.#plain;

  constructor(self: NodeId, prove: Prove | undefined) {
    this.#self = self;
    this.#prove = prove;
  }

  takeNodes(nodes: readonly MapNode[]): void {
    this.#nodes = nodes;
    this.#tick();
  }

  /** Sets this node's TLS ports, which it knows before the leader pushes them. */
  takeOwn(port: SecurePort): void {
    this.#own = port;
    this.#setPorts([...this.#ports.values()]);
  }

  /** Replaces the TLS ports of the other nodes. */
  takePorts(ports: readonly SecurePort[]): void {
    this.#knowsPorts = true;
    this.#setPorts(ports);
  }

  #setPorts(ports: readonly SecurePort[]): void {
    const all = this.#own === undefined ? ports : [...ports, this.#own];
    this.#ports = new Map(all.map((port) => [port.id, port]));
    this.#tick();
  }

  for(isSecure: boolean): Endpoints {
    return isSecure ? this.#secure : this.#plain;
  }

  /** The address and security for forwarding requests to a node. */
  wayTo({ id, host, port }: MapNode): readonly [Address, Security] {
    // The map can arrive first. Its port may be a TLS port, and the greeting holds a credential.
    const listed = this.#ports.get(id) ?? (this.#expectsPlain() ? undefined : { port });
    const secure = listed?.port;
    const isSecure = this.#prove !== undefined && secure !== undefined;
    return isSecure ? [{ host, port: secure }, 'members'] : [{ host, port }, 'plain'];
  }

  /** The request that opens a connection for forwarding. */
  greetingTo(
    { bootId }: MapNode,
    space: number,
    version: number,
    options: readonly string[] = [],
  ): string[] {
    const proof = this.#prove?.(bootId);
    const greeting = [CARRY, bootId, String(space), String(version), ...options];
    // A certificate with hundreds of hosts must still work where no proof is needed.
    const fits = proof !== undefined && proof.length <= UNAUTHENTICATED_ARGUMENT_BYTES_MAX;
    return fits ? [...greeting, 'MEMBER', proof] : greeting;
  }

  /** A member that is not listed has just joined. Leaders up to 0.2.0 also omit those without TLS. */
  #expectsPlain(): boolean {
    const listed = this.#nodes
      .flatMap((node) => (isProxy(node) ? [] : (this.#ports.get(node.id) ?? [])))
      .filter(({ port }) => port !== undefined);
    return (
      this.#knowsPorts && (listed.length === 0 || listed.some(({ isOnly }) => isOnly !== true))
    );
  }

  #tick(): void {
    this.#plain = this.#endpoints((node) => {
      const secure = this.#ports.get(node.id);
      return secure?.isOnly === true ? {} : { port: node.port, replicaPort: node.httpPort };
    });
    this.#secure = this.#endpoints(({ id }) => this.#ports.get(id) ?? {});
  }

  #endpoints(
    portsOf: (node: MapNode) => {
      readonly port?: number | undefined;
      readonly replicaPort?: number | undefined;
    },
  ): Endpoints {
    const own = this.#nodes.find(({ id }) => id === this.#self);
    const unreached = new Set<NodeId>();
    const nodes = new Map<NodeId, TopologyNode>();
    const replicas = new Map<NodeId, TopologyNode>();
    for (const node of this.#nodes) {
      const { port, replicaPort } = portsOf(node);
      const { httpPort: _plain, ...rest } = node;
      const replica = replicaEndpointOf({ ...rest, httpPort: replicaPort });
      if (replica !== undefined) replicas.set(node.id, replica);
      if (port !== undefined) {
        nodes.set(node.id, { ...node, port });
        continue;
      }
      unreached.add(node.id);
      const ownPort = own === undefined ? undefined : portsOf(own).port;
      if (own !== undefined && ownPort !== undefined) {
        nodes.set(node.id, { ...node, host: own.host, port: ownPort });
      }
    }
    return { nodes, replicas, unreached };
  }
}
