/**
 * The network between the processes of a cluster, as connections that can be cut.
 *
 * Each process listens on 127.0.0.1 and is known by 127.0.0.2, on the same port: there, this
 * forwards. What a cut holds back arrives when it is healed, as TCP has it.
 *
 * It runs in a thread of its own. In the test's, each long turn of a client would cut all processes
 * off from each other: on a busy machine for seconds.
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

/** By this host the processes are known. */
export const PROXY_HOST = '127.0.0.2';

/** Which connections pass nothing. */
export interface Cut {
  /** The id of the node that reaches nobody. */
  readonly node: string;
  /** Its ports at which nobody reaches it. */
  readonly ports: readonly number[];
}

/** What the thread is told. It answers `forward`, once it listens. */
export type Order =
  | { readonly kind: 'forward'; readonly host: string; readonly port: number }
  | { readonly kind: 'cut'; readonly cut: Cut }
  | { readonly kind: 'heal' };

export class FaultProxy implements AsyncDisposable {
  readonly #thread = new Worker(new URL('fault-proxy-thread.ts', import.meta.url));

  /** Forwards this port. One call at a time. */
  async forward(port: number): Promise<void> {
    this.#order({ kind: 'forward', host: PROXY_HOST, port });
    await once(this.#thread, 'message');
  }

  /** From now on nothing passes between the node and others, in either direction. */
  cut(cut: Cut): void {
    this.#order({ kind: 'cut', cut });
  }

  /** All that was held back goes on its way. */
  heal(): void {
    this.#order({ kind: 'heal' });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#thread.terminate();
  }

  #order(order: Order): void {
    this.#thread.postMessage(order, []);
  }
}
