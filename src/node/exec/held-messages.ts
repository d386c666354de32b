/**
 * The Pub/Sub messages and keyspace events of a running transaction, script or long command. They are
 * sent when it ends, so that no subscriber acts on half of it.
 */
import { atOnce, type Work } from './work.ts';

/** Above this they are sent early, because nothing may refuse a script that has written. */
const BYTES_MAX = 16 * 1024 * 1024;
const OVERHEAD_BYTES = 256;

export class HeldMessages {
  /** Whether a reply has counted subscribers, so that they must not change. */
  areCounted = false;
  /** Whether a transaction has changed subscriptions, which others must not notice yet. */
  hasSubscribed = false;
  /** Whether it has begun to send, so that no other message may come between. */
  hasSent = false;
  readonly #sends: Array<() => Work> = [];
  #bytes = 0;
  #names: Set<string> | undefined;

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  /** Whether they should be sent before the next slice. */
  get isFull(): boolean {
    return this.#bytes > BYTES_MAX;
  }

  add(bytes: number, send: () => Work): void {
    // The request cannot be suspended.
    if (this.#bytes > 2 * BYTES_MAX) atOnce(this.send());
    this.#sends.push(send);
    this.#bytes += bytes + OVERHEAD_BYTES;
  }

  /** Adds it unless one of that name is waiting. */
  addOnce(name: string, send: () => Work): void {
    if (this.#names?.has(name) === true) return;
    this.add(name.length, send);
    (this.#names ??= new Set()).add(name);
  }

  *send(): Work {
    this.#bytes = 0;
    this.#names = undefined;
    this.hasSent = true;
    for (const send of this.#sends.splice(0)) yield* send();
  }

  discard(): void {
    this.#bytes = this.#sends.length = 0;
    this.#names = undefined;
  }
}
