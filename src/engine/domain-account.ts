/**
 * A memory limit shared by several domains: the databases of a namespace or, as the parent account,
 * all namespaces of a tenant.
 *
 * Invariants: `bytes` is the sum of its domains' bytes after every call. `bytes - copyBytes` is at
 * most `bytesMax` after every write, unless the limit was lowered or headroom is in use.
 */
import type { Domain } from './domain.ts';
import { Headroom } from './headroom.ts';

/** A writer pays for itself unless another domain can evict this many times as much. */
const WRITER_FACTOR = 1.05;
/** How often it does so without a scan of the domains, of which there may be thousands. */
const RESCAN_EVERY = 64;

export class DomainAccount {
  /** Limit on record bytes; Infinity if only the node's limit applies. */
  bytesMax: number;
  bytes = 0;
  /**
   * Bytes of replica records, which are exempt from the limit. The engine's owner maintains this
   * through `addCopyBytes` as records are added and removed.
   */
  copyBytes = 0;
  /** Reserved by suspended requests, and not yet used. Kept only in a root account. */
  reservedBytes = 0;
  /** See `Allocator.withhold`. They count against the limit. */
  withheldBytes = 0;
  /** Includes the domains of child accounts. */
  readonly domains = new Set<Domain>();
  readonly #above: DomainAccount | undefined;
  readonly #headroom = new Headroom();
  #scanned: { readonly largest?: Domain; usesLeft: number } = { usesLeft: 0 };

  /** @param above the parent account, whose limit also applies */
  constructor(bytesMax = Infinity, above?: DomainAccount) {
    this.bytesMax = bytesMax;
    this.#above = above;
  }

  /** The root account, which is the tenant's. */
  get top(): DomainAccount {
    return this.#above?.top ?? this;
  }

  open(domain: Domain): void {
    this.domains.add(domain);
    this.#above?.open(domain);
  }

  close(domain: Domain): void {
    this.domains.delete(domain);
    this.#scanned = { usesLeft: 0 };
    this.#above?.close(domain);
  }

  addBytes(bytes: number): void {
    this.bytes += bytes;
    this.#above?.addBytes(bytes);
  }

  addCopyBytes(bytes: number): void {
    this.copyBytes += bytes;
    this.#above?.addCopyBytes(bytes);
  }

  addWithheldBytes(bytes: number): void {
    this.withheldBytes += bytes;
    this.#above?.addWithheldBytes(bytes);
  }

  /** Bytes of non-replica records, which count against the limit. */
  get ownBytes(): number {
    return this.bytes - this.copyBytes;
  }

  /** What the policies of its domains could evict. */
  get evictableBytes(): number {
    let bytes = 0;
    for (const { evictableBytes } of this.domains) bytes += evictableBytes;
    return bytes;
  }

  /** The lowest limit of this account and its ancestors. */
  get bytesLimit(): number {
    return Math.min(this.bytesMax, this.#above?.bytesLimit ?? Infinity);
  }

  /** Whether `bytes` more would exceed the limit of this account or an ancestor. */
  isFullFor(bytes: number): boolean {
    return this.#isOverBy(bytes) || (this.#above?.isFullFor(bytes) ?? false);
  }

  /** Like `isFullFor`, counting reservations as used. */
  isFullForOthers(bytes: number): boolean {
    return (
      this.#isOverBy(bytes + this.reservedBytes) || (this.#above?.isFullForOthers(bytes) ?? false)
    );
  }

  /** See `Headroom.leftBytes`: the lowest of this account and those above it. */
  headroomLeftBytes(share: number): number {
    const leftBytes =
      this.#headroom.leftBytes(this.ownBytes + this.withheldBytes, this.bytesMax, share) -
      (share < 1 ? this.reservedBytes : 0);
    return Math.min(leftBytes, this.#above?.headroomLeftBytes(share) ?? Infinity);
  }

  /** Usage is below the limit, here and above. */
  resetHeadroom(): void {
    this.#headroom.reset();
    this.#above?.resetHeadroom();
  }

  #isOverBy(bytes: number): boolean {
    return this.ownBytes + this.withheldBytes + bytes > this.bytesMax;
  }

  /**
   * Chooses the domain to evict from, in the first account that cannot fit `bytes`: one that is being
   * removed, else the one that can evict the most.
   *
   * @param keptBytes what the writer's request keeps from being evicted
   */
  victimFor(writer: Domain, bytes: number, keptBytes: number): Domain {
    if (this.#above !== undefined && !this.#isOverBy(bytes)) {
      return this.#above.victimFor(writer, bytes, keptBytes);
    }
    if (this.domains.size === 1) return writer;
    const ownBytes = Math.max(0, payableBytesOf(writer) - keptBytes) * WRITER_FACTOR;
    const isLarge = ownBytes * this.domains.size >= this.ownBytes + this.withheldBytes;
    const { largest } = this.#scanned;
    if (isLarge && largest && ownBytes >= payableBytesOf(largest) && this.#scanned.usesLeft-- > 0)
      return writer;
    let [most, mostBytes] = [writer, ownBytes];
    for (const domain of this.domains) {
      if (domain.isLeaving && domain.evictableBytes > 0) return domain;
      if (domain !== writer && payableBytesOf(domain) > mostBytes)
        [most, mostBytes] = [domain, payableBytesOf(domain)];
    }
    this.#scanned = { largest: most, usesLeft: RESCAN_EVERY };
    return most;
  }
}

const payableBytesOf = (domain: Domain): number =>
  domain.evictableBytes + domain.withheldEvictableBytes;
