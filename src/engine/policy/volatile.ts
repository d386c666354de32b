/**
 * Restricts an inner policy to the records that have a TTL.
 *
 * A record is inserted before its TTL is set. It enters the inner policy in `rescheduled`, and
 * leaves it when the TTL is cleared.
 */
import { UNDECIDED, type Exclusion } from './exclusion.ts';
import { NoEvictionPolicy } from './no-eviction.ts';
import type { EvictionPolicy, PolicyLinks } from './policy.ts';

export class VolatilePolicy implements EvictionPolicy {
  readonly followsDeadlines = true;
  readonly #links: PolicyLinks;
  readonly #inner: EvictionPolicy;
  readonly #lasting: NoEvictionPolicy;

  constructor(links: PolicyLinks, inner: EvictionPolicy) {
    this.#links = links;
    this.#inner = inner;
    this.#lasting = new NoEvictionPolicy(links);
  }

  get nowSeconds(): number {
    return this.#inner.nowSeconds;
  }

  set nowSeconds(seconds: number) {
    this.#inner.nowSeconds = seconds;
    this.#lasting.nowSeconds = seconds;
  }

  get bytes(): number {
    return this.#inner.bytes;
  }

  inserted(ref: number, hash: number): void {
    if (this.#links.hasDeadline(ref)) this.#inner.inserted(ref, hash);
    else this.#lasting.inserted(ref);
  }

  accessed(ref: number, hash: number): void {
    this.#of(ref).accessed(ref, hash);
  }

  removed(ref: number, hash: number): void {
    if (this.#links.hasDeadline(ref)) this.#inner.removed(ref, hash);
  }

  rescheduled(ref: number, hash: number, secondsBefore: number): void {
    const isVolatile = this.#links.hasDeadline(ref);
    if (secondsBefore === 0) {
      if (isVolatile) this.#inner.inserted(ref, hash);
      return;
    }
    const inner = this.#inner;
    if (inner.rescheduled !== undefined) inner.rescheduled(ref, hash, secondsBefore);
    else if (!isVolatile) inner.removed(ref, hash);
    if (!isVolatile) this.#lasting.inserted(ref);
  }

  relocated(from: number, to: number): void {
    this.#of(to).relocated(from, to);
  }

  resized(ref: number, bytesBefore: number, bytesAfter: number): void {
    if (this.#links.hasDeadline(ref)) this.#inner.resized(ref, bytesBefore, bytesAfter);
  }

  victim(): number {
    return this.#inner.victim();
  }

  victimExcept(exclusion: Exclusion): number {
    return this.#inner.victimExcept?.(exclusion) ?? UNDECIDED;
  }

  peek(): number {
    return this.#inner.peek?.() ?? this.#inner.victim();
  }

  clear(): void {
    this.#inner.clear();
  }

  idleSeconds(ref: number): number {
    return this.#of(ref).idleSeconds(ref);
  }

  /** 0 for a record without a TTL, whose accesses are not counted. */
  frequency(ref: number): number | undefined {
    const frequency = this.#inner.frequency(ref);
    return frequency === undefined || this.#links.hasDeadline(ref) ? frequency : 0;
  }

  /** Simulates all records as having a TTL. */
  miniature(links: PolicyLinks): EvictionPolicy {
    return this.#inner.miniature(links);
  }

  #of(ref: number): EvictionPolicy {
    return this.#links.hasDeadline(ref) ? this.#inner : this.#lasting;
  }
}
