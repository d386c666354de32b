/**
 * Recovers a log from its segments. It is a pure function of their bytes, and yields periodically,
 * because a long log takes longer to read than a lease lasts.
 *
 * The end of the last segment may be *torn*: truncated, or with zeros for a sector that was never
 * written. That data was never acknowledged, and is dropped. Any other invalid data is *damage*:
 * the disk has lost acknowledged data. Damage is always reported:
 *
 * - It is harmless if the log is complete without it, because the damaged part was compacted or
 *   replaced by a snapshot.
 * - Otherwise entries are lost, and the log ends before the damage. The group headers show how far
 *   it went, so the peer can continue and have the lost entries replicated again.
 * - If even that is unknown, the log is unrecoverable.
 *
 * References: Alagappan et al., "Protocol-aware recovery for consensus-based storage" (FAST 2018).
 */
import { invariant } from '../runtime/index.ts';
import {
  type LogContents,
  asIndex,
  asTerm,
  type Entry,
  type HardState,
  type Position,
  type SnapshotMetadata,
} from './records.ts';
import {
  ALIGNMENT,
  GROUP_HEADER_BYTES,
  type GroupHeader,
  readGroupBody,
  readGroupHeader,
  type SegmentHeader,
  seedOf,
  type WalRecord,
} from './format.ts';

const SECTOR_BYTES = 512;
/** Takes a few milliseconds to read. A group is always read whole, and may be longer. */
const PORTION_BYTES = 256 * 1024;

/** Where an empty log ends. */
export const LOG_START: Position = { index: asIndex(0), term: asTerm(0) };

/** Positive if `a` is later: a higher term, or the same term and a higher index. */
export function comparePositions(a: Position, b: Position): number {
  return a.term === b.term ? a.index - b.index : a.term - b.term;
}

export interface Segment {
  readonly path: string;
  readonly bytes: Uint8Array;
  readonly number: number;
  /** Undefined if it is damaged. */
  readonly header: SegmentHeader | undefined;
  readonly headerLength: number;
}

/** Durable bytes that have been corrupted or lost. */
interface Damage {
  readonly path: string;
  readonly offset: number;
  readonly reason: string;
}

export interface Recovery {
  readonly contents: LogContents;
  /** Harmless unless `next.resetsLog` is set. */
  readonly damages: readonly Damage[];
  /** Unacknowledged bytes at the end of the last segment. */
  readonly tornBytes: number;
  /** How to continue the log in a new segment. */
  readonly next: {
    readonly sequence: number;
    readonly previousChecksum: number;
    /** Entries are lost: the rest is rewritten, and all older segments are obsolete. */
    readonly resetsLog: boolean;
    /**
     * The first records to write: all remaining entries after a loss, otherwise the last valid
     * group's, which may not be durable yet.
     */
    readonly records: readonly WalRecord[];
  };
  /** The segments still in use, oldest first, with the highest entry index in each. */
  readonly highestIndexes: ReadonlyMap<number, number>;
}

/** The damage hides what a peer must know to be safe. */
export interface Unrecoverable {
  readonly fatal: Damage;
}

interface SnapshotsHeld {
  readonly latest: SnapshotMetadata | undefined;
}

/**
 * Yields after each portion, so that the caller can serve other work.
 *
 * @param segments sorted by number; at least one must have a valid header.
 */
export function recoverLog(
  segments: readonly Segment[],
  store: Uint8Array,
  held?: SnapshotsHeld,
): Generator<void, Recovery | Unrecoverable, void> {
  return new Reader(segments, store, held).read();
}

interface Group {
  readonly header: GroupHeader;
  readonly records: readonly WalRecord[];
}

/** An unbroken chain of groups, and the state that results from replaying them. */
class Run {
  readonly entries: Entry[] = [];
  hardState: HardState | undefined;
  snapshot: SnapshotMetadata | undefined;
  lost: Position | undefined;
  lastGroup: Group | undefined;
  readonly highestIndexes = new Map<number, number>();

