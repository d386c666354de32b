/** State that all collection cursors share: parts, snapshots, the journal and accounting. */
import { viewOf } from '../../base/runtime/index.ts';
import type { Arena } from '../arena.ts';
import type { Domain } from '../domain.ts';
import type { RecordObserver } from '../engine-options.ts';
import type { KeyHash } from '../hash.ts';
import { PART_UNITS_AT } from '../record-sizes.ts';
import { Journal } from './journal.ts';
import { Leftovers } from './leftovers.ts';
import { COLLECTION_LIMITS, type CollectionLimits } from './limits.ts';
import type { Parts } from './parts.ts';
import { Snapshots } from './snapshots.ts';

export interface StoreClock {
  readonly nowMs: number;
  /** Whether the current write is replicated. The primary then decides when fields expire. */
  readonly isApplying: boolean;
}

export class CollectionStore {
  readonly clock: StoreClock;
  readonly arena: Arena;
  readonly hash: KeyHash;
  readonly parts: Parts;
  readonly leftovers: Leftovers;
  readonly snapshots: Snapshots;
  readonly journal = new Journal();
  readonly limits: CollectionLimits = { ...COLLECTION_LIMITS };
  /** The record being edited, or 0. Updated when the cleaner moves it. */
  editedRef = 0;
  /** See `Collection.pass`. */
  passes = 0;
  readonly records: RecordObserver | undefined;

  constructor(
    clock: StoreClock,
    arena: Arena,
    hash: KeyHash,
    parts: Parts,
    records: RecordObserver | undefined,
  ) {
    this.clock = clock;
    this.arena = arena;
    this.hash = hash;
    this.parts = parts;
    this.leftovers = new Leftovers(parts);
    this.snapshots = new Snapshots(arena, parts, this.leftovers);
    this.records = records;
  }

  /** Follows a collection to its new record. */
  moved(from: number, to: number): void {
    if (this.editedRef === from) this.editedRef = to;
    if (this.snapshots.areTaken) this.snapshots.moved(from, to);
  }

  /**
   * Queues a collection's discarded tree for freeing, once no snapshot needs it.
   *
   * @param isFirst whether it is the first of its trees, which counts for both
   */
  leave(ref: number, top: number, depth: number, isFirst: boolean): void {
    const { snapshots, arena } = this;
    const isRead =
      snapshots.areTaken &&
      snapshots.keepTree(ref, top, depth, isFirst ? arena.recordBytes(ref) : 0);
    if (!isRead) this.leftovers.add(top, depth);
  }

  /** Charges a change in the size of a collection's parts, which may be negative. */
  account(domain: Domain, ref: number, bytes: number): void {
    const { arena } = this;
    const before = arena.recordBytes(ref);
    const view = viewOf(arena.octets(ref));
    const at = arena.valueStart(ref) + PART_UNITS_AT;
    view.setUint32(at, view.getUint32(at, true) + bytes / 8, true);
    if (arena.isCopy(ref)) arena.bytesOfCopies += bytes;
    domain.addBytes(bytes);
    domain.payloadBytes += bytes;
    domain.resized(arena, ref, before, before + bytes);
    this.records?.resized(domain, ref, bytes);
  }
}
