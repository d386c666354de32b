/**
 * Limits the bytes of replies that a server has to buffer for a transfer.
 *
 * Redis executes every pipelined command that it has read before it sends a reply, and counts those replies
 * against `maxmemory`. So the limit follows the free memory of the fullest node, and is lowered for good when
 * the server evicts keys or drops a connection.
 */
import { sumOf, type Info } from './info.ts';

const BYTES_MAX = 4 * 1024 * 1024;
/** About what a connection costs anyway. */
const BYTES_MIN = 64 * 1024;
/** Free memory is sampled, and other clients need it too. */
const FREE_SHARE = 1 / 8;
/** A cache is normally full. A value up to this size, or this share of its memory, displaces next to nothing. */
const NEGLIGIBLE_BYTES = 256 * 1024;
const NEGLIGIBLE_SHARE = 0.001;
const SMALL_KEY_BYTES = 2048;

export class ReadBudget {
  /** A larger value cannot be read without making the server evict keys. */
  valueBytesMax = Infinity;
  #ceilingBytes = BYTES_MAX;
  #freeBytes = Infinity;
  #usedBytes = 0;
  #bytesInFlight = 0;
  readonly #waiting: Array<{ readonly bytes: number; readonly resolve: () => void }> = [];

  get bytesMax(): number {
    return Math.max(BYTES_MIN, Math.min(this.#ceilingBytes, this.#freeBytes * FREE_SHARE));
  }

  /**
   * The size to assume for each of a random sample of keys, where measuring them would be a waste: it adds
   * half to the server's work for small keys. Undefined unless even a copy of all its data would fit.
   *
   * @param count the number of keys that the sample is from
   */
  averageBytes(count: number): number | undefined {
    const average = this.#usedBytes / count;
    const isAmple = this.#ceilingBytes === BYTES_MAX && this.#freeBytes >= this.#usedBytes;
    return isAmple && average > 0 && average <= SMALL_KEY_BYTES ? average : undefined;
  }

  observe(infos: Iterable<Info>): void {
    this.#freeBytes = this.valueBytesMax = Infinity;
    this.#usedBytes = 0;
    for (const info of infos) {
      const field = (name: string): number => sumOf([info], name);
      const limit = field('maxmemory');
      this.#usedBytes += field('used_memory');
      // cachectl keeps replies outside the memory of its keys, and a replica ignores its limit.
      if (limit === 0 || info.get('server_name') === 'cachectl' || info.get('role') === 'slave') {
        continue;
      }
      const free = limit - field('used_memory') + field('mem_not_counted_for_evict');
      this.#freeBytes = Math.min(this.#freeBytes, free);
      if (info.get('maxmemory_policy') === 'noeviction') continue;
      const harmless = Math.max(free - this.bytesMax, NEGLIGIBLE_BYTES, limit * NEGLIGIBLE_SHARE);
      this.valueBytesMax = Math.min(this.valueBytesMax, harmless);
    }
  }

  shrink(): void {
    this.#ceilingBytes = this.bytesMax / 2;
  }

  /** Runs a request for this many bytes once they fit. One that is above the limit runs alone. */
  async spend<T>(bytes: number, request: () => Promise<T>): Promise<T> {
    await new Promise<void>((resolve) => {
      this.#waiting.push({ bytes, resolve });
      this.#admit();
    });
    try {
      return await request();
    } finally {
      this.#bytesInFlight -= bytes;
      this.#admit();
    }
  }

  #admit(): void {
    for (let next = this.#waiting.at(0); next !== undefined; next = this.#waiting.at(0)) {
      if (this.#bytesInFlight > 0 && this.#bytesInFlight + next.bytes > this.bytesMax) return;
      this.#bytesInFlight += next.bytes;
      this.#waiting.shift();
      next.resolve();
    }
  }
}
