/**
 * A TCP proxy between the processes of a cluster, which can simulate partitions.
 *
 * Each process listens on 127.0.0.1 and announces 127.0.0.2 with the same port, where this proxy
 * listens. Data blocked by a partition is delivered when it heals, as with TCP.
 *
 * It runs in its own thread. In the test's thread, each long event loop turn of a client would
 * partition all processes from each other, for seconds on a busy machine.
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

/** The host that the processes announce. */
export const PROXY_HOST = '127.0.0.2';

/** The connections to block. */
export interface Cut {
  /** The ID of the node whose outgoing connections are blocked. */
  readonly node: string;
  /** Its ports on which incoming connections are blocked. */
  readonly ports: readonly number[];
}

/** A message to the thread. It acknowledges `forward` once it is listening. */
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

  /** Blocks all traffic between the node and the others, in both directions. */
  cut(cut: Cut): void {
    this.#order({ kind: 'cut', cut });
  }

  /** Ends the partition, and delivers the queued data. */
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
