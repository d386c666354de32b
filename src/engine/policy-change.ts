/**
 * Migrates a domain's records from one policy to another, incrementally, in index scan order.
 * Records before the cursor belong to the new policy and the rest to the old one, so records need
 * no mark.
 *
 * Victims come from the old policy first, because it knows its records' order, unless it offers
 * one that the new policy keeps.
 */
import { orderOfHash, type KeyIndex } from './key-index.ts';
import type { EvictionPolicy, PolicyLinks } from './policy/index.ts';

/** Limit on buckets migrated per call in search of a victim. The new policy may offer few. */
const BUCKETS_SEARCHED_MAX = 4096;

export class PolicyChange implements EvictionPolicy {
  readonly from: EvictionPolicy;
  readonly to: EvictionPolicy;
  isDone = false;
  readonly #index: KeyIndex;
  readonly #hashOf: (ref: number) => number;
  /** Scan cursor. Records before it have been migrated. */
  #cursor = 0;
  readonly #found: number[] = [];
  readonly #mayEvict: (ref: number) => boolean;

  /**
   * @param hashOf the hash of a record's key
   * @param mayEvict whether the new policy could evict a record
   */
  constructor(
    from: EvictionPolicy,
    to: EvictionPolicy,
    index: KeyIndex,
    hashOf: (ref: number) => number,
    mayEvict: (ref: number) => boolean,
  ) {
    this.#mayEvict = mayEvict;
    this.from = from;
    this.to = to;
    this.#index = index;
    this.#hashOf = hashOf;
  }

  /** The number of nested changes in progress. */
  get depth(): number {
    return this.from instanceof PolicyChange ? this.from.depth + 1 : 1;
  }

  /** Migrates the records of one bucket and returns their count. */
  step(): number {
    const found = this.#found;
    found.length = 0;
    const cursor = this.#index.scan(this.#cursor, this.#visit);
    for (const ref of found) {
      const hash = this.#hashOf(ref);
      this.from.removed(ref, hash);
      this.to.inserted(ref, hash);
    }
    this.#cursor = cursor;
    if (cursor === 0) {
      this.isDone = true;
      this.from.clear();
    }
    return found.length;
  }

  readonly #visit = (ref: number): void => {
    this.#found.push(ref);
  };

  /** The policy that currently owns the key with this hash. */
  #of(hash: number): EvictionPolicy {
    return this.isDone || orderOfHash(hash) < this.#cursor ? this.to : this.from;
  }

  get nowSeconds(): number {
    return this.to.nowSeconds;
  }

  set nowSeconds(seconds: number) {
    this.from.nowSeconds = seconds;
    this.to.nowSeconds = seconds;
  }

  get bytes(): number {
    return this.from.bytes + this.to.bytes;
  }

  get copyBytes(): number {
    return (this.from.copyBytes ?? 0) + (this.to.copyBytes ?? 0);
  }

  get growth(): EvictionPolicy['growth'] {
    return this.to.growth;
  }

  inserted(ref: number, hash: number): void {
    this.#of(hash).inserted(ref, hash);
  }

  accessed(ref: number, hash: number): void {
    this.#of(hash).accessed(ref, hash);
  }

  removed(ref: number, hash: number): void {
    this.#of(hash).removed(ref, hash);
  }

  relocated(from: number, to: number): void {
    this.#of(this.#hashOf(to)).relocated(from, to);
  }

  get followsDeadlines(): boolean {
    return this.from.followsDeadlines === true || this.to.followsDeadlines === true;
  }

  rescheduled(ref: number, hash: number, secondsBefore: number): void {
    this.#of(hash).rescheduled?.(ref, hash, secondsBefore);
  }

  resized(ref: number, bytesBefore: number, bytesAfter: number): void {
    this.#of(this.#hashOf(ref)).resized(ref, bytesBefore, bytesAfter);
  }

  adopt(ref: number): void {
    this.#of(this.#hashOf(ref)).adopt?.(ref);
  }

  disown(ref: number): void {
    this.#of(this.#hashOf(ref)).disown?.(ref);
  }

  /** If neither policy has a victim, migrates records until the new one does. */
  victim(copiesMax = Infinity): number {
    let victim = this.#offered(copiesMax);
    let buckets = copiesMax === Infinity ? BUCKETS_SEARCHED_MAX : 0;
    while (victim === 0 && !this.isDone && buckets-- > 0) {
      this.step();
      victim = this.to.victim();
    }
    return victim;
  }

  /** The two policies' records cannot be compared. */
  peek(): number {
    return 0;
  }

  /** Does not advance a nested change: the outer scan has already taken some of its records. */
  #offered(copiesMax: number): number {
    const { from, to } = this;
    const first = from instanceof PolicyChange ? from.#offered(copiesMax) : from.victim(copiesMax);
    return first !== 0 && this.#mayEvict(first) ? first : to.victim(copiesMax);
  }

  clear(): void {
    this.from.clear();
    this.to.clear();
  }

  idleSeconds(ref: number): number {
    return this.#of(this.#hashOf(ref)).idleSeconds(ref);
  }

  frequency(ref: number): number | undefined {
    const owner = this.#of(this.#hashOf(ref));
    const frequency = this.to.frequency(ref);
    return owner === this.to || frequency === undefined ? frequency : (owner.frequency(ref) ?? 0);
  }

  miniature(links: PolicyLinks): EvictionPolicy {
    return this.to.miniature(links);
  }
}
