/** What collections need of the engine: their parts, and accounts of what these take. */
import { viewOf } from '../../runtime/index.ts';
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

/** What the engine was told. */
export interface StoreClock {
  readonly nowMs: number;
  /** Whether what is changed now is a copy: its primary says when its fields expire. */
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
  /** The record of the collection that is being edited: the cleaner may move it. 0: none. */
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
    this.snapshots = new Snapshots(parts, this.leftovers);
    this.records = records;
  }

  /** A collection is at another record now. */
  moved(from: number, to: number): void {
    if (this.editedRef === from) this.editedRef = to;
    if (this.snapshots.areTaken) this.snapshots.moved(from, to);
  }

  /** A tree of the collection at this record is nobody's any more: it is freed in steps, and read until then. */
  leave(ref: number, top: number, depth: number): void {
    const isRead = this.snapshots.areTaken && this.snapshots.keepTree(ref, top, depth);
    if (!isRead) this.leftovers.add(top, depth);
  }

  /** The parts of a collection take so many bytes more, or less. */
  account(domain: Domain, ref: number, bytes: number): void {
    const { arena } = this;
    const before = arena.recordBytes(ref);
    const view = viewOf(arena.octets(ref));
    const at = arena.valueStart(ref) + PART_UNITS_AT;
    view.setUint32(at, view.getUint32(at, true) + bytes / 8, true);
    if (arena.isCopy(ref)) arena.bytesOfCopies += bytes;
    domain.addBytes(bytes);
    domain.payloadBytes += bytes;
    domain.policy.resized(ref, before, before + bytes);
    this.records?.resized(domain, ref, bytes);
  }
}
