/**
 * Chooses the tenant to evict from when the node is full but no account is at its limit: the one
 * furthest above its fair share.
 *
 * An account with a limit is entitled to that limit. Accounts without one share the remaining
 * memory equally. If the limits overcommit the node, the account that uses the largest fraction of
 * its limit is chosen. The deleted collections that a tenant's long reads keep count as its own.
 */
import type { Kept } from './collections/snapshots.ts';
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
  readonly #kept: ReadonlyMap<DomainAccount, Kept>;
  /** How many accounts were in it at the last scan. */
  #keepers = 0;
  /** The share of an account without a limit, as of the last scan. */
  #equalPart = Infinity;
  #furthest: DomainAccount | undefined;
  #untilRescan = 0;

  constructor(
    domains: ReadonlyArray<Domain | undefined>,
    budget: Pick<MemoryBudget, 'ownBytesMax'>,
    kept: ReadonlyMap<DomainAccount, Kept>,
  ) {
    this.#kept = kept;
    this.#domains = domains;
    this.#budget = budget;
  }

  /** The domain to evict from for `writer`: one of its own tenant's if that holds too much. */
  victimFor(writer: Domain, bytes: number): Domain {
    if (this.#untilRescan-- <= 0 || this.#keepers !== this.#kept.size) {
      this.#keepers = this.#kept.size;
      this.#untilRescan = RESCAN_EVERY;
      this.#furthest = this.#findHeaviest(writer.account.top);
    }
    const account = this.#furthest;
    const own = writer.account.victimFor(writer, bytes);
    if (account === undefined || account === writer.account.top) return own;
    return largestOf(account.domains) ?? own;
  }

  /**
   * A tenant that has grown since it deleted what its reads keep, now exceeds its share, and cannot make
   * up for that by eviction.
   */
  hoarderBeside(writer: DomainAccount | undefined): DomainAccount | undefined {
    for (const [account, { bytes, ownerBytes }] of this.#kept) {
      const { bytesMax, ownBytes, domains } = account;
      if (account === writer || account.bytes + bytes <= ownerBytes * SLACK) continue;
      const shareBytes = bytesMax === Infinity ? this.#equalPart : bytesMax;
      if (bytes > Math.max(shareBytes, ownerBytes)) return account;
      const isOver = ownBytes > 0 && ownBytes + bytes > bytesMax;
      if (isOver && largestOf(domains) === undefined) return account;
    }
    return undefined;
  }

  #findHeaviest(writer: DomainAccount): DomainAccount | undefined {
    const accounts = new Set<DomainAccount>();
    for (const domain of this.#domains) if (domain !== undefined) accounts.add(domain.account.top);
    if (accounts.size === 1) return writer;
    let left = this.#budget.ownBytesMax;
    let unbounded = 0;
    const usedBy = (account: DomainAccount): number =>
      account.ownBytes + (this.#kept.get(account)?.bytes ?? 0);
    for (const account of accounts) {
      if (account.bytesMax === Infinity) unbounded++;
      else left -= Math.min(account.bytesMax, usedBy(account));
    }
    const equalPart = (this.#equalPart = Math.max(1, left / Math.max(1, unbounded)));
    const partOf = (account: DomainAccount): number =>
      usedBy(account) / (account.bytesMax === Infinity ? equalPart : account.bytesMax);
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
