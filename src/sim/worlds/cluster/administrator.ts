/**
 * A simulated administrator process. It sends admin calls to the meta leader one at a time,
 * ignoring failures, and resumes paused moves when the fault phase ends.
 */
import { z } from 'zod';
import { RpcClient, type RpcOutcome } from '../../../rpc/index.ts';
import type { Address, Runtime } from '../../../base/runtime/index.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import type { AdminOperation } from './scenario.ts';

export interface AdministratorOptions {
  readonly simulation: Simulation;
  readonly addresses: readonly Address[];
  readonly operations: readonly AdminOperation[];
  /** Whether to undrain nodes after the fault phase, because some tenants need their replicas. */
  readonly undrains: boolean;
  /** Executes the operations that start or stop a process, which are not admin calls. */
  perform(operation: Extract<AdminOperation, { kind: 'join' | 'stop' }>): void;
}

const TIMEOUT_MS = 2000;
const CONNECT_TIMEOUT_MS = 500;
const CLEANUP_INTERVAL_MS = 500;

export class Administrator {
  readonly #options: AdministratorOptions;
  readonly #waiting: AdminOperation[];
  #isCleaningUp = false;

  constructor(options: AdministratorOptions) {
    this.#options = options;
    this.#waiting = [...options.operations];
  }

  /** The process's entry point. After a restart it continues with the remaining operations. */
  run(runtime: Runtime): void {
    const { addresses } = this.#options;
    const client = new RpcClient(runtime, { addresses, connectTimeoutMs: CONNECT_TIMEOUT_MS });
    this.#work(runtime, client);
    this.#cleanUp(runtime, client);
  }

  /** Stops issuing operations, resumes paused moves, and undrains nodes if `undrains` is set. */
  cleanUp(): void {
    this.#isCleaningUp = true;
  }

  #work(runtime: Runtime, client: RpcClient): void {
    const [operation] = this.#waiting;
    if (operation === undefined) return;
    runtime.timers.after(operation.thinkMs, () => {
      if (this.#isCleaningUp) return;
      this.#waiting.shift();
      this.#ask(client, operation, () => this.#work(runtime, client));
    });
  }

  #ask(client: RpcClient, operation: AdminOperation, done: () => void): void {
    const call = (method: string, body: unknown, then = done): void =>
      client.call(method, body, TIMEOUT_MS, (outcome) => {
        this.#note(method, body, outcome);
        then();
      });
    switch (operation.kind) {
      case 'drain':
      case 'undrain':
      case 'remove':
        call(`node.${operation.kind}`, { node: operation.node });
        return;
      case 'failover':
        call('shard.failover', { shard: operation.shard });
        return;
      case 'transfer':
        call('meta.transfer-leader', {});
        return;
      case 'finalize':
        call('upgrade.finalize', {});
        return;
      case 'replicas':
        client.call('tenant.list', {}, TIMEOUT_MS, (outcome) => {
          const names = bodyOf(outcome, tenantsBody)?.tenants.map(({ name }) => name) ?? [];
          const next = (): void => {
            const name = names.pop();
            if (name === undefined) done();
            else call('tenant.update', { name, replicas: operation.count }, next);
          };
          next();
        });
        return;
      case 'rebalance':
        client.call('rebalance.plan', {}, TIMEOUT_MS, (outcome) => {
          const plan = bodyOf(outcome, planBody);
          if (plan === undefined) done();
          else call('rebalance.apply', { plan: plan.plan });
        });
        return;
      case 'split': {
        const selection =
          operation.shard === undefined ? { all: true } : { shard: operation.shard };
        client.call('shard.plan-split', selection, TIMEOUT_MS, (outcome) => {
          const plan = bodyOf(outcome, splitBody);
          if (plan === undefined) done();
          else call('shard.split', { ...selection, ifShards: plan.shardsBefore });
        });
        return;
      }
      case 'pause':
      case 'resume':
      case 'abort':
        client.call('move.list', {}, TIMEOUT_MS, (outcome) => {
          const move = bodyOf(outcome, movesBody)?.moves[0];
          if (move === undefined) done();
          else call(`move.${operation.kind}`, { move: move.id });
        });
        return;
      case 'join':
      case 'stop':
        this.#options.perform(operation);
        done();
    }
  }

  #cleanUp(runtime: Runtime, client: RpcClient): void {
    runtime.timers.after(CLEANUP_INTERVAL_MS, () => {
      this.#cleanUp(runtime, client);
      if (!this.#isCleaningUp) return;
      client.call('move.list', {}, TIMEOUT_MS, (outcome) => {
        for (const move of bodyOf(outcome, movesBody)?.moves ?? []) {
          if (move.isPaused) client.call('move.resume', { move: move.id }, TIMEOUT_MS, () => {});
        }
      });
      if (!this.#options.undrains) return;
      client.call('node.list', {}, TIMEOUT_MS, (outcome) => {
        for (const { name, isDraining } of bodyOf(outcome, nodesBody)?.nodes ?? []) {
          if (isDraining) client.call('node.undrain', { node: name }, TIMEOUT_MS, () => {});
        }
      });
    });
  }

  #note(method: string, body: unknown, outcome: RpcOutcome): void {
    const result = outcome.ok ? 'done' : outcome.error.message;
    this.#options.simulation.note(undefined, `${method} ${JSON.stringify(body)}: ${result}`);
  }
}

/** The response fields that the administrator reads. */
const planBody = z.object({ plan: z.int() });
const splitBody = z.object({ shardsBefore: z.int() });
const movesBody = z.object({ moves: z.array(z.object({ id: z.int(), isPaused: z.boolean() })) });
const tenantsBody = z.object({ tenants: z.array(z.object({ name: z.string() })) });
const nodesBody = z.object({
  nodes: z.array(z.object({ name: z.string(), isDraining: z.boolean() })),
});

function bodyOf<Body>(outcome: RpcOutcome, schema: z.ZodType<Body>): Body | undefined {
  return outcome.ok ? schema.parse(outcome.body) : undefined;
}
