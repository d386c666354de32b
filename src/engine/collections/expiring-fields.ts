/**
 * Cursor for hashes, whose fields may have TTLs.
 *
 * An expired field is hidden until `expire` removes it. Fields without a TTL, and hashes that never
 * had one, have exactly the layout of `FieldTable`.
 *
 * The cursor's position is valid until the next change.
 */
import { IS_TIMED, nextFieldMs, putTimes, TIMED_ROOT_BYTES, timedFields } from '../timed-root.ts';
import { TYPE } from './collection.ts';
import { FieldTable } from './field-table.ts';
import { FieldTimes } from './field-times.ts';
import type { Journal } from './journal.ts';
import { deadlineAt, nameHeadBytes, putValueHead, valueHeadBytes } from './packed-fields.ts';
import type { PartTree } from './part-tree.ts';
import type { CollectionStore } from './store.ts';

export class ExpiringFields extends FieldTable {
  readonly #times: FieldTimes;
  #isTimed = false;
  /** Fields that expire at or before this time are hidden. */
  #nowMs = 0;
  /** A lower bound on the fields' expiry times. */
  #earliestMs = Infinity;

  constructor(store: CollectionStore) {
    super(store, TYPE.hash);
    this.#times = new FieldTimes(store.parts);
  }

  override get count(): number {
    const { count } = this.tree;
    const mayHide = this.#isTimed && this.#earliestMs <= this.#nowMs;
    return mayHide ? count - this.#times.countUntil(this.#nowMs) : count;
  }

  override get isHidden(): boolean {
    const { deadlineMs } = this;
    return deadlineMs !== 0 && deadlineMs <= this.#nowMs;
  }

  /** The current field's expiry time; 0 for none. */
  get deadlineMs(): number {
    return this.#isTimed ? deadlineAt(this.octets, this.leafStart + this.#headAt()) : 0;
  }

  /** What the current field's part grows by if the field gets a TTL. */
  get timedGrowthBytes(): number {
    const { valueLength, deadlineMs } = this;
    const added = valueHeadBytes(valueLength, 1) - valueHeadBytes(valueLength, deadlineMs);
    return this.store.parts.growthFor(this.tree.leaf, added);
  }

  override find(bytes: Uint8Array, start: number, length: number): boolean {
    return super.find(bytes, start, length) && !this.isHidden;
  }

  override next(): boolean {
    while (this.nextStored()) if (!this.isHidden) return true;
    return false;
  }

  override give(
    bytes: Uint8Array,
    start: number,
    length: number,
    value: Uint8Array,
    valueStart: number,
    valueLength: number,
    deadlineMs: number,
  ): boolean {
    const beforeMs = this.isFound ? this.deadlineMs : 0;
    if (beforeMs === 0 && deadlineMs === 0) {
      return super.give(bytes, start, length, value, valueStart, valueLength, 0);
    }
    const wasHidden = this.isFound && this.isHidden;
    const hash = this.soughtHash(bytes, start, length);
    const isNew = super.give(bytes, start, length, value, valueStart, valueLength, deadlineMs);
    if (deadlineMs !== 0) this.store.journal.time(bytes, start, length, deadlineMs);
    this.#retime(hash, beforeMs, deadlineMs);
    return isNew || wasHidden;
  }

  override cutFound(): void {
    const { deadlineMs } = this;
    const hash = deadlineMs === 0 ? 0 : this.nameHash() | 0;
    super.cutFound();
    this.#retime(hash, deadlineMs, 0);
  }

