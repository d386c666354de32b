/**
 * The append messages in flight to one follower: a window limited by count and by bytes.
 *
 * Each message is identified by its last index. Acknowledging an index frees that message and all
 * earlier ones.
 */
import { invariant } from '../base/runtime/invariant.ts';
import type { Index } from './types.ts';

export class Inflights {
  readonly #messagesMax: number;
  readonly #bytesMax: number;
  readonly #window: Array<{ readonly last: Index; readonly bytes: number }> = [];
  #bytes = 0;

  constructor(messagesMax: number, bytesMax: number) {
    this.#messagesMax = messagesMax;
    this.#bytesMax = bytesMax;
  }

  get count(): number {
    return this.#window.length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The byte limit is soft: the message that crosses it is still sent. */
  get isFull(): boolean {
    return this.#window.length >= this.#messagesMax || this.#bytes >= this.#bytesMax;
  }

  add(last: Index, bytes: number): void {
    invariant(!this.isFull, 'a message was added to a full window');
    invariant(
      this.#window.length === 0 || this.#window[this.#window.length - 1].last <= last,
      'a message was sent out of index order',
    );
    this.#window.push({ last, bytes });
    this.#bytes += bytes;
  }

  freeThrough(index: Index): void {
    let freed = 0;
    while (freed < this.#window.length && this.#window[freed].last <= index) {
      this.#bytes -= this.#window[freed].bytes;
      freed++;
    }
    this.#window.splice(0, freed);
  }

  /** Frees one slot, in case a response was lost. */
  freeFirst(): void {
    if (this.#window.length > 0) this.freeThrough(this.#window[0].last);
  }

  clear(): void {
    this.#window.length = 0;
    this.#bytes = 0;
  }
}
