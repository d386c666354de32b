/**
 * A live copy: makes the target equal to the source, and keeps it so.
 *
 * Changes only mark keys as dirty. A round clears the marks, reads the keys again and replaces them, or hands
 * them to `Deletions`. Rounds and scan steps never overlap, so the last write of a key is from a read that
 * followed its last change. Where changes or writes may have been lost, the slots are scanned again on both sides.
 */
import type { RdbEntry } from '../../base/rdb/index.ts';
import { SLOT_COUNT } from '../../model/index.ts';
import type { Sink } from './contracts.ts';
import { compareCounts, noteUnheardSlots, requireAllKeys } from './cutover.ts';
import { Deletions, type DeletionOptions, type Key } from './deletions.ts';
import { OutdatedKeys } from './outdated.ts';
import { Overwrites } from './overwrites.ts';
import { sleep, type ChangeFeed, type SlotSet } from './servers/index.ts';
import { LARGE_BYTES, ServerWriter } from './sinks/index.ts';
import type { ServerSource } from './sources/index.ts';
import type { Tally } from './tally.ts';
import type { Target } from './target.ts';

const ROUND_PAUSE_MS = 100;
/** With more dirty keys than this, the marks are dropped and everything is scanned again. */
const DIRTY_BYTES_MAX = 64 * 1024 * 1024;
const MARK_BYTES = 80;
/** A large key that keeps changing is copied at no more than this rate, until the last round. */
const BUSY_KEY_BYTES_PER_MS = 2048;
/**
 * Consumer groups and function libraries change without a notification. They are copied this often, but
 * for at most a tenth of the time, and in the last round.
 */
const UNANNOUNCED_MS = 5000;
const UNANNOUNCED_FACTOR = 10;

export class Mirror {
  /** Whether the first scan is complete. */
  hasScanned = false;
  /** Whether only recent changes are outstanding. */
  isInSync = false;
  readonly #source: ServerSource;
  readonly #target: Target;
  readonly #tally: Tally;
  readonly #feed: ChangeFeed;
  readonly #writer: ServerWriter;
  readonly #deletions: Deletions;
  readonly #overwrites: Overwrites;
  readonly #outdated: OutdatedKeys;
  readonly #allowsDeletion: boolean;
  readonly #sink: Sink;
  /** Keys as Latin-1 strings. The feed does not report their database. */
  #dirty = new Set<string>();
  #dirtyBytes = 0;
  readonly #streams = new Set<string>();
  /** When each large key may be copied again. */
  readonly #resting = new Map<string, number>();
  readonly #databases = new Set<number>();
  #unannouncedDueMs = 0;
  #libraries = '';
  /** Keys that the current round has not found on the source. */
  readonly #missing: Key[] = [];
  /** A lower bound on the time of the oldest dirty mark. */
  #markedSinceMs = 0;
  /** Each returns the slots of one side that have to be scanned again. */
  #watches: ReadonlyArray<() => SlotSet | undefined> = [];