  apply(segmentNumber: number, group: Group): void {
    this.lastGroup = group;
    let highest = this.highestIndexes.get(segmentNumber) ?? 0;
    for (const record of group.records) {
      switch (record.kind) {
        case 'hardState':
          this.hardState = record.hardState;
          break;
        case 'snapshot':
          this.snapshot = record.snapshot;
          if (!record.resetsLog) break;
          this.entries.length = 0;
          this.highestIndexes.clear();
          highest = 0;
          break;
        case 'lost':
          this.lost = record.position;
          break;
        case 'entry':
          this.#append(record.entry);
          highest = Math.max(highest, record.entry.index);
          break;
      }
    }
    this.highestIndexes.set(segmentNumber, highest);
  }

  /** Whether this snapshot and this run together give the complete log. */
  isWholeAfter(snapshot: SnapshotMetadata | undefined): boolean {
    const header = this.lastGroup?.header;
    const end = this.entries.at(-1) ?? snapshot ?? LOG_START;
    return (
      header !== undefined &&
      this.hardState?.term === header.term &&
      comparePositions(end, header.last) === 0 &&
      this.followsSnapshot(snapshot)
    );
  }

  /** Whether there is no gap between the snapshot and the first entry. */
  followsSnapshot(snapshot: SnapshotMetadata | undefined): boolean {
    const snapshotIndex = snapshot?.index ?? 0;
    return this.entries.length === 0 || this.entries[0].index <= snapshotIndex + 1;
  }

  #append(entry: Entry): void {
    const first = this.entries.length > 0 ? this.entries[0].index : entry.index;
    this.entries.length = Math.max(0, Math.min(this.entries.length, entry.index - first));
    this.entries.push(entry);
  }
}

class Reader {
  readonly #segments: readonly Segment[];
  readonly #seed: number;
  readonly #held: SnapshotsHeld | undefined;
  readonly #runs: Run[] = [];
  readonly #damages: Damage[] = [];
  /** The next group does not continue the last run. */
  #isBroken = true;
  /** The expected next group of the chain, if known. */
  #expected: { readonly sequence: number; readonly previousChecksum: number } | undefined;
  #tornBytes = 0;
  /** Bytes read since the last yield. */
  #portionBytes = 0;
  /** Set if the very last group is damaged, with its header if that is readable. */
  #lostEnd: { readonly header: GroupHeader | undefined } | undefined;

  constructor(segments: readonly Segment[], store: Uint8Array, held: SnapshotsHeld | undefined) {
    this.#segments = segments;
    this.#seed = seedOf(store);
    this.#held = held;
  }

  *read(): Generator<void, Recovery | Unrecoverable, void> {
    const lastReset = this.#segments.findLastIndex(({ header }) => header?.resetsLog === true);
    const counting = this.#segments.slice(Math.max(0, lastReset));
    for (const [index, segment] of counting.entries()) {
      const later = counting.slice(index + 1);
      const next = later.find(({ header }) => header !== undefined);
      yield* this.#readSegment(segment, next?.header?.firstSequence ?? Infinity, later.at(0));
    }
    return this.#conclude();
  }

