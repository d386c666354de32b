/**
 * Delays the writes that could make a server evict keys.
 *
 * Each write is charged as if it replaced nothing, because the old value exists until the new one
 * is complete. Only when the charges have used up the server's headroom does it wait for the writes
 * in flight, and measure again. So a server with ample free memory gets no extra requests.
 */
import { CachectlError } from '../../../model/index.ts';
import type { RdbEntry } from '../../../base/rdb/index.ts';
import { readInfos, type Info, type Server } from '../servers/index.ts';

export const NO_MEMORY =
  'too large to write without evicting keys (raise maxmemory, or pass --allow-eviction)';

/** For a query buffer that grows, and a block of replies. */
const BUFFER_BYTES = 40 * 1024;
/** With less free memory than this, report a full server instead of a value that is too large. */
const FULL_BYTES = 16 * 1024;
const KEY_BYTES = 192;
/** An element of a hash table or skip list, or a node of a list. */
const ELEMENT_BYTES = 128;
/** The allocator rounds a size up by at most a quarter. */
const ROUNDING = 1.25;
/** A compact encoding or a stream is not counted, and can be converted to a larger one. */
const UNCOUNTED_FACTOR = 4;
const BUCKET_BYTES = 8;

/** A hash table of keys or of TTLs, which doubles when it is full. */
interface Table {
  readonly keysLeft: number;
  readonly growthBytes: number;
}

/** What a server allocates for this key: the request in its query buffer, and the new value. */
export function writeCostOf(entry: RdbEntry): number {
  const { key, size, form, type } = entry;
  let stored = size;
  if (form?.isCounted === true) {
    const reader = entry.open();
    if (form.hasEarliest) reader.time();
    stored += (reader.length() || 0) * ELEMENT_BYTES;
  } else if (type !== 'string') stored *= UNCOUNTED_FACTOR;
  return KEY_BYTES + (2 * (key.end - key.start) + size + stored) * ROUNDING;
}

export class WriteBudget {
  readonly #server: Server;
  readonly #writes = new Set<Promise<unknown>>();
  #turn: Promise<unknown> = Promise.resolve();
  #tables: readonly Table[] = [];
  #leftBytes = 0;
  #bytesInFlight = 0;
  /** Keys that were written since the last measurement. */
  #keys = 0;

  constructor(server: Server) {
    this.#server = server;
  }

  /**
   * Starts the writes in order, as many at a time as fit.
   *
   * @param costs in bytes; 0 for a deletion
   * @returns the indexes of the writes that are too large
   * @throws {CachectlError} if the server is full
   */
  async spend(
    costs: readonly number[],
    write: (first: number, count: number) => Promise<void>,
  ): Promise<number[]> {
    if (this.#server.budget.headroomBytes === Infinity) {
      await this.#turn;
      await write(0, costs.length);
      return [];
    }
    const starting = this.#turn.then(() => this.#start(costs, write));
    this.#turn = starting;
    const { writes, refused } = await starting;
    await Promise.all(writes);
    return refused;
  }

  async #start(costs: readonly number[], write: (first: number, count: number) => Promise<void>) {
    const writes: Array<Promise<void>> = [];
    const refused: number[] = [];
    for (let first = 0, isMeasured = false; first < costs.length;) {
      const { count, bytes } = this.#take(costs, first);
      if (count > 0) {
        writes.push(this.#track(write(first, count), bytes));
        first += count;
        isMeasured = false;
      } else if (!isMeasured) {
        await this.#measure();
        isMeasured = true;
      } else if (this.#leftBytes >= FULL_BYTES && costs[first] > FULL_BYTES) refused.push(first++);
      else {
        const message = `${this.#server.name} is full, and another write would make it evict keys`;
        throw new CachectlError('ERR_CACHECTL_SERVER', message, {
          hint: 'Raise its maxmemory, or pass --allow-eviction.',
        });
      }
    }
    return { writes, refused };
  }

  /** Charges the writes from `first` on that fit. */
  #take(costs: readonly number[], first: number): { count: number; bytes: number } {
    // Other clients may have taken memory since the measurement.
    this.#leftBytes = Math.min(this.#leftBytes, this.#roomBytes - this.#bytesInFlight);
    let [count, bytes] = [0, 0];
    for (; first + count < costs.length; count++) {
      let cost = costs[first + count];
      if (cost === 0) continue;
      for (const { keysLeft, growthBytes } of this.#tables) {
        if (keysLeft === this.#keys) cost += growthBytes;
      }
      if (bytes + cost > this.#leftBytes) break;
      bytes += cost;
      this.#keys++;
    }
    this.#leftBytes -= bytes;
    return { count, bytes };
  }

  get #roomBytes(): number {
    return this.#server.budget.headroomBytes - BUFFER_BYTES;
  }

  #track(write: Promise<void>, bytes: number): Promise<void> {
    this.#bytesInFlight += bytes;
    const settled = Promise.allSettled([write]).finally(() => {
      this.#bytesInFlight -= bytes;
      this.#writes.delete(settled);
    });
    this.#writes.add(settled);
    return write;
  }

  async #measure(): Promise<void> {
    await Promise.all(this.#writes);
    this.#tables = [...(await readInfos(this.#server)).values()].flatMap(tablesOf);
    this.#leftBytes = this.#roomBytes;
    this.#keys = 0;
  }
}

function tablesOf(info: Info): Table[] {
  const databases = [...info].filter(([field]) => /^db\d+$/.test(field));
  return databases
    .flatMap(([, counts]) => [...counts.matchAll(/\b(?:keys|expires)=(\d+)/g)])
    .map(([, count]) => {
      const buckets = 2 ** Math.ceil(Math.log2(Math.max(4, Number(count))));
      return { keysLeft: buckets - Number(count), growthBytes: 2 * buckets * BUCKET_BYTES };
    });
}
