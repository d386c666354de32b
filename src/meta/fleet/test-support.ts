/** Records, reports and a metadata store for tests of the controller's loops. */
import {
  asRevision,
  heartbeatCallSchema,
  METADATA_KEYS,
  moveSchema,
  nodeIdOfName,
  nodeRecordSchema,
  shardReportSchema,
  type HeartbeatCall,
  type Move,
  type NodeId,
  type NodeRecord,
  type ReportCall,
  type ShardReport,
  type TenantUsage,
} from '../../model/index.ts';
import type { Compare, KeyChange } from '../store/index.ts';
import { Keyspace } from '../store/keyspace.ts';
import { put } from '../store/test-support.ts';
import { ClusterState } from './cluster-state.ts';
import { FleetWatch, type Heard } from './fleet.ts';

/** Overrides of a fixture's defaults. They are validated by its schema. */
type Fields<T> = { readonly [Key in keyof T]?: unknown };

const BOOT_ID = '0'.repeat(16);

export function nodeRecord(name: string, fields: Fields<NodeRecord> = {}): NodeRecord {
  return nodeRecordSchema.parse({
    ...{ id: nodeIdOfName(name), name, bootId: BOOT_ID, version: '1', registeredAtMs: 0 },
    ...{ host: '127.0.0.1', port: 7400, replicationPort: 17_400, zone: 'z', machine: name },
    ...{ weight: 1, memoryBytes: 0, state: 'up', isDraining: false, ...fields },
  });
}

export function putNode(name: string, fields: Fields<NodeRecord> = {}): KeyChange {
  const record = nodeRecord(name, fields);
  return put(METADATA_KEYS.node(record.id), record);
}

export function heartbeatFrom(id: NodeId, fields: Fields<HeartbeatCall> = {}): HeartbeatCall {
  return heartbeatCallSchema.parse({
    ...{ id, bootId: BOOT_ID, mapEpoch: 0, tenantsRevision: 0, configVersion: '' },
    ...{ shards: [], tenants: [], usedBytes: 0, memoryBytes: 0, ...fields },
  });
}

/** Default: an empty replica of shard 0 that is in sync. */
export function shardReport(fields: Fields<ShardReport>): ShardReport {
  return shardReportSchema.parse({
    ...{ shard: 0, role: 'replica', epoch: 1, offset: 0, isCaughtUp: true, lagBytes: 0, lagMs: 0 },
    ...{ bytes: 0, items: 0, opsPerSecond: 0, bytesAWrite: 0, writesPerSecond: 0 },
    ...{ copiedBytes: 0, copyTotalBytes: 0, ...fields },
  });
}

/** Default: a rebalance of shard 0 that is copying, with no source and no target. */
export function moveRecord(fields: Fields<Move>): Move {
  return moveSchema.parse({
    ...{ id: 1, shard: 0, reason: 'rebalance', from: null, to: null, toPrimary: false },
    ...{ phase: 'copying', isPaused: false, plan: 0, createdAtMs: 0, updatedAtMs: 0, ...fields },
  });
}

/** Default: the tenant `shop`, unused. */
export function tenantUsage(fields: Partial<TenantUsage>): TenantUsage {
  return {
    ...{ tenant: 'shop', bytes: 0, items: 0, opsPerSecond: 0, demandPerSecond: 0, connections: 0 },
    ...{ bandwidthPerSecond: 0, hits: 0, misses: 0, evicted: 0, ...fields },
  };
}

/** Applies changes as the next revision, the way that a watch delivers them. */
export function applyTo(state: ClusterState, changes: readonly KeyChange[]): void {
  const modRevision = asRevision(state.revision + 1);
  const events = changes.flatMap((it) =>
    it.kind === 'deletePrefix' ? [] : { ...it, modRevision },
  );
  state.apply(modRevision, events);
}

/** The real key space, which checks compares, and a state that is reloaded after each commit. */
export class TestStore {
  readonly state = new ClusterState();
  readonly #keyspace = new Keyspace();

  /** @returns whether it was committed */
  commit(changes: readonly KeyChange[], compares: readonly Compare[] = []): boolean {
    const limits = { revisionsMax: 1000, lengthMax: 1 << 24 };
    const { kind } = this.#keyspace.commit({ compares, changes }, limits);
    this.state.load(this.#keyspace);
    return kind === 'committed';
  }
}

/** Default: every node is alive, and no heartbeat has arrived. */
export function watchOf(
  state: ClusterState,
  heard: Partial<Heard> = {},
  answersTo: (id: number) => ReadonlyMap<NodeId, ReportCall> = () => new Map(),
): FleetWatch {
  const all: Heard = {
    isAlive: () => true,
    shutdownOf: () => undefined,
    hasLeft: () => false,
    heartbeatOf: () => undefined,
    heardAgoMs: () => 0,
    ...heard,
  };
  return new FleetWatch(state, all, { to: answersTo });
}
