/**
 * A client process that uses the real RPC client. It executes its operations one at a time, and
 * records their history.
 *
 * A write with an unknown outcome is recorded as such, and the client moves on. An operation that
 * certainly had no effect is retried.
 */
import { RpcClient } from '../../../rpc/index.ts';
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
  /** Histories are checked separately for each key. */
  readonly key: string;
  readonly input: Input;
  readonly calledAt: number;
}

const CONNECT_TIMEOUT_MS = 500;
/** The delay after a refusal, so that a group without a leader is not flooded. */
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

  /** Sends a request. It must call `begin`, and later one of `finish`, `lose` and `again`. */
  protected abstract attempt(request: Request): void;

  /** Whether the operation is a read, which the history omits if its outcome is unknown. */
  protected abstract isRead(input: Input): boolean;

  /** Operations that have no outcome yet. */
  get left(): number {
    return this.#waiting.length + (this.#current === undefined ? 0 : 1);
  }

  /** The program of its process. After a restart it continues with the next operation. */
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

  /** Ends the current operation with an unknown outcome. */
  protected lose(): void {
    this.#forgetCurrent();
    this.#next();
  }

  /** Retries an operation that certainly had no effect. */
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
