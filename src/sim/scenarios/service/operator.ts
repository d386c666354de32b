/** A simulated process that sends the timeline's admin requests to the cluster. */
import { z } from 'zod';
import { RpcClient } from '../../../rpc/index.ts';
import type { Address, Runtime } from '../../../base/runtime/index.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import type { ServiceOperation } from './operation.ts';
import { transportOf } from './transport.ts';

type Asked = Extract<ServiceOperation, { kind: 'ask' | 'rebalance' | 'split' }>;

const TIMEOUT_MS = 2000;
const CONNECT_TIMEOUT_MS = 500;
const AGAIN_MS = 250;
/** Failed requests are retried, because elections and failure detection take time. */
const TRIES_MAX = 20;

const planBody = z.object({ plan: z.int() });
const splitBody = z.object({ shardsBefore: z.int() });

export class Operator {
  readonly #simulation: Simulation;
  readonly #addresses: readonly Address[];
  readonly #seeds: readonly Address[];
  #client: RpcClient | undefined;
  #runtime: Runtime | undefined;

  /**
   * @param addresses the meta peers
   * @param seeds the nodes
   */
  constructor(simulation: Simulation, addresses: readonly Address[], seeds: readonly Address[]) {
    this.#simulation = simulation;
    this.#addresses = addresses;
    this.#seeds = seeds;
  }

  /** The entry point of the process. */
  run(runtime: Runtime): void {
    this.#runtime = runtime;
    this.#client = new RpcClient(runtime, {
      addresses: this.#addresses,
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
    });
  }

  ask(operation: Asked, triesLeft = TRIES_MAX): void {
    if (operation.kind === 'ask') {
      // A transfer to the current leader is refused. A retry would undo a later election.
      const retries = operation.method === 'meta.transfer-leader' ? 0 : triesLeft;
      this.#call(operation.method, operation.body, () => this.#again(operation, retries));
      return;
    }
    if (operation.kind === 'split') {
      const selection = operation.shard === undefined ? { all: true } : { shard: operation.shard };
      const onPlan = (plan: unknown): void => {
        // With this condition a retry cannot split again.
        const body = { ...selection, ifShards: splitBody.parse(plan).shardsBefore };
        const { id, client, atMs } = operation;
        this.ask({ id, client, atMs, kind: 'ask', method: 'shard.split', body }, triesLeft);
      };
      this.#call('shard.plan-split', selection, () => this.#again(operation, triesLeft), onPlan);
      return;
    }
    this.#call(
      'rebalance.plan',
      {},
      () => this.#again(operation, triesLeft),
      (body) =>
        this.#call('rebalance.apply', { plan: planBody.parse(body).plan }, () =>
          this.#again(operation, triesLeft),
        ),
    );
  }

  /** Sets the TTL of the keys to `afterMs`. */
  expire(user: string, keys: readonly string[], afterMs: number): void {
    if (this.#runtime === undefined) return;
    const router = transportOf(this.#runtime, { via: 'nodes', addresses: this.#seeds, user });
    router.open((error) => {
      if (error !== undefined) this.#simulation.note(undefined, `expire: ${error.message}`);
      for (const key of error === undefined ? keys : []) {
        const args = ['PEXPIRE', key, String(afterMs)];
        router.call(
          key,
          args,
          TIMEOUT_MS,
          () => {},
          () => {},
        );
      }
    });
  }

  #again(operation: Asked, triesLeft: number): void {
    if (triesLeft === 0) return;
    this.#runtime?.timers.after(AGAIN_MS, () => this.ask(operation, triesLeft - 1));
  }

  #call(
    method: string,
    body: unknown,
    onError: () => void,
    onAnswer?: (body: unknown) => void,
  ): void {
    this.#client?.call(method, body, TIMEOUT_MS, (outcome) => {
      const message = outcome.ok ? 'done' : outcome.error.message;
      this.#simulation.note(undefined, `${method} ${JSON.stringify(body)}: ${message}`);
      if (outcome.ok) onAnswer?.(outcome.body);
      else onError();
    });
  }
}
