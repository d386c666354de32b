/**
 * A running server or cluster, read with `SCAN` and `DUMP`. It is never written to, and a read of all its
 * keys fails unless the server's own counts confirm it.
 */
import { CachectlError } from '../../../model/index.ts';
import type { RdbEntry } from '../../../base/rdb/index.ts';
import { ReplyError } from '../../../base/resp/index.ts';
import { STEP_MS, type Sink, type Source } from '../contracts.ts';
import type { ImportRecord } from '../import-record.ts';
import { InFlight } from '../in-flight.ts';
import { Selection } from '../selection.ts';
import {
  absentKeys,
  ChangeFeed,
  countSelected,
  datasetIdIn,
  growthOf,
  KeyReader,
  keysByDatabase,
  librariesOf,
  libraryName,
  readInfos,
  requireCounts,
  scan,
  sumOf,
  totalOf,
  wipesIn,
  type Info,
  type Server,
  type SlotSet,
} from '../servers/index.ts';
import { NO_DATABASE, type Tally } from '../tally.ts';
import { Coverage } from './coverage.ts';
import { awaitReplica, HEARTBEAT_MS_MAX, isReplica, staleReplica } from './replica-lag.ts';
import { guardSource, lostPrimaryIn, type Observation } from './source-guard.ts';

const PAGES_IN_FLIGHT = 4;
const PAGE_KEYS = 1000;
const SCANS_MAX = 3;
/** A source that shrinks by this share during a failover or a flush has lost data. */
const LOST_SHARE = 0.05;
const LOST_KEYS_MIN = 20;

type Infos = ReadonlyMap<string, Info>;

export class ServerSource implements Source {
  readonly server: Server;
  readonly name: string;
  readonly selection: Selection;
  readonly deadlineErrorMs: number;
  /** `INFO` of each primary, as of the last `check`. */
  infos: Infos = new Map();
  /** The names of function libraries that are not transferred. */
  readonly omittedLibraries = new Set<string>();
  /** An event in which it may have lost keys unannounced. The live copy clears it after a scan. */
  suspicion: string | undefined;
  /** When `check` last found new evictions. */
  evictedAtMs = -Infinity;
  /** Whether `check` fails once the source has evicted a key. */
  refusesEviction = false;
  /** For an export: the record of the last import into this namespace, if there is one. */
  imported: ImportRecord | undefined;
  readonly #reader: KeyReader;
  readonly #tally: Tally;
  #feed: ChangeFeed | undefined;
  #changes = 0;
  /** `#changes` at the first invalidation of all keys that `check` has not handled. */
  #changesAtInvalidation: number | undefined;
  /** Flushes and swaps since the last invalidation that was handled. */
  #wipes = 0;
  /** Failovers, flushes and swaps so far. */
  #incidents = 0;

  private constructor(server: Server, tally: Tally, selection: Selection) {
    this.server = server;
    this.name = server.name;
    this.#reader = new KeyReader(server);
    this.deadlineErrorMs = this.#reader.deadlineErrorMs;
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
    const lag = await source.catchUp(false);
    if (lag !== undefined) throw lag;
    server.warnUnlessYielding(tally.warnings);
    const ranksByUse = (info: Info): boolean =>
      sumOf([info], 'maxmemory') > 0 && /lru|lfu/.test(info.get('maxmemory_policy') ?? '');
    if (
      server.touchesKeys &&
      [...source.infos.values()].some((it) => ranksByUse(it) && !isReplica(it))
    ) {
      tally.warnings.add(
        `${source.name} refuses CLIENT NO-TOUCH (Redis 7.2), so every key that is read counts as used, and it may then evict hot keys. Reading a replica or an RDB file avoids that`,
      );
    }
    return source;
  }

  get keys(): ReadonlyMap<number, number> {
    return this.#keysIn(this.infos);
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

  /** Reports each selected key that changes, without its database. */
  follow(changed: (key: Buffer) => void): ChangeFeed {
    return (this.#feed = new ChangeFeed(this.server, {
      changed: (key) => {
        this.#changes++;
        if (this.selection.matches(key)) changed(key);
      },
      invalidated: () => void (this.#changesAtInvalidation ??= this.#changes),
    }));
  }

