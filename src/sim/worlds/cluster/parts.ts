/** Configures the programs under test: the meta peers and the cache nodes. */
import {
  asShardId,
  FEATURE_VERSION,
  LEASE_TIMES,
  SLOT_COUNT,
  slotOfKey,
  type ShardId,
} from '../../../model/index.ts';
import { adminCalls } from '../../../meta/admin/index.ts';
import type { ControllerRules, MetaPeerOptions } from '../../../meta/index.ts';
import {
  LEASE_RULES,
  ROUTING_RULES,
  WITNESS_RULES,
  type LeaseRules,
  type NodeOptions,
  type NodeRules,
  type ProcessFacts,
  type RoutingRules,
  type WitnessRules,
} from '../../../node/index.ts';
import type { ReplicationRules } from '../../../node/replication/index.ts';
import type { Address, Clock, Runtime } from '../../../base/runtime/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import { isMetaPeer, isNode, type ClusterScenario } from './scenario.ts';

/** Injected bugs: rules that replace the correct ones, to test the oracles. */
export interface ClusterBugs {
  readonly rules?: Partial<ControllerRules>;
  readonly leaseRules?: Partial<LeaseRules>;
  readonly witnessRules?: Partial<WitnessRules>;
  readonly replicationRules?: Partial<ReplicationRules>;
  readonly routingRules?: Partial<RoutingRules>;
  readonly nodeRules?: Partial<NodeRules> | undefined;
  /** Replaces the clock that nodes read. */
  readonly clockOf?: (clock: Clock) => Clock;
}

const CLUSTER = 'sim';
const META_PORT = 7500;
const NODE_PORT = 7400;
const REPLICATION_PORT = 17_400;
/** Longer than a lease, since some tenants need scripts to run that long. */
const SCRIPT_MS_MAX = 10_000;
const SEGMENT_BYTES_MAX = 64 * 1024;

/** A node's client address. */
export const nodeAddress = (host: string): Address => ({ host, port: NODE_PORT });

const metaAddress = (host: string): Address => ({ host, port: META_PORT });

export const metaAddresses = ({
  peers,
}: {
  readonly peers: ReadonlyArray<{ readonly name: string }>;
}): Address[] => peers.filter(({ name }) => isMetaPeer(name)).map(({ name }) => metaAddress(name));

export function metaPeerOptions(
  name: string,
  { options, peers }: ClusterScenario,
  { rules = {} }: ClusterBugs,
): MetaPeerOptions {
  const nodes = peers.filter((peer) => isNode(peer.name)).length;
  return {
    name,
    cluster: CLUSTER,
    listen: metaAddress(name),
    bootstrap: new Map(metaAddresses({ peers }).map((address) => [address.host, address])),
    directory: 'meta',
    shardCount: options.shards,
    replicas: options.replicas,
    initialNodes: nodes - options.lateNodes.length,
    featureVersion: options.featureVersion ?? FEATURE_VERSION,
    makeCalls: adminCalls,
    raftLimits: {
      electionTimeoutMs: options.electionTimeoutMs,
      heartbeatIntervalMs: options.heartbeatIntervalMs,
    },
    raftStorage: {
      snapshotEntries: options.snapshotEveryEntries,
      segmentBytesMax: SEGMENT_BYTES_MAX,
    },
    times: LEASE_TIMES,
    rules,
  };
}

export function nodeRuntime(runtime: Runtime, { clockOf }: ClusterBugs): Runtime {
  return clockOf === undefined ? runtime : { ...runtime, clock: clockOf(runtime.clock) };
}

export const PROCESS_FACTS: ProcessFacts = {
  pid: 1,
  residentBytes: 0,
  userCpuUs: 0,
  systemCpuUs: 0,
  version: 'sim',
};

/** A process that fails to start is a bug in the simulation. */
export function expectStarted(error?: Error): void {
  if (error !== undefined) throw error;
}

/** @param extraBytes memory beyond the scenario's `memoryBytes` */
export function cacheNodeOptions(
  { name, zone }: SimProcess,
  { options, peers }: ClusterScenario,
  { leaseRules, witnessRules, replicationRules = {}, routingRules, nodeRules = {} }: ClusterBugs,
  extraBytes = 0,
): NodeOptions {
  const { memoryBytes, backlogBytes: backlogBytesMax, walkBuckets, replicaPort } = options;
  return {
    listen: nodeAddress(name),
    name,
    rules: nodeRules,
    settings: { memoryBytes: memoryBytes + extraBytes, policy: 'lru', scriptMsMax: SCRIPT_MS_MAX },
    cluster: {
      meta: metaAddresses({ peers }),
      name,
      zone,
      weight: 1,
      machine: peers.find((peer) => peer.name === name)?.machine ?? name,
      announceHost: name,
      replicationPort: REPLICATION_PORT,
      version: '0',
      replicaLagMsMax: 5000,
      settingsOf: () => ({ settings: {}, problems: [] }),
      backlogBytesMax,
      walkBuckets,
      replicationRules,
      replicaPort,
      leaseRules: { ...LEASE_RULES, ...leaseRules },
      witnessRules: { ...WITNESS_RULES, ...witnessRules },
      routingRules: { ...ROUTING_RULES, ...routingRules },
    },
  };
}

/** @param home the slot that holds all of the tenant's keys, if it has one */
export function slotOfText(key: string, home?: number): number {
  const bytes = Buffer.from(key);
  return home ?? slotOfKey(bytes, 0, bytes.length);
}

/** The key's shard before any split: the inverse of `shardSlots`. */
export function shardOfKey(key: string, shards: number, home?: number): ShardId {
  return asShardId(Math.floor((slotOfText(key, home) * shards) / SLOT_COUNT));
}
