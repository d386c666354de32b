/** What the tests of this folder share: a meta leader, and what it pushes. */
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
import type { RpcOutcome, RpcSession } from '../../base/rpc/index.ts';
import type { Address, Runtime } from '../../base/runtime/index.ts';
import { TableLeader } from '../warm-up/table-leader.ts';

/** A meta leader that does as a test tells it. */
export class TestLeader extends TableLeader {
  readonly left: NodeId[] = [];
  /** How often it was asked to have a replica take over. */
  switches = 0;
  beginsSwitches = false;
  /** Whether it answers what nodes tell of themselves. */
  hearsDetails = true;
  readonly serviceLevels: Array<ServiceLevelsCall['levels']> = [];
  readonly details: NodeDetailsCall[] = [];
  readonly guardrailHits: Array<GuardrailsCall['hits'][number]> = [];
  readonly interruptions: Interruption[] = [];
  /** What each node has told last. */
  readonly works = new Map<NodeId, WorkCall>();
  /** What registrations are answered with; undefined: they are taken. */
  refusal: CachectlError | undefined;
  /** Undefined: the heartbeat is taken, and the answer never comes. */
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
      if (!this.hearsDetails) return undefined;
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

/** A map of as many shards as there are primaries; `replicas` of all of them. */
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

/** All there is, as of a revision. */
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
