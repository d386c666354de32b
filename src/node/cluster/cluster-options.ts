/** How a node takes part in a cluster, and what the cluster is told of it. */
import {
  nodeIdOfName,
  type CachectlError,
  type ConfigValues,
  type HeartbeatCall,
  type NodeFacts,
  type NodeId,
  type SecurePort,
} from '../../cluster/index.ts';
import type { Address, Runtime } from '../../runtime/index.ts';
import type { NodeSettings } from '../settings.ts';
import type { ClientPorts } from '../connection/client-ports.ts';
import type { ReplicationRules } from '../replication/index.ts';
import type { WitnessRules } from '../witness/index.ts';
import type { LeaseRules } from './lease.ts';
import type { RoutingRules } from './routing.ts';

/** How a node takes part in a cluster. */
export interface ClusterOptions {
  /** Where the meta peers are. */
  readonly meta: readonly Address[];
  /** What the meta peers ask for; undefined: nothing. */
  readonly token?: string | undefined;
  /** Unique in the cluster: the node's id follows from it. */
  readonly name: string;
  readonly zone: string;
  readonly weight: number;
  /** Names the machine: copies of a shard are kept on different ones where that can be. */
  readonly machine: string;
  /** Where clients and other nodes reach it. */
  readonly announceHost: string;
  /** Undefined: those at which it listens. */
  readonly announcePort?: number | undefined;
  readonly announceReplicationPort?: number | undefined;
  /** Undefined: the port for clients and 10000, or less 10000 where there is no such port. */
  readonly replicationPort: number | undefined;
  /** Where clients read the copies that it has; 0: at any free port. Absent: nowhere. */
  readonly replicaPort?: number | undefined;
  /** The same by TLS. */
  readonly tlsReplicaPort?: number | undefined;
  /** Where clients reach it by TLS; undefined: where it listens for that. */
  readonly announceTlsPort?: number | undefined;
  /** Whether this node shows others a certificate. */
  readonly speaksTls?: boolean;
  readonly version: string;
  /** How far a replica that serves reads may be behind, in milliseconds. */
  readonly replicaLagMsMax: number;
  /** What values of a config document make of a node's settings; problems in words. */
  readonly settingsOf: (values: ConfigValues) => {
    readonly settings: Partial<NodeSettings>;
    readonly problems: readonly string[];
  };
  /** Memory for the recent past of the node's shards, from which replicas catch up. */
  readonly backlogBytesMax: number;
  /** Index buckets that one step of a copy looks into; absent: as many as take little time. */
  readonly walkBuckets?: number;
  /** Where clients begin that log in to no namespace; absent: in that of the tenant `default`. */
  readonly entry?: { readonly tenant: string; readonly name: string };
  /** At a proxy, whose batches are split by shard: `TENANT`, `TENANT/NAMESPACE`, or `*` for all. */
  readonly splitBatches?: readonly string[];
  /** The name or the address of the node is another's, and has been for a while. */
  readonly onRefused?: (error: CachectlError) => void;
  /** `cluster stop` has ordered the node to stop. Called once; whoever runs the node is to stop it. */
  readonly onStopOrdered?: (keepsRunning: boolean) => void;
  /** Replaced by tests, which put mistakes in their place. */
  readonly leaseRules?: LeaseRules;
  readonly witnessRules?: WitnessRules;
  readonly replicationRules?: Partial<ReplicationRules>;
  readonly routingRules?: RoutingRules;
}

const BOOT_ID_BYTES = 8;
const PORT_MAX = 65_535;
/** How far the port of Redis' cluster bus is from the one for clients. */
const BUS = 10_000;

/** What a node says of itself that serves clients at `port`. */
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

/** What says how much a node may hold. */
interface Holder {
  readonly engine: { readonly memoryBytes: number; readonly usedBytes: number };
  /** A proxy holds nothing, and says so. */
  readonly front: unknown;
}

/** Memory for shards, as the cluster is told of it. */
export function memoryOf({
  engine,
  front,
}: Holder): Pick<HeartbeatCall, 'memoryBytes' | 'usedBytes'> {
  const { memoryBytes, usedBytes } = engine;
  return front === undefined ? { memoryBytes, usedBytes } : { memoryBytes: 0, usedBytes: 0 };
}

/**
 * What the node says of itself, as it is at the time: it may register again after that has changed.
 *
 * @param isEmptying without weight it is to have no copies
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
      return isEmptying() || node.front !== undefined ? 0 : known.weight;
    },
  };
}

/** Where others reach the node, which may be through ports that are published elsewhere. */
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

/** Where clients reach the node by TLS; undefined: nowhere. */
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
