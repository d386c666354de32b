/** Tells whether a write can get its memory, given the pinned keys, the locks and the reservations. It frees nothing. */
import { NONE_LOCKED, type Crowding } from './crowding.ts';
import type { Domain } from './domain.ts';
import { evictableBytesOf, repayableBytesOf, type Evictor, type EvictorParts } from './evictor.ts';
import { headroomBytesOf } from './headroom.ts';

/** A series of writes may begin within this share of the headroom. The rest lets it finish. */
export const HEADROOM_TO_BEGIN = 1 / 2;
/** A transaction or script adds this much before it evicts anything of its own namespace. */
export const DEFERRED_BYTES_MAX = 1024 * 1024;

/** More than a small write reserves beyond its arguments. */
const STARVED_MARGIN_BYTES = 16 * 1024;

type CapacityParts = Pick<EvictorParts, 'host' | 'budget' | 'domains'>;

export class Capacity {
  /** Reserved by suspended requests, and not yet used. */
  reservedBytes = 0;
  readonly #parts: CapacityParts;
  readonly #crowding: Crowding;
  readonly #evictor: Pick<Evictor, 'victimFor'>;

  constructor(parts: CapacityParts, crowding: Crowding, evictor: Pick<Evictor, 'victimFor'>) {
    this.#parts = parts;
    this.#crowding = crowding;
    this.#evictor = evictor;
  }

  /**
   * Whether `bytes` more would not fit even if all but the pinned and locked keys were evicted.
   *
   * @param hasLocks false: once the suspended requests have ended, and their reservations with them
   */
  exceedsWithPins(
    domain: Domain,
    bytes: number,
    share = HEADROOM_TO_BEGIN,
    hasLocks = true,
  ): boolean {
    const { account } = domain;
    const { top } = account;
    const needed = bytes + this.#parts.host.context.claim.keptBytes;
    // A small write is soon repaid from its own namespace.
    const locked =
      hasLocks && bytes > DEFERRED_BYTES_MAX ? this.#crowding.lockedFor(top) : NONE_LOCKED;
    const ownReserved = hasLocks ? top.reservedBytes : 0;
    const reserved = hasLocks ? this.reservedBytes : 0;
    const nodeBytesMax = this.#parts.budget.ownBytesMaxSoon;
    return (
      exceedsHeadroom(needed + ownReserved, account.bytesLimit, share) ||
      exceedsHeadroom(needed + ownReserved + locked.ownBytes, top.bytesMax, share) ||
      exceedsHeadroom(needed + reserved + locked.bytes, nodeBytesMax, share) ||
      // The rest may be small, and these bytes may only replace the pinned ones.
      (bytes > DEFERRED_BYTES_MAX &&
        this.exceedsRest(domain, bytes + reserved, share, locked.passingBytes))
    );
  }

  /**
   * Whether a large amount exceeds what the policies and quotas of other namespaces leave of the node's
   * memory. A locked one does not count, since it may yet delete any key.
   *
   * @param share of the headroom that it may take. A request that has begun may take all.
   * @param passingBytes what locks keep from it, which includes the quotas of those that would pay later
   */
  exceedsRest(domain: Domain, bytes: number, share: number, passingBytes = 0): boolean {
    if (bytes + passingBytes <= DEFERRED_BYTES_MAX) return false;
    const { host, budget } = this.#parts;
    const sparedBytes = this.#crowding.sparedBytesFor(domain.account.top, false);
    return exceedsHeadroom(
      bytes + this.#permanentBeside(domain, false) + Math.max(sparedBytes, passingBytes),
      budget.ownBytesMaxSoon,
      host.context.claim.hasReserved ? 1 : share,
    );
  }

