/**
 * Chooses among the domains of one account the one to evict from: one that is being removed, else the
 * one that can evict the most. In a tenant's account, the databases of a namespace count together.
 */
import type { Domain } from './domain.ts';

/** A writer pays for itself unless another can evict this many times as much. */
const WRITER_FACTOR = 1.05;
/** There may be thousands of domains, so the largest is kept this often, or until it has shrunk to this share. */
const RESCAN_EVERY = 64;
const RESCAN_SHARE = 15 / 16;

interface Account {
  readonly domains: ReadonlySet<Domain>;
}

export class Payers {
  readonly #account: Account;
  #largest: Domain | undefined;
  #largestBytes = 0;
  #untilRescan = 0;

  constructor(account: Account) {
    this.#account = account;
  }

  /** @param keptBytes what the writer's request keeps from being evicted */
  for(writer: Domain, keptBytes: number): Domain {
    let largest = this.#largest;
    if (
      largest === undefined ||
      this.#untilRescan-- <= 0 ||
      payableBytesOf(largest) === 0 ||
      this.#bytesOf(largest) < this.#largestBytes * RESCAN_SHARE
    ) {
      largest = this.#largest = this.#findLargest();
      this.#largestBytes = largest === undefined ? 0 : this.#bytesOf(largest);
      this.#untilRescan = RESCAN_EVERY;
    }
    if (largest === undefined || largest.isLeaving) return largest ?? writer;
    const ownBytes = Math.max(0, this.#bytesOf(writer) - Math.max(0, keptBytes)) * WRITER_FACTOR;
    if (ownBytes >= this.#bytesOf(largest)) return writer;
    const other = this.#areTogether(largest, writer) ? this.#findLargest(writer) : largest;
    return other !== undefined && this.#bytesOf(other) > ownBytes ? other : writer;
  }

  /** Call when a domain is closed. */
  forget(): void {
    this.#largest = undefined;
  }

  #findLargest(beside?: Domain): Domain | undefined {
    let [largest, largestBytes]: [Domain | undefined, number] = [undefined, 0];
    for (const domain of this.#account.domains) {
      if (payableBytesOf(domain) === 0 || (beside && this.#areTogether(domain, beside))) continue;
      if (domain.isLeaving) return domain;
      const bytes = this.#bytesOf(domain);
      if (bytes > largestBytes) [largest, largestBytes] = [domain, bytes];
    }
    return largest;
  }

  #areTogether(one: Domain, other: Domain): boolean {
    return one === other || (one.account === other.account && one.account !== this.#account);
  }

  #bytesOf(domain: Domain): number {
    const { account } = domain;
    if (account === this.#account || account.domains.size === 1) return payableBytesOf(domain);
    let bytes = 0;
    for (const database of account.domains) bytes += payableBytesOf(database);
    return bytes;
  }
}

const payableBytesOf = (domain: Domain): number =>
  domain.evictableBytes + domain.withheldEvictableBytes;