  constructor(source: ServerSource, target: Target, tally: Tally, options: DeletionOptions) {
    this.#source = source;
    this.#target = target;
    this.#tally = tally;
    const feed = (this.#feed = source.follow((key) => this.#mark(key.toString('latin1'))));
    const writer = (this.#writer = new ServerWriter(target.server, tally, { keepsExpired: true }));
    const overwrites = (this.#overwrites = new Overwrites(source, tally));
    const outdated = (this.#outdated = new OutdatedKeys(target.server, tally));
    this.#allowsDeletion = options.allowsDeletion;
    const parts = { source, feed, target, writer, tally, overwrites, outdated };
    this.#deletions = new Deletions(parts, options);
    this.#sink = overwrites.guard({
      put: (entry) => {
        this.#note(entry);
        writer.put(entry);
      },
      remove: (database, key) => void this.#missing.push({ database, key }),
      backPressure: () => writer.backPressure(),
      flush: () => writer.flush(),
    });
  }

  /** False if changes can go unnoticed until the cutover, which then scans everything again. */
  get hearsAll(): boolean {
    return this.#feed.isComplete;
  }

  /** Keys that have changed and are not copied yet. */
  get backlog(): number {
    return this.#dirty.size;
  }

  /**
   * Runs until `stop`, and then copies every change that was made before it.
   *
   * @throws the reason of `stop`, if it comes before the first scan is complete
   */
  async run(stop: AbortSignal, onSync: () => void): Promise<void> {
    const source = this.#source;
    await this.#feed.sync();
    if (!this.hearsAll) {
      this.#tally.warnings.add(
        `${source.name} refuses CLIENT TRACKING, and keyspace notifications can miss changes, so the cutover copies all keys again`,
      );
    }
    if (!source.server.info.has('run_id')) {
      this.#tally.warnings.add(
        `${source.name} reports no run_id. If its address leads to several servers, changes can be missed, so compare with --verify`,
      );
    }
    this.#watches = [source, this.#target].map(({ server }) => server.changes.watch());
    await source.check();
    await this.#overwrites.survey(this.#target, this.#allowsDeletion, stop);
    this.#outdated.watch();
    await this.#scan(undefined, stop);
    this.hasScanned = true;
    while (!stop.aborted) {
      if (!(await this.#step(false))) continue;
      if (!this.isInSync) {
        const lag = await source.catchUp(false);
        if (lag !== undefined) throw lag;
        if (!(await this.#step(false))) continue;
        onSync();
      }
      this.isInSync = true;
      await sleep(source.server.endpoint.runtime, ROUND_PAUSE_MS);
    }
    await this.#cutOver();
  }

  get #nowMs(): number {
    return this.#source.server.endpoint.runtime.clock.monotonicUs() / 1000;
  }

  /** Copies the last changes, and fails unless both sides are then known to have the same keys. */
  async #cutOver(): Promise<void> {
    const [source, target, tally] = [this.#source, this.#target, this.#tally];
    const drain = async (): Promise<void> => {
      for (let isDone = false; !isDone;) isDone = await this.#step(true);
      // What the target has lost so far is copied again, or found missing below.
      if (tally.record !== undefined) tally.record.datasetId = target.datasetId ?? NaN;
    };
    const isAnnounced = (key: Buffer): boolean => this.#isDirty(key);
    const lag = await source.catchUp(true);
    await noteUnheardSlots(source.server, this.#feed);
    await drain();
    if (lag !== undefined) throw lag;
    const { missing, extra } = await compareCounts(source, target);
    if (missing > tally.skipped.count + this.backlog) {
      target.noteLoss();
      await drain();
      await requireAllKeys(source, target, tally, async (keys) => {
        await this.#feed.sync();
        return keys.filter((key) => !isAnnounced(key));
      });
    }
    if (extra > tally.kept.count + this.backlog) {
      await this.#deletions.sweep({ doubt: 'the cutover', isAnnounced });
    }
    // These scans can have caused evictions too.
    await source.check();
    await target.check();
  }

  /** Runs one round, and rescans the slots that need it. Returns true if none did. */
  async #step(isLast: boolean): Promise<boolean> {
    await this.#round(isLast);
    await this.#target.check();
    const changed = this.#watches.map((watch) => watch()).filter((slots) => slots !== undefined);
    if (changed.length === 0 && this.#source.suspicion === undefined) return true;
    this.isInSync = false;
    const isChanged = (slot: number) =>
      Number(changed.length === 0 || changed.some((slots) => slots[slot] === 1));
    await this.#scan(Uint8Array.from({ length: SLOT_COUNT }, (_, slot) => isChanged(slot)));
    return false;
  }

  /** @param slots undefined: the first scan, of all slots */
  async #scan(slots: SlotSet | undefined, stop?: AbortSignal): Promise<void> {
    const [source, tally] = [this.#source, this.#tally];
    const { version } = source.server.changes;
    this.#libraries = '';
    this.#unannouncedDueMs = 0;
    // Sweep first, to free memory on the target. It costs nothing if the target is empty.
    await this.#target.check();
    const isAnnounced = (key: Buffer): boolean => this.#isDirty(key);
    await this.#deletions.sweep({ slots, isFirst: slots === undefined, isAnnounced, stop });
    // If more slots have changed meanwhile, their sweep needs the suspicion too.
    if (source.server.changes.version === version) source.suspicion = undefined;
    await this.#round(false);
    tally.isUpdating = slots !== undefined;
    for await (const _ of source.read(this.#sink, slots)) {
      await this.#writer.flush();
      await this.#target.check();
      await this.#round(false);
      stop?.throwIfAborted();
      tally.isUpdating = slots !== undefined;
    }
  }

  async #round(isLast: boolean): Promise<void> {
    const source = this.#source;
    const startMs = this.#nowMs;
    await this.#feed.sync();
    const isFull = isLast || startMs >= this.#unannouncedDueMs;
    const names = this.#takeDirty(isLast, isFull && (isLast || this.isInSync));
    const isHoldingMarks = this.backlog > 0;
    // After the marks are taken, so that a new database is known and a flush is not copied.
    await source.check();
    for (const database of [...source.keys.keys(), ...this.#target.keysOf(source).keys()]) {
      this.#databases.add(database);
    }
    this.#tally.isUpdating = true;
    const keys = names.map((name) => Buffer.from(name, 'latin1'));
    for (const database of this.#databases) {
      // During the first scan, the target also lacks keys that are not new.
      if (this.hasScanned) await this.#deletions.noteChanged(database, keys);
      await source.readAgain(this.#sink, database, keys);
    }
    await this.#writer.flush();
    await this.#outdated.check();
    const waiting = await this.#deletions.settle(this.#missing.splice(0), this.#markedSinceMs);
    for (const { key } of waiting) this.#mark(key.toString('latin1'));
    if (!isHoldingMarks && waiting.length === 0) this.#markedSinceMs = startMs;
    if (!isFull) return;
    await this.#copyLibraries();
    const pauseMs = Math.max(UNANNOUNCED_MS, (this.#nowMs - startMs) * UNANNOUNCED_FACTOR);
    this.#unannouncedDueMs = this.#nowMs + pauseMs;
  }

  #isDirty(key: Buffer): boolean {
    return this.#dirty.has(key.toString('latin1'));
  }

  #takeDirty(isLast: boolean, withStreams: boolean): string[] {
    const dirty = this.#dirty;
    this.#dirty = new Set();
    this.#dirtyBytes = 0;
    if (withStreams) for (const name of this.#streams) dirty.add(name);
    for (const [name, untilMs] of this.#resting) {
      if (isLast || untilMs <= this.#nowMs) this.#resting.delete(name);
      else if (dirty.delete(name)) this.#mark(name);
    }
    // Keys that are still streams are added again when they are read.
    if (this.#streams.size > 0) for (const name of dirty) this.#streams.delete(name);
    return [...dirty];
  }

  #mark(name: string): void {
    if (this.#dirty.has(name)) return;
    this.#dirty.add(name);
    this.#dirtyBytes += name.length + MARK_BYTES;
    if (this.#dirtyBytes <= DIRTY_BYTES_MAX) return;
    this.#dirty.clear();
    this.#dirtyBytes = 0;
    this.#source.server.changes.noteAll();
    this.#tally.warnings.add('the source changed faster than it was copied, and was scanned again');
  }

  #note(entry: RdbEntry): void {
    this.#deletions.noteCopied(entry);
    if (this.#tally.outdated.count > 0) this.#outdated.forget(entry.database, entry.keyBytes());
    if (entry.type === 'stream') this.#streams.add(entry.keyBytes().toString('latin1'));
    if (entry.size <= LARGE_BYTES) return;
    const untilMs = this.#nowMs + entry.size / BUSY_KEY_BYTES_PER_MS;
    this.#resting.set(entry.keyBytes().toString('latin1'), untilMs);
  }

  async #copyLibraries(): Promise<void> {
    const libraries = await this.#source.libraries();
    const text = JSON.stringify(libraries.map((code) => code.toString('latin1')).toSorted());
    if (text !== this.#libraries) await this.#writer.putLibraries(libraries);
    this.#libraries = text;
  }
}
