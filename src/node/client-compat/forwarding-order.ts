/**
 * Keeps one client's forwarded requests in order. Those of another protocol version, database or user
 * take another connection, so they wait until the earlier ones are answered.
 */
import { OutputBuffer } from '../../base/runtime/index.ts';
import type { Forwarded } from './forwarder.ts';

type Write = (out: OutputBuffer) => void;

export interface Forward {
  /** Equal for requests that share their connections. */
  readonly context: string;
  readonly send: (write: Write, done: (outcome: Forwarded) => void) => void;
  readonly write: Write;
  readonly done: (outcome: Forwarded) => void;
}

export class ForwardingOrder {
  #context = '';
  #unanswered = 0;
  readonly #waiting: Forward[] = [];

  add(forward: Forward): void {
    const isInTurn = this.#unanswered === 0 || forward.context === this.#context;
    if (isInTurn && this.#waiting.length === 0) return this.#send(forward);
    // The request's arguments are valid only now.
    const copy = new OutputBuffer(256);
    forward.write(copy);
    this.#waiting.push({ ...forward, write: (out) => out.append(copy.view()) });
  }

  #send({ context, send, write, done }: Forward): void {
    this.#context = context;
    this.#unanswered++;
    send(write, (outcome) => {
      this.#unanswered--;
      // A later request must not overtake one that may still be executed, or be sent again.
      const dropped = outcome instanceof Uint8Array ? [] : this.#waiting.splice(0);
      this.#sendWaiting();
      done(outcome);
      for (const other of dropped) other.done(outcome);
    });
  }

  #sendWaiting(): void {
    if (this.#unanswered > 0 || this.#waiting.length === 0) return;
    const [{ context }] = this.#waiting;
    const count = this.#waiting.findIndex((it) => it.context !== context);
    for (const next of this.#waiting.splice(0, count === -1 ? Infinity : count)) this.#send(next);
  }
}