  /**
   * Whether a large write that cannot evict at will needs more of the node's memory than its tenant's keys
   * with a TTL, and what heavier tenants would give up. Beside a lock that is unknown.
   *
   * @param otherBytes what else it can have
   */
  exceedsShare(domain: Domain, bytes: number, otherBytes: number): boolean {
    const { top } = domain.account;
    if (this.#crowding.lockedFor(top) !== NONE_LOCKED) return false;
    const ownBytes = this.#unpinnedOfTenant(domain);
    const payableBytes = this.#crowding.payableFor(top, -ownBytes);
    return this.#parts.budget.isFullFor(bytes - ownBytes - payableBytes - otherBytes, false);
  }

  /** Whether `bytes` more exceed a quota, even without all the keys that the running request can evict. */
  exceedsQuota(domain: Domain, bytes: number): boolean {
    const { account } = domain;
    const { top } = account;
    return (
      account.ownBytes + bytes - this.unpinnedBytes(domain) > account.bytesMax ||
      top.ownBytes + bytes - this.#unpinnedOfTenant(domain) > top.bytesMax
    );
  }

  #unpinnedOfTenant(domain: Domain): number {
    const { account } = domain;
    return this.unpinnedBytes(domain) + account.top.evictableBytes - account.evictableBytes;
  }

  /** Whether `bytes` more fit by eviction and in the rest of the headroom. */
  fitsAllHeadroom(domain: Domain, bytes: number): boolean {
    if (domain.evictsAnyKey) return !this.exceedsWithPins(domain, bytes, 1);
    return bytes <= this.headroomLeftBytes(domain, 1) + this.unpinnedBytes(domain);
  }

  /** What the running request can evict of its namespace. */
  unpinnedBytes(domain: Domain): number {
    return this.#parts.host.context.claim.unpinnedOf(evictableBytesOf(domain));
  }

  /** Whether `bytes` more fit if all of the tenant's namespaces are evicted from. Nobody pays in place of a locked one. */
  fitsWithSiblings(domain: Domain, bytes: number): boolean {
    const { account } = domain;
    const { top } = account;
    if (domain.policyName === 'noeviction' || top.domains.size === account.domains.size)
      return false;
    let missing = bytes - this.unpinnedBytes(domain);
    if (account.ownBytes + missing > account.bytesMax) return false;
    for (const other of top.domains) {
      if (other.isLocked) return false;
      if (other.account !== account) missing -= other.evictableBytes;
    }
    const { budget } = this.#parts;
    return !top.isFullForOthers(missing) && !budget.isFullFor(missing + this.reservedBytes, false);
  }

  /** Whether the domain's own namespace would be evicted from for `bytes`. */
  paysItself(domain: Domain, bytes: number): boolean {
    return this.payerOf(domain, bytes) === domain.account;
  }

  /** The account that would be evicted from first for `bytes`. */
  payerOf(domain: Domain, bytes: number): Domain['account'] {
    return this.#evictor.victimFor(domain, bytes).account;
  }

  /** Whether a large write would be evicted at once, because it alone exceeds that rest. */
  cannotStay(domain: Domain, bytes: number): boolean {
    if (bytes <= DEFERRED_BYTES_MAX) return false;
    const sparedBytes = this.#crowding.sparedBytesFor(domain.account.top, true);
    const keptBytes = this.#permanentBeside(domain, true) + sparedBytes;
    return bytes + keptBytes > this.#parts.budget.ownBytesMaxSoon;
  }

