/**
 * Chooses the tenant to evict from when the node is full but no account is at its limit: the one
 * furthest above its fair share.
 *
 * An account with a limit is entitled to that limit. Accounts without one share the remaining
 * memory equally. If the limits overcommit the node, the account that uses the largest fraction of
 * its limit is chosen.
 */
import type { DomainAccount } from './domain-account.ts';
import type { Domain } from './domain.ts';
import type { MemoryBudget } from './memory-budget.ts';

/** Evictions between rescans of the domains, of which there may be thousands. */
const RESCAN_EVERY = 64;
/** The writer may exceed the others by this factor before its own, newer keys are evicted. */
const SLACK = 1.01;

export class Crowding {
  readonly #domains: ReadonlyArray<Domain | undefined>;
  readonly #budget: Pick<MemoryBudget, 'ownBytesMax'>;
  #furthest: DomainAccount | undefined;
  #untilRescan = 0;

  constructor(
    domains: ReadonlyArray<Domain | undefined>,
    budget: Pick<MemoryBudget, 'ownBytesMax'>,
  ) {
    this.#domains = domains;
    this.#budget = budget;
  }

  /** The domain to evict from for `writer`: one of its own tenant's if that holds too much. */
  victimFor(writer: Domain, bytes: number): Domain {
    if (this.#untilRescan-- <= 0) {
      this.#untilRescan = RESCAN_EVERY;
      this.#furthest = this.#findHeaviest(writer.account.top);
    }
    const account = this.#furthest;
    const own = writer.account.victimFor(writer, bytes);
    if (account === undefined || account === writer.account.top) return own;
    return largestOf(account.domains) ?? own;
  }

  #findHeaviest(writer: DomainAccount): DomainAccount | undefined {
    const accounts = new Set<DomainAccount>();
    for (const domain of this.#domains) if (domain !== undefined) accounts.add(domain.account.top);
    if (accounts.size === 1) return writer;
    let left = this.#budget.ownBytesMax;
    let unbounded = 0;
    for (const { bytesMax, ownBytes } of accounts) {
      if (bytesMax === Infinity) unbounded++;
      else left -= Math.min(bytesMax, ownBytes);
    }
    const equalPart = Math.max(1, left / Math.max(1, unbounded));
    const partOf = ({ bytesMax, ownBytes }: DomainAccount): number =>
      ownBytes / (bytesMax === Infinity ? equalPart : bytesMax);
    let furthest = writer;
    let part = partOf(writer) * SLACK;
    for (const account of accounts) {
      if (partOf(account) <= part || largestOf(account.domains) === undefined) continue;
      furthest = account;
      part = partOf(account);
    }
    return furthest;
  }
}

/** The domain with the most evictable bytes; undefined if none has any. */
function largestOf(domains: Iterable<Domain>): Domain | undefined {
  let largest: Domain | undefined;
  for (const domain of domains) {
    if (domain.evictableBytes > (largest?.evictableBytes ?? 0)) largest = domain;
  }
  return largest;
}