  /** Hidden fields count towards `count`, so that the work stays bounded. */
  override scan(cursor: number, count: number, visit: () => void): number {
    if (!this.#isTimed) return super.scan(cursor, count, visit);
    return super.scan(cursor, count, () => {
      if (!this.isHidden) visit();
    });
  }

  /** Sets a field's expiry time, or clears it with 0. False if the field does not exist. */
  setDeadline(bytes: Uint8Array, start: number, length: number, deadlineMs: number): boolean {
    if (!this.find(bytes, start, length)) return false;
    this.giveDeadline(bytes, start, length, deadlineMs);
    return true;
  }

  /** Like `setDeadline`, directly after a successful `find`. */
  giveDeadline(bytes: Uint8Array, start: number, length: number, deadlineMs: number): void {
    this.assertEditing();
    const { deadlineMs: beforeMs, valueLength } = this;
    if (beforeMs === deadlineMs) return;
    const { journal, parts } = this.store;
    journal.time(bytes, start, length, deadlineMs);
    const hash = this.soughtHash(bytes, start, length);
    const at = this.#headAt();
    const beforeBytes = valueHeadBytes(valueLength, beforeMs);
    parts.splice(this.tree.leaf, at, beforeBytes, valueHeadBytes(valueLength, deadlineMs));
    putValueHead(parts.octets, parts.start + at, valueLength, deadlineMs);
    this.halve();
    this.#retime(hash, beforeMs, deadlineMs);
  }

  /** Removes up to `countMax` expired fields and returns their count. */
  expire(countMax: number): number {
    const times = this.#times;
    const dueMs = this.#nowMs;
    // Unhide expired fields, so that they can be found and removed.
    this.#nowMs = 0;
    let count = 0;
    for (; count < countMax && times.first() <= dueMs; count++) {
      this.#findTimed(times.deadlineMs, times.hash);
      this.cutFound();
    }
    this.#nowMs = dueMs;
    return count;
  }

  override close(): number {
    const ref = super.close();
    if (!this.#isTimed) return ref;
    const times = this.#times;
    const { count } = times.tree;
    const nextMs = times.first();
    const lastMs = count === this.tree.count ? times.last() : Infinity;
    putTimes(this.store.arena, ref, nextMs, lastMs, count);
    this.store.arena.deadlines.lowerFields(ref, nextMs);
    return ref;
  }

  protected override note(journal: Journal): void {
    super.note(journal);
    const { octets, nameStart, nameLength, deadlineMs } = this;
    if (deadlineMs !== 0) journal.time(octets, nameStart, nameLength, deadlineMs);
  }

  protected override opened(): void {
    const { flags, secondDepth, secondTop } = this.root;
    this.#isTimed = (flags & IS_TIMED) !== 0;
    if (!this.#isTimed) return;
    const { tree } = this.#times;
    tree.depth = secondDepth;
    tree.top = secondTop;
    tree.count = timedFields(this.store.arena, this.ref);
    this.#earliestMs = nextFieldMs(this.store.arena, this.ref);
    this.#nowMs = this.#now();
  }

  protected override get second(): PartTree | undefined {
    return this.#isTimed ? this.#times.tree : undefined;
  }

  /** Moves to the field that an entry of `FieldTimes` refers to. */
  #findTimed(deadlineMs: number, hash: number): void {
    this.tree.seekHash(hash);
    this.enter();
    do this.read(this.end);
    while (this.deadlineMs !== deadlineMs || this.nameHash() !== hash >>> 0);
  }

  /** Updates `FieldTimes` for a field's new expiry time; 0 for none. */
  #retime(hash: number, beforeMs: number, deadlineMs: number): void {
    if (beforeMs === deadlineMs) return;
    if (beforeMs !== 0) this.#times.remove(beforeMs, hash);
    if (deadlineMs === 0) return;
    if (!this.#isTimed) this.#becomeTimed();
    this.#times.add(deadlineMs, hash);
    this.#earliestMs = Math.min(this.#earliestMs, deadlineMs);
  }

  #becomeTimed(): void {
    const { tree } = this.#times;
    tree.top = tree.depth = tree.count = 0;
    this.flags |= IS_TIMED;
    this.#isTimed = true;
    this.#earliestMs = Infinity;
    this.#nowMs = this.#now();
    this.extendRoot(TIMED_ROOT_BYTES);
  }

  /** Replicated changes see expired fields too, because the primary still had them. */
  #now(): number {
    const { nowMs, isApplying } = this.store.clock;
    return isApplying ? 0 : nowMs;
  }

  /** The offset of the current field's value length in its leaf. */
  #headAt(): number {
    return this.at + nameHeadBytes(this.nameLength);
  }
}
