/**
 * Writes keys in a loop, and tracks the value that each must have. Each write checks the value that
 * it replaces; otherwise it would hide a loss before the key is read.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from 'ioredis';

const KEYS = 8000;
const VALUE = 'x'.repeat(1000);
const AT_ONCE = 50;

export class KnownWrites {
  /** The approximate size of all values. */
  static readonly bytes = KEYS * VALUE.length;
  isOver = false;
  readonly #client: Cluster;
  /** By key: the numbers of its last acknowledged write and of its last attempt. */
  readonly #writes = new Map<string, { acknowledged: number; last: number }>();
  /** Keys found missing or stale since the last check. */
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

  /** Reads all keys, and reports the losses that it or the writes found since the last check. */
  async look(): Promise<{ readonly message: string; readonly isWhole: boolean }> {
    for (const [key, { acknowledged }] of this.#writes) {
      this.#compare(key, await this.#client.get(key), acknowledged);
    }
    const [missing, old] = [this.#missing.size, this.#old.size];
    this.#missing.clear();
    this.#old.clear();
    const calls = `${this.#failures} of ${this.#calls} writes failed`;
    const message = `${missing} of ${KEYS} keys missing, ${old} older than acknowledged; ${calls}`;
    return { message, isWhole: missing + old === 0 };
  }
}
