/**
 * Writes one key after another, and knows what each must have. Each write looks at what it replaces:
 * else it would cover up a loss before anybody has read the key.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from 'ioredis';

const KEYS = 8000;
const VALUE = 'x'.repeat(1000);
const AT_ONCE = 50;

export class KnownWrites {
  /** What all keys take, about. */
  static readonly bytes = KEYS * VALUE.length;
  isOver = false;
  readonly #client: Cluster;
  /** By key: the number of its last write that was acknowledged, and of its last one. */
  readonly #writes = new Map<string, { acknowledged: number; last: number }>();
  /** Keys that were found so since the last look. */
  readonly #missing = new Set<string>();
  readonly #old = new Set<string>();
  #failures = 0;
  #calls = 0;

  constructor(client: Cluster) {
    this.#client = client;
  }

  async fill(): Promise<void> {
    for (let first = 0; first < KEYS; first += AT_ONCE) {
      await Promise.all(Array.from({ length: AT_ONCE }, async (_, i) => this.#write(first + i)));
    }
  }

  async run(): Promise<void> {
    for (let number = 0; !this.isOver; number++) {
      await this.#write(number % KEYS);
      await sleep(2);
    }
  }

  async #write(number: number): Promise<void> {
    const key = `key:${number}`;
    const write = this.#writes.get(key) ?? { acknowledged: 0, last: 0 };
    this.#writes.set(key, write);
    const own = ++write.last;
    this.#calls++;
    try {
      const replaced = await this.#client.set(key, `${own} ${VALUE}`, 'GET');
      this.#compare(key, replaced, write.acknowledged);
      write.acknowledged = own;
    } catch {
      this.#failures++;
    }
  }

  #compare(key: string, value: string | null, acknowledged: number): void {
    if (acknowledged === 0) return;
    if (value === null) this.#missing.add(key);
    else if (Number.parseInt(value, 10) < acknowledged) this.#old.add(key);
  }

  /** Reads all of them, and adds what writes have found since the last look. */
  async look(): Promise<{ readonly words: string; readonly isWhole: boolean }> {
    for (const [key, { acknowledged }] of this.#writes) {
      this.#compare(key, await this.#client.get(key), acknowledged);
    }
    const [missing, old] = [this.#missing.size, this.#old.size];
    this.#missing.clear();
    this.#old.clear();
    const calls = `${this.#failures} of ${this.#calls} writes failed`;
    const words = `${missing} of ${KEYS} keys missing, ${old} older than acknowledged; ${calls}`;
    return { words, isWhole: missing + old === 0 };
  }
}
