/** An RDB file. It is validated in full when it is opened, so a damaged file changes nothing. */
import { CachectlError } from '../../../model/index.ts';
import {
  RdbError,
  RdbFileReader,
  type ByteSource,
  type RdbEntry,
} from '../../../base/rdb/index.ts';
import type { Clock } from '../../../base/runtime/index.ts';
import { STEP_MS, type Sink, type Source } from '../contracts.ts';
import { KeySet } from '../key-set.ts';
import type { Selection } from '../selection.ts';
import { hasKey, type SlotSet } from '../servers/index.ts';

export interface NamedFile extends ByteSource {
  readonly name: string;
}

/** The clock is read once in this many keys. */
const KEYS_PER_CLOCK_READ = 256;

function increment(counts: Map<number, number>, database: number): void {
  counts.set(database, (counts.get(database) ?? 0) + 1);
}

export class RdbSource implements Source {
  readonly name: string;
  readonly selection: Selection;
  readonly keys: ReadonlyMap<number, number>;
  readonly otherDatabases: readonly number[];
  readonly deadlineErrorMs = 0;
  /** Where the RDB data ends. In an AOF, commands follow. */
  readonly end: number;
  readonly #clock: Clock;
  readonly #file: NamedFile;
  readonly #libraries: readonly Buffer[];
  readonly #selected = new Map<number, number>();
  #all: KeySet | undefined;

  /** @throws {CachectlError} if the file is damaged */
  constructor(clock: Clock, file: NamedFile, selection: Selection) {
    this.name = file.name;
    this.selection = selection;
    this.#clock = clock;
    this.#file = file;
    try {
      const reader = new RdbFileReader(file);
      const { entry } = reader;
      const totals = new Map<number, number>();
      while (reader.next()) {
        increment(totals, entry.database);
        if (this.#isSelected(entry)) increment(this.#selected, entry.database);
      }
      this.keys = new Map([...totals].filter(([database]) => this.covers(database)));
      this.otherDatabases = [...totals.keys()].filter((database) => !this.covers(database));
      reader.verifyChecksum();
      this.end = reader.position;
      this.#libraries = reader.libraries;
    } catch (error) {
      throw this.#named(error);
    }
  }

  countSelected(): Promise<ReadonlyMap<number, number>> {
    return Promise.resolve(this.#selected);
  }

  covers(database: number): boolean {
    return this.selection.covers(database);
  }

  async *read(sink: Sink, slots?: SlotSet): AsyncGenerator<undefined, void> {
    const clock = this.#clock;
    try {
      const reader = new RdbFileReader(this.#file);
      const { entry } = reader;
      const { key } = entry;
      let stepUs = clock.monotonicUs();
      for (let count = 1; reader.next(); count++) {
        if (this.#isSelected(entry) && hasKey(slots, key.bytes, key.start, key.end))
          sink.put(entry);
        const waiting = sink.backPressure();
        if (waiting !== undefined) await waiting;
        else if (count % KEYS_PER_CLOCK_READ !== 0) continue;
        if (clock.monotonicUs() - stepUs < STEP_MS * 1000) continue;
        yield;
        stepUs = clock.monotonicUs();
      }
    } catch (error) {
      throw this.#named(error);
    }
    yield;
  }

  lacks(database: number, keys: readonly Buffer[]): Promise<Buffer[]> {
    const all = (this.#all ??= this.#readKeys());
    return Promise.resolve(this.selection.filter(keys).filter((key) => !all.has(database, key)));
  }

  libraries(): Promise<readonly Buffer[]> {
    return Promise.resolve(this.#libraries);
  }

  #isSelected({ database, key }: RdbEntry): boolean {
    return this.covers(database) && this.selection.matches(key.bytes, key.start, key.end);
  }

  #readKeys(): KeySet {
    const all = new KeySet();
    for (const reader = new RdbFileReader(this.#file); reader.next();) {
      if (this.#isSelected(reader.entry)) all.add(reader.entry.database, reader.entry.keyBytes());
    }
    return all;
  }

  #named(error: unknown): unknown {
    if (!(error instanceof RdbError)) return error;
    return new CachectlError('ERR_CACHECTL_FAILED', `${this.name}: ${error.message}`, {
      hint: 'Copy or save the file again. `redis-check-rdb` shows more about the damage.',
    });
  }
}
