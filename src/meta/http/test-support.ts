/** Stub nodes and helpers for tests of the admin API over real sockets. */
import { setTimeout as sleep } from 'node:timers/promises';
import { nodeIdOfName, roleOf, type NodeFacts } from '../../model/index.ts';
import { RpcClient, type RpcOutcome } from '../../base/rpc/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { MetaPeer } from '../index.ts';
import { heartbeatFrom, shardReport } from '../fleet/test-support.ts';

export const BOOT_ID = '0123456789abcdef';

export async function until(isSo: () => boolean | Promise<boolean>): Promise<void> {
  const deadlineMs = performance.now() + 60_000;
  while (!(await isSo())) {
    if (performance.now() > deadlineMs) throw new Error(`not within a minute: ${String(isSo)}`);
    await sleep(10);
  }
}

/** Stub nodes that register and send heartbeats over real sockets. Names are like `n1`. */
export class HeardNodes {
  readonly #peer: MetaPeer;
  readonly #client: RpcClient;
  readonly #registered = new Set<string>();

  constructor(runtime: Runtime, peer: MetaPeer, token?: string) {
    this.#peer = peer;
    this.#client = new RpcClient(runtime, {
      addresses: [peer.address],
      token,
      connectTimeoutMs: 5000,
    });
  }

  async register(name: string): Promise<void> {
    const port = Number(name.slice(1));
    const facts: NodeFacts = {
      id: nodeIdOfName(name),
      name,
      host: '127.0.0.1',
      port,
      replicationPort: port,
      zone: name,
      machine: name,
      weight: 1,
      memoryBytes: 1024,
      bootId: BOOT_ID,
      version: '1',
    };
    await until(async () => {
      const outcome = await new Promise<RpcOutcome>((resolve) => {
        this.#client.call('node.register', { facts }, 5000, resolve, { isIdempotent: true });
      });
      return outcome.ok;
    });
    this.#registered.add(name);
  }

  /** Sends a heartbeat, if the node has registered. */
  beat(name: string): void {
    if (!this.#registered.has(name)) return;
    const { map, revision } = this.#peer.state;
    const shards = map.shards.flatMap((shard) => {
      const role = roleOf(shard, nodeIdOfName(name));
      return role === undefined ? [] : [shardReport({ shard: shard.id, epoch: shard.epoch, role })];
    });
    const fields = { bootId: BOOT_ID, mapEpoch: map.epoch, tenantsRevision: revision, shards };
    const body = heartbeatFrom(nodeIdOfName(name), { ...fields, memoryBytes: 1024 });
    this.#client.call('node.heartbeat', body, 1000, (outcome) => {
      // On a busy machine its lease may have expired.
      if (!outcome.ok) void this.register(name);
    });
  }

  close(): void {
    this.#client.close();
  }
}

interface Described {
  readonly operationId: string;
  readonly parameters: ReadonlyArray<{
    readonly name?: string;
    readonly in?: string;
    readonly required?: boolean;
  }>;
  readonly requestBody?: {
    readonly content: Readonly<Record<string, { readonly schema: object }>>;
  };
  readonly responses: Readonly<
    Record<string, { readonly content: Readonly<Record<string, { readonly schema: object }>> }>
  >;
}

/** The parts of the OpenAPI document that tests read. */
export interface Document {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Described>>>>;
  readonly components: object;
}
