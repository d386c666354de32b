/** Finds a record to evict when the policy's own choice is pinned, or it does not know the records yet. */
import type { Arena } from './arena.ts';
import type { Domain } from './domain.ts';
import type { KeyHash } from './hash.ts';
import { pinOf, type KeyPins } from './key-pins.ts';
import { Exclusion, UNDECIDED } from './policy/index.ts';

/** The least used of this many records is chosen, as in Redis. */
const SAMPLES = 5;
/** A search ends after this many buckets if it has a sample, and at the latest after that many. */
const BUCKETS_SAMPLED = 64;
const BUCKETS_MAX = 4096;
/**
 * After a search in vain, the next waits until the namespace has grown by this much. The searches
 * still cover its whole index before the headroom is used up.
 */
const RETRY_BYTES = 16 * 1024;

export class UnpinnedVictims {
  readonly #arena: Arena;
  readonly #hash: KeyHash;
  readonly #mayEvict: (domain: Domain, ref: number) => boolean;
  /** A cursor is valid in every index, so one is enough to spread the samples. */
  #cursor = 0;

  constructor(arena: Arena, hash: KeyHash, mayEvict: (domain: Domain, ref: number) => boolean) {
    this.#arena = arena;
    this.#hash = hash;
    this.#mayEvict = mayEvict;
  }

  /** `chosen` unless it is pinned, else another record; 0 if none was found. */
  replace(domain: Domain, chosen: number, pins: KeyPins): number {
    const hash = this.#hash.ofRecord(this.#arena, chosen);
    if (!pins.has(pinOf(domain, hash))) return chosen;
    // The index is a poor source of samples if few of its keys have a TTL.
    const found = domain.evictsAnyKey ? UNDECIDED : this.#search(domain, pins);
    if (found !== UNDECIDED)
      return found === 0 && domain.unadoptedBytes > 0 ? this.sample(domain, pins) : found;
    // The request is using it, so it moves back in the order.
    domain.policy.accessed(chosen, hash);
    const next = domain.policy.victim();
    return next === 0 || this.#isPinned(domain, next, pins) ? this.sample(domain, pins) : next;
  }

  /** Follows the policy's order. */
  #search(domain: Domain, pins: KeyPins): number {
    const { policy, unadoptedBytes } = domain;
    // A queue gains other records only by adoption, and as LFU's counters decay each minute.
    const stamp = `${unadoptedBytes} ${Math.floor(policy.nowSeconds / 60)}`;
    let search = pins.searches?.get(policy);
    if (search?.stamp !== stamp) {
      search = {
        stamp,
        exclusion: new Exclusion((ref) => this.#isPinned(domain, ref, pins), pins),
      };
      (pins.searches ??= new Map()).set(policy, search);
    }
    return policy.victimExcept?.(search.exclusion) ?? UNDECIDED;
  }

  #isPinned(domain: Domain, ref: number, pins: KeyPins): boolean {
    return pins.has(pinOf(domain, this.#hash.ofRecord(this.#arena, ref)));
  }

  sample(domain: Domain, pins: KeyPins): number {
    const { ownBytes } = domain.account;
    if (ownBytes < (pins.inVain?.get(domain) ?? -Infinity) + RETRY_BYTES) return 0;
    const arena = this.#arena;
    const { policy, evictsAnyKey } = domain;
    let [best, useLeast, samples] = [0, Infinity, 0];
    const visit = (ref: number): void => {
      if (!evictsAnyKey && !arena.hasDeadline(ref)) return;
      if (this.#isPinned(domain, ref, pins) || !this.#mayEvict(domain, ref)) return;
      samples++;
      // Just after a promotion, the node's own records are still marked as copies.
      const use = arena.isCopy(ref)
        ? -Infinity
        : (policy.frequency(ref) ?? -policy.idleSeconds(ref));
      if (use < useLeast) [best, useLeast] = [ref, use];
    };
    for (let buckets = 0, passes = 0; buckets < BUCKETS_MAX && passes < 2; buckets++) {
      this.#cursor = domain.index.scan(this.#cursor, visit);
      if (samples >= (buckets < BUCKETS_SAMPLED ? SAMPLES : 1)) break;
      if (this.#cursor === 0) passes++;
    }
    if (best === 0) (pins.inVain ??= new Map()).set(domain, ownBytes);
    else pins.inVain?.delete(domain);
    return best;
  }
}