  /** Updates `infos` and `suspicion`, and fails if the source has restarted or was flushed. */
  async check(): Promise<void> {
    const { server, selection, infos: before } = this;
    const changesAtInvalidation = this.#changesAtInvalidation;
    this.#changesAtInvalidation = undefined;
    await server.probe();
    const now = (this.infos = await readInfos(server));
    requireCounts(server, now);
    this.#checkReplica();
    const wasInvalidated = (changesAtInvalidation ?? this.#changesAtInvalidation) !== undefined;
    const observation = { before, now, wasInvalidated, selection };
    guardSource(this.name, observation);
    this.#noteEvictions(observation);
    // A node can lose a shard, and still lead others.
    const hasNewDataset = before.size > 0 && datasetIdIn(before) !== datasetIdIn(now);
    if (hasNewDataset) this.suspicion ??= 'a failover, a move or a flush';
    const lostPrimary = lostPrimaryIn(observation);
    if (lostPrimary !== undefined) this.suspicion = `the failover of ${lostPrimary}`;
    const wipes = wipesIn(before, now);
    this.#wipes += wipes;
    if (wipes > 0 || lostPrimary !== undefined || hasNewDataset) this.#incidents++;
    // The feed does not announce `SWAPDB`, and the counts do not show which databases it swapped.
    if (!server.isCluster && growthOf(before, now, 'cmdstat_swapdb') > 0)
      this.#suspectAll('SWAPDB');
    if (changesAtInvalidation !== undefined)
      await this.#handleInvalidation(before, changesAtInvalidation);
  }

  /**
   * Waits until the source has every write that its clients have made, or returns why that is unknown.
   *
   * @param isIdle whether the writers have stopped
   */
  async catchUp(isIdle: boolean): Promise<CachectlError | undefined> {
    await this.server.refresh();
    const { sentinelFailure } = this.server;
    if (sentinelFailure === undefined) return awaitReplica(this.server, isIdle);
    const message = `${this.name}: no Sentinel confirms the primary, so there may have been a failover`;
    return new CachectlError('ERR_CACHECTL_FAILED', message, {
      hint: 'Run the command again with a Sentinel that is running, or with the address of the primary.',
    });
  }

  async *read(sink: Sink, slots?: SlotSet): AsyncGenerator<undefined, void> {
    await this.check();
    const [start, incidents] = [this.infos, this.#incidents];
    const done = new Set<number>();
    // A database can get its first key while another one is read.
    const next = () => [0, ...this.keys.keys()].find((it) => this.covers(it) && !done.has(it));
    for (let database = next(); database !== undefined; database = next()) {
      yield* this.#readDatabase(sink, database, slots);
      done.add(database);
    }
    // A live copy compares the two sides instead.
    if (this.#feed === undefined && this.#incidents > incidents) this.#requireNoLoss(start);
    yield;
  }

  async readAgain(sink: Sink, database: number, keys: readonly Buffer[]): Promise<void> {
    const pages = new InFlight();
    for (let at = 0; at < keys.length; at += PAGE_KEYS) {
      pages.add(this.#readPage(sink, database, keys.slice(at, at + PAGE_KEYS), false));
      await pages.downTo(PAGES_IN_FLIGHT - 1);
    }
    await pages.downTo(0);
  }

  lacks(database: number, keys: readonly Buffer[]): Promise<Buffer[]> {
    return absentKeys(this.server, database, this.selection.filter(keys));
  }

  async libraries(): Promise<readonly Buffer[]> {
    const libraries = await librariesOf(this.server);
    const isRefused = libraries instanceof ReplyError;
    if (!isRefused && libraries.length > 0) {
      return libraries.filter((code) => !this.omittedLibraries.has(libraryName(code)));
    }
    const hasAny = (): boolean => sumOf(this.infos.values(), 'number_of_libraries') > 0;
    const hadAny = hasAny();
    // The last one may have been deleted just now.
    if (hadAny) await this.check();
    const reason = isRefused ? libraries.text : 'FUNCTION LIST is unavailable';
    if (hadAny && hasAny()) {
      this.#tally.skipped.add(`function libraries: ${reason}`, NO_DATABASE, Buffer.from('*'));
    } else if (isRefused) {
      this.#tally.warnings.add(`function libraries are left out: ${this.name}: ${reason}`);
    }
    return [];
  }

  async *#readDatabase(
    sink: Sink,
    database: number,
    slots: SlotSet | undefined,
  ): AsyncGenerator<undefined, void> {
    const { clock } = this.server.endpoint.runtime;
    const pages = new InFlight();
    for (let scans = 1; ; scans++) {
      const coverage = new Coverage(database);
      coverage.observe(this.infos);
      let stepUs = clock.monotonicUs();
      for await (const keys of scan(this.server, database, slots)) {
        coverage.seen += keys.length;
        pages.add(this.#readPage(sink, database, keys, true));
        const isDue = clock.monotonicUs() - stepUs >= STEP_MS * 1000;
        await pages.downTo(isDue ? 0 : PAGES_IN_FLIGHT - 1);
        if (!isDue) continue;
        await this.check();
        coverage.observe(this.infos);
        yield;
        stepUs = clock.monotonicUs();
      }
      await pages.downTo(0);
      await this.check();
      coverage.observe(this.infos);
      // Key counts are not available for a subset of the slots.
      if (slots?.includes(0) === true || coverage.isComplete) return;
      if (scans === SCANS_MAX) {
        const message = `${this.name} counts ${coverage.expected} keys in database ${database}, but SCAN returns only ${coverage.seen}`;
        throw new CachectlError('ERR_CACHECTL_FAILED', message, {
          hint: 'Connect to the server itself rather than a proxy, as a user who can see all keys. For a Redis Cluster, run `redis-cli --cluster check`.',
        });
      }
      yield;
    }
  }

  async #readPage(
    sink: Sink,
    database: number,
    given: readonly Buffer[],
    isScanned: boolean,
  ): Promise<void> {
    const keys = this.selection.filter(given);
    // A scan returns keys in the order of their hashes, but in a cluster those of one slot can come together.
    const isRandom = isScanned && !this.server.isCluster;
    const averageBytes = isRandom
      ? this.server.budget.averageBytes(sumOf(this.infos.values(), `db${database}`))
      : undefined;
    const visit = (index: number, entry: RdbEntry | undefined): Promise<void> | undefined => {
      if (entry !== undefined) sink.put(entry);
      else if (!isScanned) sink.remove(database, keys[index]);
      return sink.backPressure();
    };
    await this.#reader.read(database, keys, visit, averageBytes);
    if (this.#reader.hasReadApart) {
      this.#tally.warnings.add(
        `${this.name} has refused a transaction, so the TTL of some keys was read apart from their value. It can be wrong if the key was replaced in between`,
      );
    }
    if (this.#reader.canMeasure) return;
    this.#tally.warnings.add(
      `${this.name} refuses MEMORY USAGE, so only a few keys are read at a time`,
    );
  }

  #keysIn(infos: Infos): Map<number, number> {
    return new Map([...keysByDatabase(infos)].filter(([database]) => this.covers(database)));
  }

  /** In a failover, the former primary is a replica until the new one is known. */
  #checkReplica(): void {
    const [info] = this.infos.values();
    if (this.server.failsOver || !isReplica(info)) return;
    if (info.get('master_link_status') !== 'up') throw staleReplica(this.name, 'its link is down');
    const isSilent = sumOf([info], 'master_last_io_seconds_ago') * 1000 > HEARTBEAT_MS_MAX;
    this.#tally.warnings.add(
      isSilent
        ? `${this.name} is a replica, and its primary has stopped sending`
        : `${this.name} is a replica, so it can lag behind its primary`,
    );
  }

  #noteEvictions({ before, now }: Observation): void {
    const evicted = growthOf(before, now, 'evicted_keys');
    if (evicted === 0) return;
    if (this.refusesEviction) {
      const message = `${this.name} is full and evicts keys (${evicted} so far), so the copy was stopped`;
      throw new CachectlError('ERR_CACHECTL_REFUSED', message, {
        hint: 'Raise its memory limit, or pass --allow-eviction to accept that. With --live, evicted keys are then deleted on the target too.',
      });
    }
    this.evictedAtMs = this.server.endpoint.runtime.clock.monotonicUs() / 1000;
    this.server.budget.shrink();
    this.#tally.warnings.add(`${this.name} is full and evicts keys, so it is read more slowly`);
  }

  /** Redis invalidates all keys at the flush of any database, and cachectl also when a shard moves. */
  async #handleInvalidation(before: Infos, changesAtInvalidation: number): Promise<void> {
    const { server, keys } = this;
    const wipes = this.#wipes;
    this.#wipes = 0;
    const infos = [...this.infos.values()];
    if (server.isCachectl && server.isCluster) {
      if (wipes === 0 && infos.every((info) => info.has('cmdstat_info'))) server.changes.noteAll();
      else this.#suspectAll('a flush');
      return;
    }
    if (!server.isCachectl && !server.isCluster && (wipes > 0 || !isReplica(infos[0]))) {
      // A database that was flushed has at most as many keys as were written since.
      await this.#feed?.sync();
      const written = this.#changes - changesAtInvalidation;
      const databases = [...keys.keys(), ...this.#keysIn(before).keys()];
      if (databases.length > 0 && databases.every((it) => (keys.get(it) ?? 0) > written)) return;
    }
    this.#suspectAll('a flush or a resynchronization');
  }

  #suspectAll(event: string): void {
    this.suspicion = event;
    this.server.changes.noteAll();
  }

  #requireNoLoss(start: Infos): void {
    const had = totalOf(this.#keysIn(start));
    const lost = had - totalOf(this.keys) - growthOf(start, this.infos, 'expired_keys');
    if (lost < LOST_KEYS_MIN || lost < had * LOST_SHARE) return;
    const message = `${this.name} has lost ${lost} of ${had} keys in a failover or flush while it was read`;
    throw new CachectlError('ERR_CACHECTL_FAILED', message, {
      hint: 'If the source has the right data, run the command again.',
    });
  }
}
