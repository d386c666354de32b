/** An admin API client for the live view, which polls with short timeouts. */
import type { OperationOutput } from '../../meta/admin/index.ts';
import { RpcClient } from '../../rpc/index.ts';
import type { Address } from '../../base/runtime/index.ts';
import { clock, timers } from '../../base/runtime/node/clock.ts';
import { network } from '../../base/runtime/node/network.ts';
import { random } from '../../base/runtime/node/random.ts';
import { ask } from '../admin/ask.ts';

const CONNECT_MS = 1000;
const READ_MS = 2000;
const WRITE_MS = 5000;
/** Enough for all receipts of one failover. */
const RECEIPTS = 256;
const EVENTS = 50;

export interface ClusterView {
  readonly status: OperationOutput<'cluster.status'>;
  readonly shards: OperationOutput<'shard.list'>['shards'];
  readonly moves: OperationOutput<'move.list'>['moves'];
  /** Newest first, like the events. */
  readonly receipts: OperationOutput<'receipt.list'>['receipts'];
  readonly events: OperationOutput<'event.list'>['events'];
}

export class AdminLine {
  readonly #client: RpcClient;

  constructor(addresses: readonly Address[], token: string | undefined) {
    const runtime = { clock, timers, network, random };
    this.#client = new RpcClient(runtime, { addresses, token, connectTimeoutMs: CONNECT_MS });
  }

  /** @throws {CachectlError} */
  async poll(): Promise<ClusterView> {
    const [status, shards, moves, receipts, events] = await Promise.all([
      ask(this.#client, 'cluster.status', {}, READ_MS),
      ask(this.#client, 'shard.list', {}, READ_MS),
      ask(this.#client, 'move.list', {}, READ_MS),
      ask(this.#client, 'receipt.list', { limit: RECEIPTS }, READ_MS),
      ask(this.#client, 'event.list', { limit: EVENTS }, READ_MS),
    ]);
    return {
      status,
      shards: shards.shards,
      moves: moves.moves,
      receipts: receipts.receipts,
      events: events.events,
    };
  }

  /**
   * @returns the number of moves started
   * @throws {CachectlError} `ERR_CACHECTL_CONFLICT` if the cluster changed after the plan was made
   */
  async rebalance(): Promise<number> {
    const { plan, moves } = await ask(this.#client, 'rebalance.plan', {}, WRITE_MS);
    if (moves.length === 0) return 0;
    const begun = await ask(this.#client, 'rebalance.apply', { plan, actor: 'dev' }, WRITE_MS);
    return begun.moves.length;
  }

  close(): void {
    this.#client.close();
  }
}

/** The error's message, without a stack trace. */
export function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
