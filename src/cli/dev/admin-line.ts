/** An admin API client for the live view, which polls with short timeouts. */
import { CachectlError } from '../../model/errors.ts';
import type { OperationInput, OperationName, OperationOutput } from '../../meta/admin/index.ts';
import { RpcClient, type RpcOutcome } from '../../base/rpc/index.ts';
import type { Address } from '../../base/runtime/index.ts';
import { clock, timers } from '../../base/runtime/node/clock.ts';
import { network } from '../../base/runtime/node/network.ts';
import { random } from '../../base/runtime/node/random.ts';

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
      this.#ask('cluster.status', {}, READ_MS),
      this.#ask('shard.list', {}, READ_MS),
      this.#ask('move.list', {}, READ_MS),
      this.#ask('receipt.list', { limit: RECEIPTS }, READ_MS),
      this.#ask('event.list', { limit: EVENTS }, READ_MS),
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
    const { plan, moves } = await this.#ask('rebalance.plan', {}, WRITE_MS);
    if (moves.length === 0) return 0;
    const begun = await this.#ask('rebalance.apply', { plan, actor: 'dev' }, WRITE_MS);
    return begun.moves.length;
  }

  close(): void {
    this.#client.close();
  }

  async #ask<Name extends OperationName>(
    name: Name,
    input: OperationInput<Name>,
    timeoutMs: number,
  ): Promise<OperationOutput<Name>> {
    const outcome = await new Promise<RpcOutcome>((resolve) => {
      this.#client.call(name, input, timeoutMs, resolve);
    });
    if (!outcome.ok) throw outcome.error;
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- both ends use one operation table
    return outcome.body as OperationOutput<Name>;
  }
}

/** The error's message, without a stack trace. */
export function reasonOf(error: unknown): string {
  if (error instanceof CachectlError) return error.message;
  return error instanceof Error ? error.message : String(error);
}
