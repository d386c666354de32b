/**
 * A live copy: makes the target equal to the source, and keeps it so.
 *
 * Changes only mark keys as dirty. A round clears the marks, reads the keys again and replaces or deletes
 * them. Rounds and scan steps never overlap, so the last write of a key is from a read that followed its
 * last change. Where changes or writes may have been lost, the slots are scanned again on both sides.
 */
import type { RdbEntry } from '../rdb/index.ts';
import { SLOT_COUNT } from '../cluster/index.ts';
import { STEP_MS, type Sink } from './contracts.ts';
import { ChangeFeed, sleep, sumOf, volatileKeys, type SlotSet } from './servers/index.ts';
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
/** So many writes without one keyspace notification mean that notifications are disabled. */
const SILENT_WRITES_MAX = 100;
/** Redis counts expired keys until it reaps them, which can be this share of those with a TTL. */
const UNREAPED_SHARE = 0.25;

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
  readonly #sink: Sink;
  /** Keys are Latin-1 strings here. They are without a database, as the feed reports them. */
  #dirty = new Set<string>();
  #dirtyBytes = 0;
  readonly #streams = new Set<string>();
  /** When each large key may be copied again. */
  readonly #resting = new Map<string, number>();
  readonly #databases = new Set<number>();
  #unannouncedDueMs = 0;
  #libraries = '';
  readonly #writesBefore: number;

  constructor(source: ServerSource, target: Target, tally: Tally) {
    this.#source = source;
    this.#target = target;
    this.#tally = tally;
    this.#writesBefore = this.#sourceWrites;
    this.#feed = new ChangeFeed(source.server, {
      changed: (key) => {
        if (source.selection.matches(key)) this.#mark(key.toString('latin1'));
      },
      invalidated: () => {
        source.wasInvalidated = true;
        source.server.changes.noteAll();
      },
    });
    const writer = (this.#writer = new ServerWriter(target.server, tally, { isMirror: true }));
    this.#sink = {
      put: (entry) => {
        this.#note(entry);
        writer.put(entry);
      },
      remove: (database, key) => writer.remove(database, key),
      backPressure: () => writer.backPressure(),
      flush: () => writer.flush(),
    };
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
    await this.#feed.sync();
    const watches = [this.#source, this.#target].map(({ server }) => server.changes.watch());
    await this.#source.check();
    await this.#scan(undefined, stop);
    this.hasScanned = true;
    for (let hasRecounted = false; ;) {
      const isLast = stop.aborted;
      await this.#round(isLast);
      await this.#target.check();
      if (isLast && (await this.#isTargetShort())) {
        if (!hasRecounted) this.#target.noteLoss();
        else
          this.#tally.warnings.add('the target still has fewer keys than the source: run --verify');
        hasRecounted = true;
      }
      const changed = watches.map((watch) => watch()).filter((slots) => slots !== undefined);
      if (changed.length > 0) {
        this.isInSync = false;
        const isChanged = (slot: number) => Number(changed.some((slots) => slots[slot] === 1));
        await this.#scan(Uint8Array.from({ length: SLOT_COUNT }, (_, slot) => isChanged(slot)));
        continue;
      }
      if (isLast) return;
      if (!this.isInSync) onSync();
      this.isInSync = true;
      await sleep(this.#source.server.endpoint.runtime, ROUND_PAUSE_MS);
    }
  }

  get #nowMs(): number {
    return this.#source.server.endpoint.runtime.clock.monotonicUs() / 1000;
  }

  get #sourceWrites(): number {
    return sumOf(this.#source.infos.values(), 'rdb_changes_since_last_save');
  }

  /** Once the writers have stopped, both sides have equally many keys. */
  async #isTargetShort(): Promise<boolean> {
    const source = this.#source;
    if (this.#target.hasEvicted) return false;
    // The target first: a key that expires between the two counts is then not missing.
    const found = await this.#target.countSelected(source);
    let missing = 0;
    const share = source.selection.hasPatterns ? 0 : UNREAPED_SHARE;
    for (const [database, count] of await source.countSelected()) {
      const unreaped = volatileKeys(source.infos.values(), database) * share;
      missing += Math.max(0, count - unreaped - (found.get(database) ?? 0));
    }
    return missing > this.#tally.skipped.count + this.backlog;
  }

  /** @param slots undefined: the first scan, of all slots */
  async #scan(slots: SlotSet | undefined, stop?: AbortSignal): Promise<void> {
    const tally = this.#tally;
    this.#libraries = '';
    this.#unannouncedDueMs = 0;
    // First, so that the target has room. An empty target costs nothing.
    await this.#target.check();
    let stepMs = this.#nowMs;
    for await (const { keys } of this.#target.surplus(this.#source, slots)) {
      for (const key of keys) this.#mark(key.toString('latin1'));
      if (this.#nowMs - stepMs < STEP_MS && this.#dirtyBytes < DIRTY_BYTES_MAX / 8) continue;
      await this.#round(false);
      stop?.throwIfAborted();
      stepMs = this.#nowMs;
    }
    await this.#round(false);
    tally.isUpdating = slots !== undefined;
    for await (const _ of this.#source.read(this.#sink, slots)) {
      await this.#writer.flush();
      await this.#target.check();
      await this.#round(false);
      stop?.throwIfAborted();
      tally.isUpdating = slots !== undefined;
    }
  }

  async #round(isLast: boolean): Promise<void> {
    const source = this.#source;
    const hasWrites = this.#sourceWrites - this.#writesBefore > SILENT_WRITES_MAX;
    await this.#feed.sync();
    if (hasWrites) this.#feed.requireActivity();
    const startMs = this.#nowMs;
    const isFull = isLast || startMs >= this.#unannouncedDueMs;
    const names = this.#takeDirty(isLast, isFull && (isLast || this.isInSync));
    // After the marks are taken, so that a new database is known and a flush is not copied.
    await source.check();
    for (const database of [...source.keys.keys(), ...this.#target.keysOf(source).keys()]) {
      this.#databases.add(database);
    }
    this.#tally.isUpdating = true;
    const keys = names.map((name) => Buffer.from(name, 'latin1'));
    for (const database of this.#databases) await source.readAgain(this.#sink, database, keys);
    await this.#writer.flush();
    if (!isFull) return;
    await this.#copyLibraries();
    const pauseMs = Math.max(UNANNOUNCED_MS, (this.#nowMs - startMs) * UNANNOUNCED_FACTOR);
    this.#unannouncedDueMs = this.#nowMs + pauseMs;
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
    // Those that are still streams are noted again when they are read.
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
