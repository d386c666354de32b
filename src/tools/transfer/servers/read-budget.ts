/**
 * Limits the bytes of replies that a server has to buffer for a transfer.
 *
 * Redis executes every pipelined command that it has read before it sends a reply, and counts those
 * replies against `maxmemory`. So the limit follows the free memory of the fullest node, and is
 * lowered permanently when the server evicts keys or drops a connection.
 */
import { freeBytesOf, headroomOf, type Role } from './headroom.ts';
import { sumOf, type Info } from './info.ts';

const BYTES_MAX = 4 * 1024 * 1024;
/** Replies of this size fit the buffer that a connection has anyway. */
const BYTES_MIN = 8 * 1024;
/** The minimum where an eviction is impossible or allowed. */
const HARMLESS_BYTES_MIN = 64 * 1024;
/** Free memory is sampled, and other clients need it too. */
const FREE_SHARE = 1 / 8;
/** `DUMP` serializes a value, and then copies it to the reply. */
const DUMP_COPIES = 2;
const SMALL_KEY_BYTES = 2048;

export class ReadBudget {
  /** The number of transfers that use the server at the same time, each with its own budget. */
  sharers = 1;
  readonly #role: Role;
  readonly #allowsEviction: boolean;
  #headroomBytes = Infinity;
  #ceilingBytes = BYTES_MAX;
  #freeBytes = Infinity;
  #usedBytes = 0;
  #bytesInFlight = 0;
  readonly #waiting: Array<{ readonly bytes: number; readonly resolve: () => void }> = [];

  constructor(role: Role = 'source', allowsEviction = false) {
    this.#role = role;
    this.#allowsEviction = allowsEviction;
  }

  /** What this transfer can make the fullest node allocate without an eviction. Infinity if that is no concern. */
  get headroomBytes(): number {
    return this.#allowsEviction ? Infinity : this.#headroomBytes / this.sharers;
  }

  get bytesMax(): number {
    const { headroomBytes } = this;
    const share = Math.min(this.#freeBytes, headroomBytes) * FREE_SHARE;
    const bytesMin = headroomBytes === Infinity ? HARMLESS_BYTES_MIN : BYTES_MIN;
    return Math.max(bytesMin, Math.min(this.#ceilingBytes, share));
  }

  /** A larger value cannot be read without making the server evict keys. */
  get valueBytesMax(): number {
    return Math.max(BYTES_MIN, (this.headroomBytes - this.bytesMax) / DUMP_COPIES);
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
    const all = [...infos];
    this.#usedBytes = sumOf(all, 'used_memory');
    this.#freeBytes = Math.min(...all.map(freeBytesOf));
    this.#headroomBytes = Math.min(...all.map((info) => headroomOf(info, this.#role)));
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
