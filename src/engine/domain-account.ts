/**
 * A memory limit shared by several domains: the databases of a namespace or, as the parent account,
 * all namespaces of a tenant.
 *
 * Invariants: `bytes` is the sum of its domains' bytes after every call. `bytes - copyBytes` is at
 * most `bytesMax` after every write, unless the limit was lowered or headroom is in use.
 */
import type { Domain } from './domain.ts';
import { Headroom } from './headroom.ts';
import { Payers } from './payers.ts';

export class DomainAccount {
  /** Limit on record bytes; Infinity if only the node's limit applies. */
  bytesMax: number;
  bytes = 0;
  /**
   * Bytes of replica records, which are exempt from the limit. The engine's owner maintains this
   * through `addCopyBytes` as records are added and removed.
   */
  copyBytes = 0;
  /** What changes of the node's role have added to `ownBytes` so far, less what they have removed. */
  takenBytes = 0;
  /** Reserved by suspended requests, and not yet used. Kept only in a root account. */
  reservedBytes = 0;
  /** See `Allocator.withhold`. They count against the limit. */
  withheldBytes = 0;
  /** The part of them that no read keeps. Kept only in a root account. */
  withheldFreeBytes = 0;
  /** Includes the domains of child accounts. */
  readonly domains = new Set<Domain>();
  /** The root account, which is the tenant's. */
  readonly top: DomainAccount;
  readonly #above: DomainAccount | undefined;
  readonly #headroom = new Headroom();
  readonly #payers = new Payers(this);

  /** @param above the parent account, whose limit also applies */
  constructor(bytesMax = Infinity, above?: DomainAccount) {
    this.bytesMax = bytesMax;
    this.#above = above;
    this.top = above?.top ?? this;
  }

  open(domain: Domain): void {
    this.domains.add(domain);
    this.#above?.open(domain);
  }

  close(domain: Domain): void {
    this.domains.delete(domain);
    this.#payers.forget();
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

  addTakenBytes(bytes: number): void {
    this.takenBytes += bytes;
    this.#above?.addTakenBytes(bytes);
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
    let bytes = this.bytesMax;
    // A recursive call would allocate its result.
    for (let above = this.#above; above !== undefined; above = above.#above)
      bytes = Math.min(bytes, above.bytesMax);
    return bytes;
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
   * Chooses the domain to evict from, in the first account that cannot fit `bytes`.
   *
   * @param keptBytes what the writer's request keeps from being evicted
   */
  victimFor(writer: Domain, bytes: number, keptBytes: number): Domain {
    if (this.#above !== undefined && !this.#isOverBy(bytes)) {
      return this.#above.victimFor(writer, bytes, keptBytes);
    }
    return this.domains.size === 1 ? writer : this.#payers.for(writer, keptBytes);
  }
}
