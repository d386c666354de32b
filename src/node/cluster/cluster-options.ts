/** A node's cluster options, and the facts that it registers with. */
import {
  nodeIdOfName,
  type CachectlError,
  type ConfigValues,
  type NodeFacts,
  type NodeId,
  type SecurePort,
} from '../../model/index.ts';
import type { Address, Runtime } from '../../base/runtime/index.ts';
import type { NodeSettings } from '../settings.ts';
import type { ClientPorts } from '../connection/client-ports.ts';
import type { ReplicationRules } from '../replication/index.ts';
import type { KnownNodesStore } from '../outage/protocol.ts';
import type { WitnessRules } from '../witness/index.ts';
import type { LeaseRules } from './lease.ts';
import type { RoutingRules } from '../routing/routing.ts';
import { memoryOf, type Holder } from '../observability/reports/capacity.ts';

export interface ClusterOptions {
  /** Addresses of the meta peers. */
  readonly meta: readonly Address[];
  /** Authenticates the node to the meta peers, if they require it. */
  readonly token?: string | undefined;
  /** Unique in the cluster. The node's id is derived from it. */
  readonly name: string;
  readonly zone: string;
  readonly weight: number;
  /** Names the machine. Copies of a shard are placed on different machines if possible. */
  readonly machine: string;
  /** Where clients and other nodes reach it. */
  readonly announceHost: string;
  /** Default: the ports that it listens on. */
  readonly announcePort?: number | undefined;
  readonly announceReplicationPort?: number | undefined;
  /** Default: the client port plus 10000, or minus 10000 if that is out of range. */
  readonly replicationPort: number | undefined;
  /** The port for replica reads; 0: any free port. Default: none. */
  readonly replicaPort?: number | undefined;
  /** The TLS port for replica reads. */
  readonly tlsReplicaPort?: number | undefined;
  /** The TLS port announced to clients. Default: the one that it listens on. */
  readonly announceTlsPort?: number | undefined;
  /** Whether this node presents a certificate to other nodes. */
  readonly speaksTls?: boolean;
  readonly version: string;
  /** How far a replica that serves reads may be behind, in milliseconds. */
  readonly replicaLagMsMax: number;
  /** Converts a config document's values to node settings, with a message for each problem. */
  readonly settingsOf: (values: ConfigValues) => {
    readonly settings: Partial<NodeSettings>;
    readonly problems: readonly string[];
  };
  /** Memory for the replication backlogs, from which replicas catch up. */
  readonly backlogBytesMax: number;
  /** Index buckets scanned in one step of a full sync. Default: few enough for a short step. */
  readonly walkBuckets?: number;
  /** The namespace of clients that log in to none. Default: that of the tenant `default`. */
  readonly entry?: { readonly tenant: string; readonly name: string };
  /** At a proxy, whose batches are split by shard: `TENANT`, `TENANT/NAMESPACE`, or `*` for all. */
  readonly splitBatches?: readonly string[];
  /** At a proxy: the primary names for Sentinel clients, and whether those must log in. */
  readonly sentinel?: {
    readonly names: readonly string[] | undefined;
    readonly needsLogin: boolean;
    /** The IP addresses of its machine, by which it recognizes local clients. */
    readonly addresses?: readonly string[];
  };
  /** At a proxy: its ports for Sentinel clients and for reads from replicas; 0: any free port. */
  readonly proxyPorts?: Readonly<
    Record<'sentinel' | 'reader', Partial<Record<'plain' | 'tls', number | undefined>>>
  >;
  /** Where a proxy keeps the addresses of nodes, so that it can start without a meta leader. */
  readonly knownNodes?: KnownNodesStore | undefined;
  /** Called when another node has held this node's name or address for a while. */
  readonly onRefused?: (error: CachectlError) => void;
  /** Called once when `cluster stop` orders the node to stop. The caller must stop it. */
  readonly onStopOrdered?: (keepsRunning: boolean) => void;
  /** Tests replace these to inject bugs. */
  readonly leaseRules?: LeaseRules;
  readonly witnessRules?: WitnessRules;
  readonly replicationRules?: Partial<ReplicationRules>;
  readonly routingRules?: RoutingRules;
}

const BOOT_ID_BYTES = 8;
const PORT_MAX = 65_535;
/** The offset of Redis' cluster bus port from the client port. */
const BUS = 10_000;

/** The registration facts of a node that serves clients at `port`. */
export function nodeFacts(
  options: ClusterOptions,
  { port, memoryBytes }: Pick<NodeFacts, 'port' | 'memoryBytes'>,
  random: Runtime['random'],
): NodeFacts {
  const { name, zone, weight, machine, announceHost, replicationPort, version } = options;
  return {
    id: nodeIdOfName(name),
    name,
    host: announceHost,
    port,
    replicationPort: replicationPort ?? (port <= PORT_MAX - BUS ? port + BUS : port - BUS),
    zone,
    machine,
    weight,
    memoryBytes,
    bootId: Buffer.from(random.bytes(BOOT_ID_BYTES)).toString('hex'),
    version,
  };
}

/**
 * Facts with the current memory and weight, since the node may register again after they change.
 *
 * @param isEmptying if true, the weight is 0, so the leader moves all copies away
 */
export function factsAsTheyAre(
  known: NodeFacts,
  node: Holder,
  isEmptying: () => boolean,
): NodeFacts {
  return {
    ...known,
    get memoryBytes(): number {
      return memoryOf(node).memoryBytes;
    },
    get weight(): number {
      return isEmptying() || node.proxyHook !== undefined ? 0 : known.weight;
    },
  };
}

/** The facts with the announced ports, which differ from the local ones under port mapping. */
export function announced(
  { announcePort, announceReplicationPort }: ClusterOptions,
  facts: NodeFacts,
  replicationPort: number,
): NodeFacts {
  return {
    ...facts,
    port: announcePort ?? facts.port,
    replicationPort: announceReplicationPort ?? replicationPort,
  };
}

/** The node's TLS ports for clients, or undefined if it has none. */
export function securePortOf(
  { announceTlsPort }: ClusterOptions,
  id: NodeId,
  { address, tlsAddress }: Pick<ClientPorts, 'address' | 'tlsAddress'>,
  replicaPort: number | undefined,
): SecurePort | undefined {
  if (tlsAddress === undefined) return undefined;
  return {
    id,
    port: announceTlsPort ?? tlsAddress.port,
    ...(replicaPort === undefined ? {} : { replicaPort }),
    ...(tlsAddress === address ? { isOnly: true } : {}),
  };
}