  #permanentBeside({ account }: Domain, countsLocked: boolean): number {
    let bytes = 0;
    for (const other of this.#parts.domains) {
      if (other !== undefined && other.account !== account && (countsLocked || !other.isLocked))
        bytes += other.permanentBytes;
    }
    return bytes;
  }

  /** The smallest headroom of the domain's limits. That of the node excludes its replicas' memory. */
  headroomBytes({ account }: Domain): number {
    return headroomBytesOf(Math.min(account.bytesLimit, this.#parts.budget.ownBytesMax));
  }

  headroomLeftBytes({ account }: Domain, share: number): number {
    return Math.min(this.#parts.budget.headroomLeftBytes(share), account.headroomLeftBytes(share));
  }

  /** Whether the node could hold `bytes` more as a replica, without evicting. Quotas do not apply to that. */
  fitsAsCopy(bytes: number): boolean {
    return this.#parts.budget.mayOverdraw(bytes);
  }

  /** Whether `bytes` fit the headroom. A shard that was handed over has left the primaries' part, but not the node. */
  fitsWithoutEviction(domain: Domain, bytes: number): boolean {
    return bytes <= this.headroomLeftBytes(domain, 1) && this.fitsAsCopy(bytes);
  }

  /** Whether the running request may fail to get `bytes` more because other namespaces are locked. */
  lacksForLocks(domain: Domain, bytes: number): boolean {
    if (bytes > DEFERRED_BYTES_MAX) return this.lacksMuchForLocks(domain, bytes);
    return (
      bytes > this.headroomLeftBytes(domain, 1) && this.#evictor.victimFor(domain, bytes).isLocked
    );
  }

  /** The same for a large write, which is too much to borrow. */
  lacksMuchForLocks(domain: Domain, bytes: number): boolean {
    if (!this.#mustEvictMuch(domain, bytes, this.reservedBytes)) return false;
    const { isLocked, account, evictableBytes } = this.#evictor.victimFor(domain, bytes);
    // Another of that tenant's namespaces may become its largest meanwhile.
    const isNext = (it: Domain): boolean =>
      it.isLocked && repayableBytesOf(it) > Math.max(0, evictableBytes - bytes);
    if (isLocked || (account.top !== domain.account.top && [...account.top.domains].some(isNext)))
      return true;
    return this.isRefusedForLocks(domain, bytes);
  }

  /** Whether a write would be refused: it can neither borrow from a locked victim nor evict its own keys. */
  isStarvedByLocks(domain: Domain, bytes: number): boolean {
    const neededBytes = bytes + STARVED_MARGIN_BYTES;
    const canEvict = domain.evictsAnyKey || evictableBytesOf(domain) >= neededBytes;
    // If its keys are pinned again, it would use up the lock holder's headroom.
    if (canEvict && !domain.hadOnlyPinned) return false;
    if (neededBytes <= this.headroomLeftBytes(domain, HEADROOM_TO_BEGIN)) return false;
    const victim = this.#evictor.victimFor(domain, neededBytes);
    return victim.isLocked && repayableBytesOf(victim) > 0;
  }

  /** Whether a write of `bytes` does not fit now, but would once the suspended requests have ended. */
  isRefusedForLocks(domain: Domain, bytes: number): boolean {
    const exceeds = (hasLocks: boolean): boolean =>
      this.exceedsWithPins(domain, bytes, HEADROOM_TO_BEGIN, hasLocks);
    return exceeds(true) && !exceeds(false);
  }

  /** Whether the domain's namespace may be evicted from for what the writer's tenant has reserved, if that is much. */
  paysReserved(domain: Domain, writer: Domain): boolean {
    const bytes = writer.account.top.reservedBytes;
    if (!this.#mustEvictMuch(writer, bytes)) return false;
    return (
      this.#evictor.victimFor(writer, bytes).account === domain.account ||
      this.mayPay(domain, writer, bytes)
    );
  }

  /** Whether the domain's namespace may be evicted from, if another one adds `bytes`. */
  mayPay({ account }: Domain, writer: Domain, bytes: number): boolean {
    if (account === writer.account || account.evictableBytes === 0) return false;
    if (!writer.account.isFullFor(bytes)) return this.#crowding.mayPay(account.top, bytes);
    return account.top === writer.account.top && account.top.isFullFor(bytes);
  }

  /** @param takenBytes what others will take of the node's memory */
  #mustEvictMuch(domain: Domain, bytes: number, takenBytes = 0): boolean {
    if (bytes <= DEFERRED_BYTES_MAX) return false;
    const nodeBytes = this.#parts.budget.headroomLeftBytes(HEADROOM_TO_BEGIN) - takenBytes;
    return bytes > Math.min(nodeBytes, domain.account.headroomLeftBytes(HEADROOM_TO_BEGIN));
  }
}

const exceedsHeadroom = (bytes: number, limitBytes: number, share: number): boolean =>
  bytes > limitBytes && bytes > limitBytes + headroomBytesOf(limitBytes) * share;
