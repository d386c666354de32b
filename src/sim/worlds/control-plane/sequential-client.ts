/**
 * A client that is a process of its own with the real RPC client: it carries out its operations one
 * after another, and remembers what it was told.
 *
 * A write of which nobody knows what came is part of the history as such, and the client goes on;
 * what was surely not done is done again until it has an outcome.
 */
import { RpcClient } from '../../../base/rpc/index.ts';
import type { Address, Runtime } from '../../../base/runtime/index.ts';
import type { Operation } from '../../checkers/linearizability-model.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import type { Revisions } from './revisions.ts';

export interface SequentialClientOptions<Request> {
  readonly simulation: Simulation;
  readonly name: string;
  readonly operations: readonly Request[];
  readonly addresses: readonly Address[];
  readonly timeoutMs: number;
  readonly revisions: Revisions;
}

interface Attempt<Input> {
  /** What the operation is about: histories are judged key by key. */
  readonly key: string;
  readonly input: Input;
  readonly calledAt: number;
}

const CONNECT_TIMEOUT_MS = 500;
/** After a refusal, so that a group without a leader is not flooded. */
const RETRY_MS = 100;

export abstract class SequentialClient<
  Request extends { readonly thinkMs: number },
  Input extends { readonly kind: string },
  Output,
> {
  readonly history: Array<Operation<Input, Output>> = [];
  protected readonly options: SequentialClientOptions<Request>;
  protected rpc: RpcClient | undefined;
  readonly #waiting: Request[];
  #current: Attempt<Input> | undefined;
  #runtime: Runtime | undefined;

  constructor(options: SequentialClientOptions<Request>) {
    this.options = options;
    this.#waiting = [...options.operations];
  }

  /** Sends one; `begin` comes first, and then one of `finish`, `lose` and `again`. */
  protected abstract attempt(request: Request): void;

  /** Whether it is of no interest that nobody knows what came of it. */
  protected abstract isRead(input: Input): boolean;

  /** Operations that have no outcome yet. */
  get left(): number {
    return this.#waiting.length + (this.#current === undefined ? 0 : 1);
  }

  /** The program of its process: goes on where its life before has ended. */
  run(runtime: Runtime): void {
    this.#forgetCurrent();
    this.#runtime = runtime;
    this.rpc = new RpcClient(runtime, {
      addresses: this.options.addresses,
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
    });
    this.#next();
  }

  /** Adds an operation after all others. */
  add(request: Request): void {
    this.#waiting.push(request);
    if (this.left === 1) this.#next();
  }

  #next(): void {
    const [request] = this.#waiting;
    if (request !== undefined) this.#later(request.thinkMs);
  }

  #later(delayMs: number): void {
    const runtime = this.#runtime;
    runtime?.timers.after(delayMs, () => {
      const request = runtime === this.#runtime ? this.#waiting.shift() : undefined;
      if (request !== undefined) this.attempt(request);
    });
  }

  protected begin(key: string, input: Input): void {
    this.#current = { key, input, calledAt: this.options.simulation.queue.nowUs };
  }

  protected finish(output: Output): void {
    if (this.#current !== undefined) {
      const returned = { at: this.options.simulation.queue.nowUs, output };
      this.history.push({ ...this.#operation(this.#current), returned });
    }
    this.#current = undefined;
    this.#next();
  }

  /** Nobody knows what came of it. */
  protected lose(): void {
    this.#forgetCurrent();
    this.#next();
  }

  /** Surely nothing came of it. */
  protected again(request: Request): void {
    this.#current = undefined;
    this.#waiting.unshift(request);
    this.#later(RETRY_MS);
  }

  #forgetCurrent(): void {
    const current = this.#current;
    this.#current = undefined;
    if (current !== undefined && !this.isRead(current.input)) {
      this.history.push(this.#operation(current));
    }
  }

  #operation(attempt: Attempt<Input>): Operation<Input, Output> {
    return { client: this.options.name, ...attempt };
  }
}
