/**
 * A minimal in-memory meta leader on the real `RpcServer`. It makes no decisions: its owner sets
 * what it answers and pushes.
 */
import {
  CachectlError,
  EMPTY_SHARD_MAP,
  heartbeatCallSchema,
  LEASE_TIMES,
  registerCallSchema,
  reportCallSchema,
  type HeartbeatCall,
  type MapNode,
  type NodeFacts,
  type NodeId,
  type Push,
  type PushTopic,
  type ReportCall,
  type ShardMap,
} from '../../model/index.ts';
import { RpcServer, type RpcOutcome, type RpcSession } from '../../rpc/index.ts';
import type { Address, Listener, Runtime, SystemError } from '../../base/runtime/index.ts';

const { heartbeatMs, leaseMs, marginMs } = LEASE_TIMES;

export class TableLeader {
  readonly server: RpcServer;
  readonly heartbeats: HeartbeatCall[] = [];
  readonly reports: ReportCall[] = [];
  readonly registered = new Map<NodeId, { facts: NodeFacts; session: RpcSession }>();
  map: ShardMap = EMPTY_SHARD_MAP;
  clusterId = 'c1';
  #listener: Listener | undefined;

  constructor(runtime: Runtime, listen: Address, onError: (error: SystemError) => void) {
    this.server = new RpcServer(runtime, {
      onCall: (session, method, body, answer) => {
        const outcome = this.answer(session, method, body);
        if (outcome !== undefined) answer(outcome);
      },
    });
    runtime.network.listen(listen, {
      onListening: (listener) => (this.#listener = listener),
      onConnection: (connection) => this.server.accept(connection),
      onError,
    });
  }

  /** Undefined until it listens. */
  get address(): Address | undefined {
    return this.#listener?.address;
  }

  close(done: () => void): void {
    this.server.close();
    if (this.#listener === undefined) done();
    else this.#listener.close(done);
  }

  /** Pushes to all registered nodes. */
  push<Topic extends PushTopic>(topic: Topic, body: Push<Topic>): void {
    for (const { session } of this.registered.values()) session.push(topic, body);
  }

  /** Pushes this map to all registered nodes. */
  pushMap(map: ShardMap, nodes: readonly MapNode[] = this.nodes()): void {
    this.map = map;
    this.push('map', { map: { epoch: map.epoch, shards: [...map.shards] }, nodes: [...nodes] });
  }

  nodes(): NodeFacts[] {
    return [...this.registered.values()].map(({ facts }) => facts);
  }

  /** Undefined: the call gets no answer. */
  protected answer(session: RpcSession, method: string, body: unknown): RpcOutcome | undefined {
    switch (method) {
      case 'node.register': {
        const { facts } = registerCallSchema.parse(body);
        this.registered.set(facts.id, { facts, session });
        const { clusterId } = this;
        return { ok: true, body: { clusterId, heartbeatMs, leaseMs: leaseMs - marginMs } };
      }
      case 'node.heartbeat': {
        const call = heartbeatCallSchema.parse(body);
        this.heartbeats.push(call);
        return { ok: true, body: { mapEpoch: this.map.epoch } };
      }
      case 'node.report':
        this.reports.push(reportCallSchema.parse(body));
        return { ok: true, body: {} };
      case 'node.busy':
      case 'node.leave':
      case 'node.losses':
      case 'node.interruptions':
      case 'node.details':
      case 'node.hot-keys':
      case 'node.request-times':
      case 'node.work':
      case 'node.guardrails':
      case 'node.curves':
      case 'node.workloads':
      case 'node.refusals':
        return { ok: true, body: {} };
      case 'shard.failover': {
        const message = 'the shard has no living replica';
        return { ok: false, error: new CachectlError('ERR_CACHECTL_CONFLICT', message) };
      }
      case 'node.rejoin':
        return { ok: false, error: new CachectlError('ERR_CACHECTL_CONFLICT', 'not restored') };
      default:
        throw new Error(`no such call: ${method}`);
    }
  }
}
