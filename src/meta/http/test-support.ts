/** Stub nodes and helpers for tests of the admin API over real sockets. */
import { setTimeout as sleep } from 'node:timers/promises';
import { nodeIdOfName, roleOf, type NodeFacts } from '../../model/index.ts';
import { RpcClient, type RpcOutcome } from '../../rpc/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import { adminCalls } from '../admin/index.ts';
import { openMetaPeer, type MetaPeer, type MetaPeerOptions } from '../index.ts';
import { heartbeatFrom, shardReport } from '../fleet/test-support.ts';

export const BOOT_ID = '0123456789abcdef';

export const ANYWHERE = { host: '127.0.0.1', port: 0 };

/** Opens a peer that serves the admin API. Default: the only peer of a new cluster. */
export function openPeer(runtime: Runtime, own: Partial<MetaPeerOptions> = {}): Promise<MetaPeer> {
  const options = {
    ...{ name: 'm1', cluster: 'test', directory: 'meta', listen: ANYWHERE },
    ...{ shardCount: 4, replicas: 1, initialNodes: 2, makeCalls: adminCalls },
    bootstrap: new Map([['m1', { host: '127.0.0.1', port: 1 }]]),
    ...own,
  };
  return new Promise((resolve, reject) => {
    openMetaPeer(runtime, options, (opening) =>
      opening.error === undefined ? resolve(opening.peer) : reject(opening.error),
    );
  });
}

/** Stub nodes that register over real sockets. Only `n1` and `n2` send heartbeats. */
export class HeardNodes {
  readonly #peer: MetaPeer;
  readonly #client: RpcClient;
  readonly #registered = new Set<string>();
  readonly #heartbeats = setInterval(() => ['n1', 'n2'].map((name) => this.#beat(name)), 100);
  #isClosed = false;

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
    const call = (): Promise<RpcOutcome> =>
      new Promise((resolve) => {
        this.#client.call('node.register', { facts }, 5000, resolve, { isIdempotent: true });
      });
    const deadlineMs = performance.now() + 60_000;
    for (let outcome = await call(); !outcome.ok; outcome = await call()) {
      // Closing fails the heartbeats in flight. Retries would outlive the test file.
      if (this.#isClosed) return;
      if (performance.now() > deadlineMs) throw outcome.error;
      await sleep(10);
    }
    this.#registered.add(name);
  }

  /** Sends a heartbeat, if the node has registered. */
  #beat(name: string): void {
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
    this.#isClosed = true;
    clearInterval(this.#heartbeats);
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
