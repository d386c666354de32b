/**
 * The in-memory log and its indexes:
 *
 *     base ≤ applied ≤ applying ≤ min(commit, stable)      commit, stable ≤ lastIndex
 *
 * - `base`: the position before the first entry held. Earlier entries are in a snapshot.
 * - `applying` was handed to the state machine, and `applied` was confirmed by it.
 * - `commit` never decreases.
 * - `stable`: entries through here are durable on this peer's disk. Truncation lowers it.
 *
 * The log also tracks its configuration entries, since the last one is in force, committed or not.
 * And it tracks which write covers which entries, so that a late completion never marks entries as
 * durable that have since replaced those written.
 */
import { invariant } from '../base/runtime/invariant.ts';
import { decodeConfiguration, EMPTY_CONFIGURATION } from '../base/wal/configuration.ts';
import type { StoredThrough } from './rules.ts';
import { asIndex, asTerm } from './types.ts';
import type { Configuration, Entry, Index, Position, SnapshotMetadata, Term } from './types.ts';

/** Per-entry overhead, counted in message sizes and limits. */
export const ENTRY_OVERHEAD_BYTES = 24;

const ZERO_POSITION: Position = { index: asIndex(0), term: asTerm(0) };

interface ConfigurationAt {
  readonly index: Index;
  readonly configuration: Configuration;
}

export class RaftLog {
  #base: Position;
  #entries: Entry[];
  #commit: Index;
  #applying: Index;
  #applied: Index;
  #stable: Index;
  #unwrittenFrom: Index;
  #snapshot: SnapshotMetadata | undefined;
  /** Ascending; the first is at or before the snapshot. */
  #configurations: ConfigurationAt[];
  /** Writes in flight, each with the last index that it still covers. */
  readonly #writes: Array<{ readonly sequence: number; through: Index }> = [];
  readonly #storedThrough: StoredThrough;

