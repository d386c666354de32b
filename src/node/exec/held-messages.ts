/**
 * The Pub/Sub messages and keyspace events of a running transaction or script. They are sent when it
 * ends, so that no subscriber acts on half of it.
 */

/** Above this they are sent early, because nothing may refuse a script that has written. */
const BYTES_MAX = 16 * 1024 * 1024;
const OVERHEAD_BYTES = 256;

export class HeldMessages {
  readonly #sends: Array<() => void> = [];
  #bytes = 0;

  add(bytes: number, send: () => void): void {
    this.#sends.push(send);
    this.#bytes += bytes + OVERHEAD_BYTES;
    if (this.#bytes > BYTES_MAX) this.send();
  }

  send(): void {
    if (this.#bytes === 0) return;
    this.#bytes = 0;
    for (const send of this.#sends.splice(0)) send();
  }

  discard(): void {
    this.#bytes = this.#sends.length = 0;
  }
}
