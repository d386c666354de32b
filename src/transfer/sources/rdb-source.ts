/** An RDB file. It is validated in full when it is opened, so a damaged file changes nothing. */
import { CachectlError } from '../../cluster/index.ts';
import { RdbError, RdbFileReader, type ByteSource } from '../../rdb/index.ts';
import type { Clock } from '../../runtime/index.ts';
import { STEP_MS, type Sink, type Source } from '../contracts.ts';
import { KeySet } from '../key-set.ts';
import { hasKey, type SlotSet } from '../servers/index.ts';

export interface NamedFile extends ByteSource {
  readonly name: string;
}

/** The clock is read once in this many keys. */
const KEYS_PER_LOOK = 256;

export class RdbSource implements Source {
  readonly name: string;
  readonly keys = new Map<number, number>();
  readonly deadlineErrorMs = 0;
  /** Where the RDB data ends. In an AOF, commands follow. */
  readonly end: number;
  readonly #clock: Clock;
  readonly #file: NamedFile;
  readonly #libraries: readonly Buffer[];
  #all: KeySet | undefined;

  /** @throws {CachectlError} if the file is damaged */
  constructor(clock: Clock, file: NamedFile) {
    this.name = file.name;
    this.#clock = clock;
    this.#file = file;
    try {
      const reader = new RdbFileReader(file);
      const { entry } = reader;
      while (reader.next()) this.keys.set(entry.database, (this.keys.get(entry.database) ?? 0) + 1);
      reader.verifyChecksum();
      this.end = reader.position;
      this.#libraries = reader.libraries;
    } catch (error) {
      throw this.#named(error);
    }
  }

  covers(): boolean {
    return true;
  }

  async *read(sink: Sink, slots?: SlotSet): AsyncGenerator<undefined, void> {
    const clock = this.#clock;
    try {
      const reader = new RdbFileReader(this.#file);
      const { entry } = reader;
      const { key } = entry;
      let stepUs = clock.monotonicUs();
      for (let count = 1; reader.next(); count++) {
        if (hasKey(slots, key.bytes, key.start, key.end)) sink.put(entry);
        const waiting = sink.backPressure();
        if (waiting !== undefined) await waiting;
        else if (count % KEYS_PER_LOOK !== 0) continue;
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
    return Promise.resolve(keys.filter((key) => !all.has(database, key)));
  }

  libraries(): Promise<readonly Buffer[]> {
    return Promise.resolve(this.#libraries);
  }

  #readKeys(): KeySet {
    const all = new KeySet();
    for (const reader = new RdbFileReader(this.#file); reader.next();) {
      all.add(reader.entry.database, reader.entry.keyBytes());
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
