/** A running server or cluster, read with `SCAN` and `DUMP`. It is never written to. */
import { ReplyError } from '../../resp/index.ts';
import { STEP_MS, type Sink, type Source } from '../contracts.ts';
import { InFlight } from '../in-flight.ts';
import { Selection } from '../selection.ts';
import {
  Batch,
  countSelected,
  KeyReader,
  keysByDatabase,
  librariesOf,
  libraryName,
  readInfos,
  scan,
  type Info,
  type Server,
  type SlotSet,
} from '../servers/index.ts';
import type { Tally } from '../tally.ts';
import { guardSource } from './source-guard.ts';

const EXISTS = Batch.head('EXISTS', 0);
const PAGES_IN_FLIGHT = 4;
const PAGE_KEYS = 1000;
/** For deadlines that are computed from a TTL. */
const DEADLINE_ERROR_MS = 2000;

export class ServerSource implements Source {
  readonly server: Server;
  readonly name: string;
  readonly selection: Selection;
  readonly deadlineErrorMs: number;
  /** Of each primary, as of the last `check`. */
  infos: ReadonlyMap<string, Info> = new Map();
  /** Set by whoever follows its changes, when all keys are invalidated. */
  wasInvalidated = false;
  /** The names of function libraries that are not transferred. */
  readonly omittedLibraries = new Set<string>();
  readonly #reader: KeyReader;
  readonly #tally: Tally;

  private constructor(server: Server, tally: Tally, selection: Selection) {
    this.server = server;
    this.name = server.name;
    this.#reader = new KeyReader(server);
    this.deadlineErrorMs = this.#reader.hasExactDeadlines ? 0 : DEADLINE_ERROR_MS;
    this.#tally = tally;
    this.selection = selection;
  }

  static async open(
    server: Server,
    tally: Tally,
    selection = Selection.ALL,
  ): Promise<ServerSource> {
    const source = new ServerSource(server, tally, selection);
    await source.check();
    return source;
  }

  get keys(): ReadonlyMap<number, number> {
    return new Map([...keysByDatabase(this.infos)].filter(([database]) => this.covers(database)));
  }

  get otherDatabases(): number[] {
    return [...keysByDatabase(this.infos).keys()].filter((database) => !this.covers(database));
  }

  countSelected(): Promise<ReadonlyMap<number, number>> {
    return countSelected(this.server, this.keys, this.selection);
  }

  covers(database: number): boolean {
    return this.selection.covers(database);
  }

  /** Updates `infos`, and fails if the source has restarted or was flushed. */
  async check(): Promise<void> {
    const { infos: before, wasInvalidated } = this;
    this.wasInvalidated = false;
    await this.server.probe();
    const now = (this.infos = await readInfos(this.server));
    guardSource(this.name, {
      before,
      now,
      wasInvalidated: wasInvalidated || this.wasInvalidated,
      covers: (database) => this.covers(database),
    });
  }

  async *read(sink: Sink, slots?: SlotSet): AsyncGenerator<undefined, void> {
    const { clock } = this.server.endpoint.runtime;
    const pages = new InFlight();
    let stepUs = clock.monotonicUs();
    for (const database of this.keys.keys()) {
      for await (const keys of scan(this.server, database, slots)) {
        pages.add(this.#readPage(sink, database, keys, false));
        const isDue = clock.monotonicUs() - stepUs >= STEP_MS * 1000;
        await pages.downTo(isDue ? 0 : PAGES_IN_FLIGHT - 1);
        if (!isDue) continue;
        await this.check();
        yield;
        stepUs = clock.monotonicUs();
      }
    }
    await pages.downTo(0);
    await this.check();
    yield;
  }

  async readAgain(sink: Sink, database: number, keys: readonly Buffer[]): Promise<void> {
    const pages = new InFlight();
    for (let at = 0; at < keys.length; at += PAGE_KEYS) {
      pages.add(this.#readPage(sink, database, keys.slice(at, at + PAGE_KEYS), true));
      await pages.downTo(PAGES_IN_FLIGHT - 1);
    }
    await pages.downTo(0);
  }

  async lacks(database: number, given: readonly Buffer[]): Promise<Buffer[]> {
    const keys = this.selection.filter(given);
    const batch = new Batch(database);
    for (const key of keys) batch.begin(EXISTS, key);
    const replies = await this.server.run(batch);
    const error = replies.find((reply) => reply instanceof ReplyError);
    if (error !== undefined) throw this.server.errorOf(error);
    return keys.filter((_, at) => replies[at] === 0);
  }

  async libraries(): Promise<readonly Buffer[]> {
    const libraries = await librariesOf(this.server);
    if (!(libraries instanceof ReplyError)) {
      return libraries.filter((code) => !this.omittedLibraries.has(libraryName(code)));
    }
    this.#tally.warnings.add(`function libraries are left out: ${this.name}: ${libraries.text}`);
    return [];
  }

  #readPage(
    sink: Sink,
    database: number,
    given: readonly Buffer[],
    reportsAbsent: boolean,
  ): Promise<void> {
    const keys = this.selection.filter(given);
    return this.#reader.read(database, keys, (index, entry) => {
      if (entry !== undefined) sink.put(entry);
      else if (reportsAbsent) sink.remove(database, keys[index]);
      return sink.backPressure();
    });
  }
}
