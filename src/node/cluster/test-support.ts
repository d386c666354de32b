/** A stub meta leader, and builders for the records that it pushes. */
import {
  asEpoch,
  asNodeId,
  asRevision,
  asShardId,
  CachectlError,
  heartbeatCallSchema,
  leaveCallSchema,
  nodeDetailsCallSchema,
  serviceLevelsCallSchema,
  shardSlots,
  type GuardrailsCall,
  guardrailsCallSchema,
  type HeartbeatCall,
  type Interruption,
  interruptionsCallSchema,
  type Namespace,
  type NodeDetailsCall,
  type NodeFacts,
  type NodeId,
  type Push,
  type ServiceLevelsCall,
  type WorkCall,
  workCallSchema,
  type Shard,
  type ShardMap,
  type Tenant,
} from '../../model/index.ts';
import type { RpcOutcome, RpcSession } from '../../rpc/index.ts';
import type { Address, Runtime } from '../../base/runtime/index.ts';
import { TableLeader } from './table-leader.ts';

/** Records the nodes' calls, and answers as the test configures it. */
export class TestLeader extends TableLeader {
  readonly left: NodeId[] = [];
  /** The number of `shard.failover` calls. */
  switches = 0;
  beginsSwitches = false;
  /** Whether it answers `node.details`. */
  receivesDetails = true;
  /** The errors for the next calls of `node.details`. */
  readonly detailsRefusals: CachectlError[] = [];
  readonly serviceLevels: Array<ServiceLevelsCall['levels']> = [];
  readonly details: NodeDetailsCall[] = [];
  readonly guardrailHits: Array<GuardrailsCall['hits'][number]> = [];
  readonly interruptions: Interruption[] = [];
  /** Each node's last `node.work` report. */
  readonly works = new Map<NodeId, WorkCall>();
  /** The error for registrations; undefined: they are accepted. */
  refusal: CachectlError | undefined;
  /** If it returns undefined, the heartbeat is recorded but never answered. */
  answerHeartbeat: (call: HeartbeatCall) => RpcOutcome | undefined = (call) =>
    this.registered.has(call.id) ? { ok: true, body: { mapEpoch: this.map.epoch } } : UNKNOWN;

  constructor(runtime: Runtime, listen: Address) {
    super(runtime, listen, (error) => {
      throw error;
    });
  }

  protected override answer(
    session: RpcSession,
    method: string,
    body: unknown,
  ): RpcOutcome | undefined {
    if (method === 'node.register' && this.refusal !== undefined) {
      return { ok: false, error: this.refusal };
    }
    if (method === 'node.service-levels') {
      this.serviceLevels.push(serviceLevelsCallSchema.parse(body).levels);
      return { ok: true, body: null };
    }
    if (method === 'node.details') {
      if (!this.receivesDetails) return undefined;
      const error = this.detailsRefusals.shift();
      if (error !== undefined) return { ok: false, error };
      this.details.push(nodeDetailsCallSchema.parse(body));
      return { ok: true, body: null };
    }
    if (method === 'node.guardrails') {
      this.guardrailHits.push(...guardrailsCallSchema.parse(body).hits);
    }
    if (method === 'node.interruptions') {
      this.interruptions.push(...interruptionsCallSchema.parse(body).interruptions);
    }
    if (method === 'node.work') {
      const work = workCallSchema.parse(body);
      this.works.set(work.id, work);
    }
    if (method === 'shard.failover') {
      this.switches++;
      if (this.beginsSwitches) return { ok: true, body: {} };
    }
    const outcome = super.answer(session, method, body);
    if (method === 'node.heartbeat') return this.answerHeartbeat(heartbeatCallSchema.parse(body));
    if (method === 'node.leave') this.left.push(leaveCallSchema.parse(body).id);
    return outcome;
  }
}

const UNKNOWN: RpcOutcome = {
  ok: false,
  error: new CachectlError('ERR_CACHECTL_NOT_FOUND', 'no such node'),
};

export const idOf = (digit: string): NodeId => asNodeId(digit.repeat(40));

export function factsOf(digit: string, port: number, host = '127.0.0.1'): NodeFacts {
  return {
    id: idOf(digit),
    name: `n-${digit}`,
    host,
    port,
    replicationPort: port + 10_000,
    zone: 'z1',
    machine: 'm1',
    weight: 1,
    memoryBytes: 64 * 1024 ** 2,
    bootId: digit.repeat(16),
    version: '0',
  };
}

/** A map with one shard for each primary. Every shard has the same `replicas`. */
export function mapOf(
  epoch: number,
  primaries: ReadonlyArray<NodeId | null>,
  replicas: readonly NodeId[] = [],
): ShardMap {
  return {
    epoch: asEpoch(epoch),
    shards: shardSlots(primaries.length).map((slots, index): Shard => {
      const primary = primaries[index];
      return {
        id: asShardId(index),
        ...slots,
        primary,
        replicas: replicas.filter((id) => id !== primary),
        learners: [],
        epoch: asEpoch(epoch),
      };
    }),
  };
}

export function tenantOf(name: string, number: number, settings: Partial<Tenant> = {}): Tenant {
  return {
    name,
    number,
    policy: 'lru',
    replicas: 1,
    ack: 'primary',
    maxUnreplicated: {},
    createdAtMs: 1,
    ...settings,
  };
}

export function namespaceOf(tenant: string, name: string, number: number): Namespace {
  return { tenant, name, number, createdAtMs: 1 };
}

/** A complete push, not a delta. */
export function tenantsPush(
  revision: number,
  tenants: readonly Tenant[],
  namespaces: readonly Namespace[],
): Push<'tenants'> {
  return {
    since: asRevision(0),
    revision: asRevision(revision),
    tenants: [...tenants],
    namespaces: [...namespaces],
    removedTenants: [],
    removedNamespaces: [],
    namespaceNext: Math.max(0, ...namespaces.map(({ number }) => number)) + 1,
  };
}