  /** Reads the groups before the sequence number `limit`, at which a later segment begins. */
  *#readSegment(
    segment: Segment,
    limit: number,
    next: Segment | undefined,
  ): Generator<void, void, void> {
    const { bytes, header } = segment;
    let floor = this.#expected?.sequence ?? 0;
    let offset = 0;
    let hasGroup = false;
    if (header === undefined) {
      this.#break(segment, 0, 'the header is damaged');
    } else {
      this.#enterSegment(segment, header);
      floor = header.firstSequence;
      offset = segment.headerLength;
    }
    while (floor < limit) {
      const expected = this.#groupAt(bytes, offset);
      const group = expected ?? this.#findGroup(bytes, offset, floor, limit);
      if (group === undefined) {
        if (next === undefined) this.#endAt(segment, offset, hasGroup);
        // At a segment's end, the gap is due to the next segment's damaged header.
        else if (next.header !== undefined || offset < bytes.length)
          this.#breakOnce(segment, offset);
        return;
      }
      if (expected === undefined) this.#breakOnce(segment, offset);
      this.#apply(segment, group);
      hasGroup = true;
      floor = group.header.sequence + 1;
      this.#portionBytes += group.header.end - offset;
      offset = group.header.end;
      if (this.#portionBytes < PORTION_BYTES) continue;
      this.#portionBytes = 0;
      yield;
    }
  }

  #enterSegment(segment: Segment, header: SegmentHeader): void {
    const { firstSequence: sequence, previousChecksum } = header;
    const isContinued =
      this.#expected?.sequence === sequence && this.#expected.previousChecksum === previousChecksum;
    if (this.#expected !== undefined && !isContinued) {
      this.#break(segment, 0, 'it does not continue the segment before it');
    }
    this.#expected = { sequence, previousChecksum };
  }

  #groupAt(bytes: Uint8Array, offset: number): Group | undefined {
    const header = readGroupHeader(bytes, offset, this.#seed);
    if (header === undefined || header.sequence !== this.#expected?.sequence) return undefined;
    if (header.previousChecksum !== this.#expected.previousChecksum) return undefined;
    const records = readGroupBody(bytes, header, this.#seed);
    return records === undefined ? undefined : { header, records };
  }

  /** Searches for a later valid group, which proves that the missing data was once durable. */
  #findGroup(bytes: Uint8Array, from: number, floor: number, limit: number): Group | undefined {
    for (let offset = from; offset < bytes.length; offset += ALIGNMENT) {
      const header = readGroupHeader(bytes, offset, this.#seed);
      if (header === undefined || header.sequence < floor || header.sequence >= limit) continue;
      const records = readGroupBody(bytes, header, this.#seed);
      if (records !== undefined) return { header, records };
    }
    return undefined;
  }

  #apply(segment: Segment, group: Group): void {
    if (this.#isBroken) this.#runs.push(new Run());
    this.#isBroken = false;
    this.#runs[this.#runs.length - 1].apply(segment.number, group);
    const { sequence, checksum } = group.header;
    this.#expected = { sequence: sequence + 1, previousChecksum: checksum };
  }

  #break(segment: Segment, offset: number, reason: string): void {
    this.#damages.push({ path: segment.path, offset, reason });
    this.#isBroken = true;
    this.#expected = undefined;
  }

  /** Records a break, unless the chain is already broken. */
  #breakOnce(segment: Segment, offset: number): void {
    if (this.#expected === undefined) return;
    this.#break(segment, offset, 'groups of records are damaged or missing');
  }

  /**
   * No valid group follows: this is the log's end, a torn write or damage. A segment's first group
   * is never torn, because it was durable before the segment was renamed.
   */
  #endAt({ bytes, path }: Segment, offset: number, hasGroup: boolean): void {
    const header = readGroupHeader(bytes, offset, this.#seed);
    if (hasGroup && (offset === bytes.length || isTorn(bytes, offset, header))) {
      this.#tornBytes = bytes.length - offset;
      return;
    }
    this.#damages.push({ path, offset, reason: 'the last group of records is damaged' });
    this.#lostEnd = { header };
  }

  #conclude(): Recovery | Unrecoverable {
    const run = this.#runs.at(-1);
    const header = run?.lastGroup?.header;
    const snapshot = this.#usable(run?.snapshot);
    const isWhole = this.#lostEnd === undefined && run?.isWholeAfter(snapshot) === true;
    if (isWhole && run.hardState !== undefined) return this.#whole(run, run.hardState, snapshot);
    if (this.#damages.length === 0) {
      const [{ path }] = this.#segments;
      const reason = 'the preceding segment, or the snapshot that replaced it, is missing';
      this.#damages.push({ path, offset: 0, reason });
    }
    const end = this.#lostEnd === undefined ? header : this.#lostEnd.header;
    if (end === undefined) return { fatal: this.#damages[this.#damages.length - 1] };
    return this.#withLoss(end);
  }

  /** The recorded snapshot, or an older one if only that exists. */
  #usable(snapshot: SnapshotMetadata | undefined): SnapshotMetadata | undefined {
    if (this.#held === undefined || snapshot === undefined) return snapshot;
    const { latest } = this.#held;
    return (latest?.index ?? 0) >= snapshot.index ? snapshot : latest;
  }

  #whole(run: Run, hardState: HardState, snapshot: SnapshotMetadata | undefined): Recovery {
    const { entries, lost, lastGroup } = run;
    invariant(lastGroup !== undefined, 'a complete log has no last group');
    return {
      contents: contentsOf(hardState, snapshot, entries, lost),
      damages: this.#damages,
      tornBytes: this.#tornBytes,
      next: {
        sequence: lastGroup.header.sequence,
        previousChecksum: lastGroup.header.previousChecksum,
        resetsLog: false,
        records: lastGroup.records.filter(
          (each) => each.kind === 'entry' || (each.kind === 'snapshot' && each.resetsLog),
        ),
      },
      highestIndexes: run.highestIndexes,
    };
  }

  /** @param end the last header that is known to have been durable. */
  #withLoss(end: GroupHeader): Recovery {
    const [first] = this.#runs;
    const noted = this.#runs.findLast((run) => run.snapshot !== undefined)?.snapshot;
    const snapshot = this.#usable(noted);
    // Keep the entries before the damage, unless a later snapshot covers them.
    const isOfUse =
      first !== undefined &&
      first.followsSnapshot(snapshot) &&
      (first.entries.at(-1) ?? LOG_START).index >= (snapshot ?? LOG_START).index;
    const entries = isOfUse ? first.entries : [];
    const lost = this.#runs
      .flatMap((run) => (run.lost === undefined ? [] : [run.lost]))
      .reduce((a, b) => (comparePositions(a, b) < 0 ? b : a), end.last);
    return {
      contents: contentsOf(this.#hardStateAt(end), snapshot, entries, lost),
      damages: this.#damages,
      tornBytes: this.#tornBytes,
      next: {
        sequence: end.sequence + 1,
        previousChecksum: 0,
        resetsLog: true,
        records: entries.map((entry) => ({ kind: 'entry', entry })),
      },
      highestIndexes: new Map(),
    };
  }

  /**
   * If a vote may have been lost, the peer advances to the next term, in which it cannot have
   * voted.
   */
  #hardStateAt(end: GroupHeader): HardState {
    const run = this.#runs.findLast(({ hardState }) => hardState !== undefined);
    const known = run?.hardState;
    const isLatest = run === this.#runs.at(-1) && this.#lostEnd === undefined;
    if (known?.term === end.term && (isLatest || known.vote !== undefined)) return known;
    return { term: asTerm(end.term + 1), vote: undefined };
  }
}

/** The loss is reported until the log has reached that position again. */
function contentsOf(
  hardState: HardState,
  snapshot: SnapshotMetadata | undefined,
  entries: readonly Entry[],
  lost: Position | undefined,
): LogContents {
  const end = entries.at(-1) ?? snapshot ?? LOG_START;
  const isOpen = lost !== undefined && comparePositions(end, lost) < 0;
  return { hardState, snapshot, entries, lostThrough: isOpen ? lost : undefined };
}

/**
 * Whether a power failure explains the data: the file is too short, or the group's part of a sector
 * is all zeros. Only a damaged group that itself contains 512 consecutive zeros can be mistaken for
 * a torn one.
 */
function isTorn(bytes: Uint8Array, offset: number, header: GroupHeader | undefined): boolean {
  const end = header?.end ?? Math.max(bytes.length, offset + GROUP_HEADER_BYTES);
  if (end > bytes.length) return true;
  let start = offset;
  while (start < end) {
    const stop = Math.min(end, (Math.floor(start / SECTOR_BYTES) + 1) * SECTOR_BYTES);
    if (bytes.subarray(start, stop).every((byte) => byte === 0)) return true;
    start = stop;
  }
  return false;
}
