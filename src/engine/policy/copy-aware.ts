/**
 * Keeps replica records out of the eviction order. Their primary decides what to evict, and they
 * stay until it deletes them.
 *
 * The copy flag in a record may be stale. After this node becomes a shard's primary, the flag stays
 * until `adopt`. After it stops being the primary, the flag is set when the record comes up as a
 * victim.
 */
import { UNDECIDED, type Exclusion } from './exclusion.ts';
import type { EvictionPolicy, PolicyLinks, TableGrowth } from './policy.ts';

/** Access to the copy flags, and to the actual ownership. */
export interface CopyMarks {
  isCopy(ref: number): boolean;
  setCopy(ref: number, isCopy: boolean): void;
  recordBytes(ref: number): number;
  hashOf(ref: number): number;
  /** Whether this node is the primary of the record's shard. */
  isOwn(ref: number): boolean;
}

export class CopyAwarePolicy implements EvictionPolicy {
  readonly #inner: EvictionPolicy;
  readonly #marks: CopyMarks;
  copyBytes = 0;

  constructor(inner: EvictionPolicy, marks: CopyMarks) {
    this.#inner = inner;
    this.#marks = marks;
  }

  get nowSeconds(): number {
    return this.#inner.nowSeconds;
  }

  set nowSeconds(seconds: number) {
    this.#inner.nowSeconds = seconds;
  }

  get bytes(): number {
    return this.#inner.bytes;
  }

  get growth(): TableGrowth | undefined {
    return this.#inner.growth;
  }

  inserted(ref: number, hash: number): void {
    if (this.#marks.isCopy(ref)) this.copyBytes += this.#marks.recordBytes(ref);
    else this.#inner.inserted(ref, hash);
  }

  accessed(ref: number, hash: number): void {
    if (!this.#marks.isCopy(ref)) this.#inner.accessed(ref, hash);
  }

  removed(ref: number, hash: number): void {
    if (this.#marks.isCopy(ref)) this.copyBytes -= this.#marks.recordBytes(ref);
    else this.#inner.removed(ref, hash);
  }

  relocated(from: number, to: number): void {
    if (!this.#marks.isCopy(to)) this.#inner.relocated(from, to);
  }

  get followsDeadlines(): boolean {
    return this.#inner.followsDeadlines === true;
  }

  rescheduled(ref: number, hash: number, secondsBefore: number): void {
    if (!this.#marks.isCopy(ref)) this.#inner.rescheduled?.(ref, hash, secondsBefore);
  }

  resized(ref: number, bytesBefore: number, bytesAfter: number): void {
    if (this.#marks.isCopy(ref)) this.copyBytes += bytesAfter - bytesBefore;
    else this.#inner.resized(ref, bytesBefore, bytesAfter);
  }

  victim(copiesMax = Infinity): number {
    for (let copies = 0; copies <= copiesMax; copies++) {
      const ref = this.#inner.victim();
      if (ref === 0 || this.#marks.isOwn(ref)) return ref;
      this.disown(ref);
    }
    return 0;
  }

  victimExcept(exclusion: Exclusion): number {
    for (;;) {
      const ref = this.#inner.victimExcept?.(exclusion) ?? UNDECIDED;
      if (ref === 0 || ref === UNDECIDED || this.#marks.isOwn(ref)) return ref;
      this.disown(ref);
    }
  }

  victimDeferred(): void {
    this.#inner.victimDeferred?.();
  }

  peek(): number {
    return this.#inner.peek?.() ?? this.#inner.victim();
  }

  /** This node has become the primary of the record's shard. */
  adopt(ref: number): void {
    if (!this.#marks.isCopy(ref)) return;
    this.copyBytes -= this.#marks.recordBytes(ref);
    this.#marks.setCopy(ref, false);
    this.#inner.inserted(ref, this.#marks.hashOf(ref));
  }

  /** Another node has become the primary of the record's shard. */
  disown(ref: number): void {
    if (this.#marks.isCopy(ref)) return;
    this.#inner.removed(ref, this.#marks.hashOf(ref));
    this.#marks.setCopy(ref, true);
    this.copyBytes += this.#marks.recordBytes(ref);
  }

  clear(): void {
    this.copyBytes = 0;
    this.#inner.clear();
  }

  idleSeconds(ref: number): number {
    return this.#inner.idleSeconds(ref);
  }

  frequency(ref: number): number | undefined {
    return this.#marks.isCopy(ref) ? undefined : this.#inner.frequency(ref);
  }

  miniature(links: PolicyLinks): EvictionPolicy {
    return this.#inner.miniature(links);
  }
}
