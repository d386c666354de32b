/** A sink that compares each key with the same key on a server: type, value and expiry time. */
import type { RdbEntry } from '../../../base/rdb/index.ts';
import type { Sink } from '../contracts.ts';
import { InFlight } from '../in-flight.ts';
import { KeyReader, type Server } from '../servers/index.ts';
import type { Tally } from '../tally.ts';
import { digestOf } from './value-digest.ts';

const BATCH_KEYS = 1024;
const BATCH_BYTES = 1024 * 1024;
const BATCHES_IN_FLIGHT = 4;
/** A key that expires this soon may be gone already, by the server's clock. */
const CLOCK_SKEW_MS = 1000;

export interface Difference {
  readonly reason: string;
  readonly database: number;
  readonly key: Buffer;
}

export class Comparer implements Sink {
  onDifference: (difference: Difference) => void = () => {};
  readonly #server: Server;
  readonly #reader: KeyReader;
  readonly #tally: Tally;
  readonly #deadlineErrorMs: number;
  readonly #tasks = new InFlight();
  #database = 0;
  #keys: Buffer[] = [];
  #expected: Array<RdbEntry | undefined> = [];
  #bytes = 0;

  constructor(server: Server, tally: Tally, deadlineErrorMs: number) {
    this.#server = server;
    this.#reader = new KeyReader(server);
    this.#tally = tally;
    this.#deadlineErrorMs = Math.max(deadlineErrorMs, this.#reader.deadlineErrorMs);
  }

  put(entry: RdbEntry): void {
    if (entry.type === 'unsupported') {
      this.#tally.skipped.add(entry.description, entry.database, entry.keyBytes());
      return;
    }
    const kept = entry.keep();
    this.#add(entry.database, kept.keyBytes(), kept);
  }

  remove(database: number, key: Buffer): void {
    this.#add(database, key, undefined);
  }

  backPressure(): Promise<void> | undefined {
    const isFull = this.#tasks.count >= BATCHES_IN_FLIGHT;
    return isFull ? this.#tasks.downTo(BATCHES_IN_FLIGHT - 1) : undefined;
  }

  flush(): Promise<void> {
    this.#send();
    return this.#tasks.downTo(0);
  }

  #add(database: number, key: Buffer, entry: RdbEntry | undefined): void {
    if (database !== this.#database) this.#send();
    this.#database = database;
    this.#expected.push(entry);
    this.#bytes += entry?.size ?? 0;
    if (this.#keys.push(key) >= BATCH_KEYS || this.#bytes >= BATCH_BYTES) this.#send();
  }

  #send(): void {
    const [database, keys, expected] = [this.#database, this.#keys, this.#expected];
    [this.#keys, this.#expected, this.#bytes] = [[], [], 0];
    const comparing = this.#reader.read(database, keys, (index, found): undefined => {
      const reason = this.#compare(expected[index], found);
      if (reason !== undefined) this.onDifference({ reason, database, key: keys[index] });
      this.#tally.wrote(1);
    });
    this.#tasks.add(comparing);
  }

  #compare(expected: RdbEntry | undefined, found: RdbEntry | undefined): string | undefined {
    if (expected === undefined) return found && 'only on the target';
    const soonMs = this.#server.endpoint.runtime.clock.wallUs() / 1000 + CLOCK_SKEW_MS;
    if (found === undefined) {
      const isDue = expected.deadlineMs !== 0 && expected.deadlineMs <= soonMs;
      const isEmpty = expected.type === 'timed hash' && digestOf(expected, soonMs) === undefined;
      return isDue || isEmpty ? undefined : 'missing on the target';
    }
    if (found.type === 'unsupported') return `on the target: ${found.description}`;
    if (typeOf(expected) !== typeOf(found)) return 'different type';
    if (!hasSameBytes(expected, found) && digestOf(expected, soonMs) !== digestOf(found, soonMs)) {
      return 'different value';
    }
    const isSame = Math.abs(expected.deadlineMs - found.deadlineMs) <= this.#deadlineErrorMs;
    return isSame ? undefined : 'different TTL';
  }
}

const typeOf = ({ type }: RdbEntry): string => (type === 'timed hash' ? 'hash' : type);

function hasSameBytes(one: RdbEntry, other: RdbEntry): boolean {
  const length = one.end - one.start;
  if (one.code !== other.code || length !== other.end - other.start) return false;
  const [mine, theirs] = [one.open().take(length), other.open().take(length)];
  return mine !== undefined && theirs !== undefined && mine.equals(theirs);
}