  /** @param entries consecutive, all durable; those that `snapshot` covers may be among them. */
  constructor(
    snapshot: SnapshotMetadata | undefined,
    entries: readonly Entry[],
    storedThrough: StoredThrough,
  ) {
    const covered = snapshot?.index ?? asIndex(0);
    const first = entries.at(0);
    invariant(
      first === undefined || first.index <= covered + 1,
      'entries are missing between snapshot and log',
    );
    this.#storedThrough = storedThrough;
    this.#snapshot = snapshot;
    this.#commit = covered;
    this.#applying = covered;
    this.#applied = covered;
    this.#configurations = [
      { index: covered, configuration: snapshot?.configuration ?? EMPTY_CONFIGURATION },
    ];
    // If entries overlap the snapshot, the first of them becomes the base.
    const trails = first !== undefined && first.index <= covered;
    this.#base = trails ? positionOf(first) : (snapshot ?? ZERO_POSITION);
    this.#entries = entries.slice(trails ? 1 : 0);
    this.#entries.forEach((entry, at) => {
      invariant(entry.index === this.#base.index + 1 + at, 'the log has a gap');
      if (entry.index > covered) this.#noteConfiguration(entry);
    });
    invariant(this.lastIndex >= covered, 'the log ends before its snapshot');
    this.#stable = this.lastIndex;
    this.#unwrittenFrom = asIndex(this.lastIndex + 1);
  }

  get base(): Position {
    return this.#base;
  }

  /** The newest durable snapshot that this peer has; never before `base`. */
  get snapshot(): SnapshotMetadata | undefined {
    return this.#snapshot;
  }

  get lastIndex(): Index {
    return asIndex(this.#base.index + this.#entries.length);
  }

  get last(): Position {
    return this.#entries.at(-1) ?? this.#base;
  }

  get commit(): Index {
    return this.#commit;
  }

  get applied(): Index {
    return this.#applied;
  }

  get stable(): Index {
    return this.#stable;
  }

  /** The configuration in force. */
  get configuration(): Configuration {
    return this.#configurations[this.#configurations.length - 1].configuration;
  }

  /** The previous configuration; the current one if no earlier one is known. */
  get configurationBefore(): Configuration {
    const at = Math.max(0, this.#configurations.length - 2);
    return this.#configurations[at].configuration;
  }

  /** The index of the entry that set the current configuration. */
  get configurationIndex(): Index {
    return this.#configurations[this.#configurations.length - 1].index;
  }

  /** The configuration in force at `index`, which must not precede the snapshot. */
  configurationAt(index: Index): Configuration {
    const at = this.#configurations.findLast((change) => change.index <= index);
    invariant(at !== undefined, 'the index precedes the snapshot');
    return at.configuration;
  }

  /** `undefined` if the entry is not in memory. */
  entryAt(index: number): Entry | undefined {
    return index > this.#base.index ? this.#entries[index - this.#base.index - 1] : undefined;
  }

  /** `undefined` before the base and after the last entry. */
  termAt(index: number): Term | undefined {
    return index === this.#base.index ? this.#base.term : this.entryAt(index)?.term;
  }

  has(position: Position): boolean {
    return this.termAt(position.index) === position.term;
  }

  /**
   * The last position at or before `position` where a log that contains `position` could match this
   * one: the last entry whose term is not later. The term is 0 if unknown.
   */
  lastPossibleMatch(position: Position): Position {
    let index = Math.min(position.index, this.lastIndex);
    while (index > this.#base.index && this.#termHeld(index) > position.term) index--;
    const term = index === this.#base.index ? this.#base.term : this.termAt(index);
    return { index: asIndex(index), term: term ?? asTerm(0) };
  }

  /** Entries from `from` through `through`, up to `bytesMax`, but at least one if any exists. */
  slice(from: Index, through: Index, bytesMax: number): readonly Entry[] {
    invariant(from > this.#base.index, 'the slice starts in the compacted prefix');
    const start = from - this.#base.index - 1;
    let end = start;
    let bytes = 0;
    while (end < this.#entries.length && this.#entries[end].index <= through) {
      bytes += entryBytes(this.#entries[end]);
      if (end > start && bytes > bytesMax) break;
      end++;
    }
    return this.#entries.slice(start, end);
  }

  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      invariant(entry.index === this.lastIndex + 1, 'the entry does not follow the last one');
      invariant(entry.term >= this.last.term, 'the entry has a lower term than the last one');
      this.#entries.push(entry);
      this.#noteConfiguration(entry);
    }
  }

  /** Removes the entry at `from` and all later ones. */
  truncateFrom(from: Index): void {
    invariant(from > this.#commit, 'a committed entry would be truncated');
    const keptThrough = asIndex(from - 1);
    this.#entries.length = keptThrough - this.#base.index;
    this.#stable = lesser(this.#stable, keptThrough);
    this.#unwrittenFrom = lesser(this.#unwrittenFrom, from);
    for (const write of this.#writes) {
      write.through = this.#storedThrough(write.through, keptThrough);
    }
    this.#configurations = this.#configurations.filter(({ index }) => index <= keptThrough);
  }

  /** Raises the commit index to `index`; never lowers it. */
  commitThrough(index: Index): boolean {
    if (index <= this.#commit) return false;
    invariant(index <= this.lastIndex, 'the commit index is beyond the log');
    this.#commit = index;
    return true;
  }

  /** The entries appended since the last call, to be made durable by write `sequence`. */
  takeUnwritten(sequence: number): readonly Entry[] {
    if (this.#unwrittenFrom > this.lastIndex) return [];
    const entries = this.#entries.slice(this.#unwrittenFrom - this.#base.index - 1);
    this.#writes.push({ sequence, through: this.lastIndex });
    this.#unwrittenFrom = asIndex(this.lastIndex + 1);
    return entries;
  }

  /** Write `sequence` and all before it are durable. */
  written(sequence: number): void {
    while (this.#writes.length > 0 && this.#writes[0].sequence <= sequence) {
      const write = this.#writes.shift();
      if (write !== undefined && write.through > this.#stable) this.#stable = write.through;
    }
  }

  /** Takes the next entries to apply: committed, locally durable, and not yet handed out. */
  takeCommitted(bytesMax: number): readonly Entry[] {
    const through = lesser(this.#commit, this.#stable);
    if (through <= this.#applying) return [];
    const entries = this.slice(asIndex(this.#applying + 1), through, bytesMax);
    this.#applying = entries[entries.length - 1].index;
    return entries;
  }

  appliedThrough(index: Index): void {
    invariant(index <= this.#applying, 'an entry was applied before it was handed out');
    if (index > this.#applied) this.#applied = index;
  }

  /** Resets the log to a snapshot, which write `sequence` will make durable. */
  restore(snapshot: SnapshotMetadata, sequence: number): void {
    invariant(snapshot.index > this.#commit, 'the snapshot is not ahead of the commit index');
    this.#base = { index: snapshot.index, term: snapshot.term };
    this.#snapshot = snapshot;
    this.#entries = [];
    this.#configurations = [{ index: snapshot.index, configuration: snapshot.configuration }];
    this.#commit = snapshot.index;
    this.#stable = asIndex(0);
    this.#unwrittenFrom = asIndex(snapshot.index + 1);
    this.#writes.length = 0;
    this.#writes.push({ sequence, through: snapshot.index });
  }

  /** The snapshot installed by `restore` is durable and was handed out to the state machine. */
  restoring(snapshot: SnapshotMetadata): void {
    invariant(snapshot.index > this.#applying, 'the snapshot is not ahead of the state machine');
    this.#applying = snapshot.index;
  }

  /** The index through which to compact, keeping at most this much of the log before `snapshot`. */
  dropBehind(snapshot: Index, entriesMax: number, bytesMax: number): Index {
    let index: number = snapshot;
    let bytes = 0;
    for (let entry = this.entryAt(index); entry !== undefined; entry = this.entryAt(index)) {
      bytes += entryBytes(entry);
      if (snapshot - index >= entriesMax || bytes > bytesMax) break;
      index--;
    }
    return asIndex(index);
  }

  /**
   * Drops the entries through `dropTo`, once a local snapshot is durable.
   * @returns false if the log already has a snapshot at least as new.
   */
  compact(snapshot: SnapshotMetadata, dropTo: Index): boolean {
    if (snapshot.index <= (this.#snapshot?.index ?? 0)) return false;
    invariant(snapshot.index <= this.#applied, 'the snapshot is ahead of the applied index');
    invariant(dropTo <= snapshot.index, 'compaction goes beyond the snapshot');
    this.#snapshot = snapshot;
    const inForce = this.#configurations.findLastIndex(({ index }) => index <= snapshot.index);
    this.#configurations.splice(0, inForce);
    if (dropTo <= this.#base.index) return true;
    const term = this.#termHeld(dropTo);
    this.#entries.splice(0, dropTo - this.#base.index);
    this.#base = { index: dropTo, term };
    return true;
  }

  #termHeld(index: number): Term {
    const term = this.termAt(index);
    invariant(term !== undefined, 'the entry is not in the log');
    return term;
  }

  #noteConfiguration(entry: Entry): void {
    if (entry.kind !== 'configuration') return;
    this.#configurations.push({
      index: entry.index,
      configuration: decodeConfiguration(entry.bytes),
    });
  }
}

export function entryBytes(entry: Entry): number {
  return entry.bytes.length + ENTRY_OVERHEAD_BYTES;
}

function positionOf({ index, term }: Position): Position {
  return { index, term };
}

function lesser(a: Index, b: Index): Index {
  return a < b ? a : b;
}
