/**
 * Frees memory for writes: first from flushed and expired records, then by eviction.
 *
 * It never evicts a key that the running request has pinned: see `memory-claim.ts`. What that leaves
 * missing is borrowed from the headroom, and evicted before the domain's next request.
 */
import { invariant } from '../base/runtime/index.ts';
import { STREAM_WRITES } from './arena.ts';
import { Capacity, DEFERRED_BYTES_MAX, HEADROOM_TO_BEGIN } from './capacity.ts';
import type { Cleaner } from './cleaner.ts';
import type { Snapshots } from './collections/snapshots.ts';
import { Crowding, ownBytesOf } from './crowding.ts';
import type { DomainRemoval } from './domain-removal.ts';
import type { Domain } from './domain.ts';
import { evictableBytesOf, Evictor, repayableBytesOf, type EvictorParts } from './evictor.ts';
import type { ExpirySweep } from './expiry-sweep.ts';
import { headroomBytesOf, UnpaidHeadroom } from './headroom.ts';
import type { MemoryClaim } from './memory-claim.ts';

/** Limits a write's work after a limit was lowered, or if only other domains have expired keys. */
const TURNS_A_WRITE = 4;
/** Segments to clean for a part before opening one beyond the limit, and a multiple of a large part's size. */
const CLEANED_FOR_PART = 2;
const CLEANED_FACTOR = 8;
/**
 * Memory counts as full when less than this is free, or less than this share of a small limit. That
 * is more than a small command needs, so all small commands are refused from the same point.
 */
const FULL_MARGIN_BYTES = 8 * 1024;
const FULL_MARGIN_SHARE = 1 / 64;
/** Evictions before a request, for what earlier ones have borrowed. */
const REPAID_MAX = 8192;
/** The same in one step, for what others have borrowed. */
const REPAID_A_STEP = 1024;

export interface AllocatorParts extends EvictorParts {
  /** The current time, and whether the current write is replicated. */
  readonly engine: { readonly nowMs: number; readonly isApplying: boolean };
  readonly cleaner: Cleaner;
  readonly sweep: ExpirySweep;
  readonly removal: DomainRemoval;
  /** Unfreed parts of deleted collections. */
  readonly leftovers: { reclaim(): boolean };
  readonly snapshots: Pick<Snapshots, 'kept' | 'giveUp' | 'includes' | 'onKept'>;
}

export class Allocator {
  readonly capacity: Capacity;
  #isMakingRoom = false;
  #isReserved = false;
  readonly #unpaid: UnpaidHeadroom;
  readonly #parts: AllocatorParts;
  readonly #crowding: Crowding;
  readonly #evictor: Evictor;

  constructor(parts: AllocatorParts) {
    this.#parts = parts;
    this.#unpaid = new UnpaidHeadroom(parts.budget);
    this.#crowding = new Crowding(parts.domains, parts.budget, parts.snapshots.kept, parts.arena);
    parts.snapshots.onKept = (bytes) => void (this.claim.deletedReadBytes += bytes);
    this.#evictor = new Evictor(parts, this.#crowding);
    this.capacity = new Capacity(parts, this.#crowding, this.#evictor);
  }

  /** That of the running request. */
  get claim(): MemoryClaim {
    return this.#parts.host.context.claim;
  }

  /** Frees memory for a record of this size. Replicated writes ignore the account's limit. */
  reserve(domain: Domain, bytes: number): boolean {
    if (!this.reserveWithinLimits(domain, bytes)) return false;
    return this.#parts.arena.hasHole(bytes) || this.reserveInSegment(domain, bytes);
  }

  /**
   * Like `reserve`, for bytes that need no new space in a segment.
   *
   * @param recordBytes the size of the record that they belong to
   */
  reserveWithinLimits(domain: Domain, bytes: number, recordBytes = bytes): boolean {
    if (this.canEverFit(domain, recordBytes) && this.shrink(domain, bytes, TURNS_A_WRITE))
      return true;
    return this.#fitsHeadroom(domain, bytes);
  }

  canEverFit({ account }: Domain, recordBytes: number): boolean {
    const { budget, engine } = this.#parts;
    if (recordBytes > budget.liveBytesMax) return false;
    return engine.isApplying || recordBytes <= account.bytesLimit;
  }

  /** Frees memory for a record whose predecessor is freed first. Then allocate it by `asReserved`. */
  reserveInsteadOf(domain: Domain, bytes: number, old: number): boolean {
    const { arena, engine, snapshots } = this.#parts;
    const oldBytes = arena.recordBytes(old);
    if (engine.isApplying) return true;
    // A snapshot would keep its memory.
    if (snapshots.includes(old) && !this.claim.covers(domain.account, bytes - oldBytes))
      return this.reserveWithinLimits(domain, bytes);
    if (bytes <= oldBytes) return true;
    const { claim } = this;
    this.claim.pinCommandKeys();
    const { replacedBytes } = claim;
    claim.replacedBytes = Math.max(0, replacedBytes - oldBytes);
    const fits = this.reserveWithinLimits(domain, bytes - oldBytes, bytes);
    claim.replacedBytes = replacedBytes;
    return fits;
  }

  /**
   * For a write that follows a successful `reserve`, which may have stopped early under a lowered limit.
   * It evicts what it can, and succeeds even if that is not enough, unless it is replicated.
   */
  asReserved<Result>(write: () => Result): Result {
    const wasReserved = this.#isReserved;
    this.#isReserved = true;
    try {
      return write();
    } finally {
      this.#isReserved = wasReserved;
    }
  }

  /** Sets how much replicated writes may take beyond the overdraft. */
  extendOverdraft(bytes: number): void {
    this.#parts.budget.extraOverdraftBytes = bytes;
  }

  get isWithinOverdraft(): boolean {
    return this.#parts.budget.mayOverdraw(0);
  }

  /** Whether a record of this size needs no eviction. */
  hasRoomFor(domain: Domain, bytes: number): boolean {
    return this.isFreeFor(domain, bytes) && this.#parts.budget.mayOpenSegmentFor(bytes);
  }

  #fitsHeadroom(domain: Domain, bytes: number): boolean {
    const { claim } = this;
    if (this.#parts.engine.isApplying) return false;
    if (!this.#isReserved && !claim.covers(domain.account, bytes)) {
      if (!claim.mayUseHeadroom && !claim.hasSpared) return false;
      if (bytes > this.capacity.headroomLeftBytes(domain, 1) + claim.replacedBytes) {
        claim.headroomFailures++;
        return false;
      }
    }
    domain.isOverdrawn = domain.hadOnlyPinned = evictableBytesOf(domain) > 0;
    if (isUnpayable(domain)) this.#unpaid.keep(domain.account.top, bytes);
    return true;
  }

  /**
   * Reserves memory for the running request. False if it cannot fit; nothing is evicted.
   *
   * @param certainBytes the part that is sure to be needed
   */
  claimBytes(domain: Domain, bytes: number, certainBytes = 0): boolean {
    const { claim } = this;
    if (claim.covers(domain.account, bytes)) return true;
    this.claim.pinCommandKeys();
    const fits = claim.mayUseHeadroom ? this.canFinish(domain, bytes) : this.canHold(domain, bytes);
    if (!fits && !(claim.isSettled && this.capacity.fitsAllHeadroom(domain, bytes))) return false;
    if (!this.#fitsRestWithPins(domain, bytes) || this.#cannotStay(domain, certainBytes))
      return false;
    claim.reserve(domain.account, bytes);
    // Tables may grow meanwhile, and take memory that was counted for the records.
    claim.mayUseHeadroom = true;
    return true;
  }

  #fitsRestWithPins(domain: Domain, bytes: number): boolean {
    const { claim, capacity } = this;
    const share = claim.isSettled ? 1 : HEADROOM_TO_BEGIN;
    if (!domain.evictsAnyKey || bytes <= this.#parts.budget.headroomLeftBytes(share)) return true;
    while (this.expireFor(domain, bytes + claim.keptBytes));
    return !capacity.exceedsRest(domain, bytes + claim.keptBytes, share);
  }

  /** Removes some expired records, if a large write lacks their memory. Returns whether it did. */
  expireFor(domain: Domain, bytes: number): boolean {
    const { engine, sweep } = this.#parts;
    return this.capacity.cannotStay(domain, bytes) && sweep.reclaim(engine.nowMs, bytes);
  }

  /** Whether `bytes` more fit without any eviction. */
  isFreeFor(domain: Domain, bytes: number): boolean {
    return !domain.account.isFullFor(bytes) && !this.#parts.budget.isFullFor(bytes, false);
  }

  /**
   * Sets what the domain's suspended request has freed. For all others that memory is still in use: the
   * request may fill it again, and its replicas free it only afterwards.
   */
  withhold(domain: Domain, bytes: number): void {
    const { budget, snapshots } = this.#parts;
    const keptBytes = ownBytesOf(snapshots.kept.get(domain.account.top));
    const freeBytes = Math.max(0, bytes - Math.min(keptBytes, this.claim.deletedReadBytes));
    budget.withheldBytes += freeBytes - domain.withheldFreeBytes;
    domain.account.top.withheldFreeBytes += freeBytes - domain.withheldFreeBytes;
    domain.withheldFreeBytes = freeBytes;
    domain.account.addWithheldBytes(bytes - domain.withheldBytes);
    domain.withheldBytes = bytes;
  }

  /** Evicts until `bytes` are free, ahead of the writes. False if they do not even fit the headroom. */
  makeRoom(domain: Domain, bytes: number): boolean {
    this.#isMakingRoom = true;
    const isDone = this.shrink(domain, bytes, TURNS_A_WRITE);
    this.#isMakingRoom = false;
    return isDone || this.capacity.fitsWithoutEviction(domain, bytes);
  }

  /** Evicts for what earlier requests have borrowed. Call it between requests. */
  repay(domain: Domain): void {
    if (this.#parts.sweep.isPaused) return;
    domain.isOverdrawn = this.shrink(domain, 0, REPAID_MAX) && !this.isFreeFor(domain, 0);
    domain.hadOnlyPinned &&= domain.isOverdrawn;
  }

  /** Evicts a little for what others have borrowed while the domain was locked. Call it between requests. */
  repayOthers(domain: Domain): void {
    const { arena, budget, sweep } = this.#parts;
    const liveBefore = arena.bytesLive;
    if (!sweep.isPaused) this.shrink(domain, 0, REPAID_A_STEP);
    domain.isOwing = arena.bytesLive < liveBefore && budget.isFullFor(0, false);
  }

  /** @param ref 0 if the key does not exist yet */
  pin(domain: Domain, hash: number, ref: number): void {
    const { arena } = this.#parts;
    const isEvictable = ref !== 0 && (domain.evictsAnyKey || arena.deadline(ref) !== 0);
    this.claim.pin(domain, hash, isEvictable ? arena.recordBytes(ref) : 0);
  }

  /** Whether as much memory as is pinned could still be had, besides the reservation. */
  canPinMore(domain: Domain): boolean {
    const { pins, reservedBytes } = this.claim;
    const missing = 2 * pins.bytes + reservedBytes - evictableBytesOf(domain);
    return missing < 0 || this.isFreeFor(domain, missing);
  }

  /** Ensures space in an open segment. Unlike a hole, that also fits any smaller record. */
  reserveInSegment(domain: Domain, bytes: number): boolean {
    const { arena, budget, cleaner, engine, sweep } = this.#parts;
    if (budget.needsCleaning) cleaner.cleanAtPaceOf(bytes);
    let futileCleanings = 0;
    let reservedLeast = arena.bytesReserved;
    while (!arena.fits(bytes, STREAM_WRITES)) {
      budget.refresh();
      if (budget.mayOpenSegmentFor(bytes) && arena.openSegment(bytes, STREAM_WRITES)) return true;
      const reservedBefore = arena.bytesReserved;
      cleaner.clean(arena.segmentBytes);
      // Above the limit, as after a script, it takes many cleanings to get back.
      if (arena.bytesReserved < reservedLeast) futileCleanings = 0;
      reservedLeast = Math.min(reservedLeast, arena.bytesReserved);
      if (arena.bytesReserved < reservedBefore || ++futileCleanings < 2) continue;
      const someBytes = arena.segmentBytes >>> 2;
      if (this.#freeLeftovers(domain, bytes) || sweep.reclaim(engine.nowMs, someBytes)) continue;
      // Awkward record sizes waste the ends of segments, so fewer records fit.
      const victim = this.#evictor.victimFor(domain, Math.max(bytes, someBytes));
      if (this.#spares(domain, victim, bytes) && budget.mayOpenSegmentInHeadroom(bytes))
        return arena.openSegment(bytes, STREAM_WRITES);
      const borrows = this.#borrows(domain, victim, bytes);
      const source = victim.isLocked && !borrows ? domain : victim;
      if (this.#evictor.evictBytes(source, someBytes)) continue;
      if (!borrows && this.#evictor.evictForCopy(bytes)) continue;
      const mayOpen = engine.isApplying
        ? budget.mayOverdraw(bytes)
        : this.claim.mayUseHeadroom || this.claim.hasSpared || borrows || this.#isReserved;
      return mayOpen && arena.openSegment(bytes, STREAM_WRITES);
    }
    return true;
  }

  /** Frees memory for `bytes` in total, in records of any size. */
  reserveForParts(domain: Domain, bytes: number): boolean {
    if (!this.reserveWithinLimits(domain, bytes)) return false;
    return this.reserveInSegment(domain, Math.min(bytes, this.#parts.arena.segmentBytes >>> 2));
  }

  /** Finds space for one part without evicting, which could remove the part's own collection. */
  provide(bytes: number): void {
    const { arena, budget, cleaner } = this.#parts;
    for (let cleaned = 0; !arena.hasHole(bytes) && !arena.fits(bytes, STREAM_WRITES); cleaned++) {
      budget.refresh();
      if (
        budget.mayOpenSegmentFor(bytes) ||
        cleaned >= CLEANED_FOR_PART + this.#cleanedFor(bytes)
      ) {
        invariant(arena.openSegment(bytes, STREAM_WRITES), 'the arena is out of segment numbers');
        return;
      }
      cleaner.clean(arena.segmentBytes);
    }
  }

  /** Cleans in steps, so that a large record can then be allocated quickly. */
  *prepare(bytes: number): Generator<undefined, void> {
    const { arena, budget, cleaner } = this.#parts;
    for (let left = this.#cleanedFor(bytes); left > 0 && !budget.mayOpenSegmentFor(bytes); left--) {
      cleaner.clean(arena.segmentBytes);
      yield;
    }
  }

  #cleanedFor(bytes: number): number {
    const { arena } = this.#parts;
    return arena.isLarge(bytes) ? (CLEANED_FACTOR * bytes) / arena.segmentBytes : 0;
  }

  /** Whether the domain is at a limit and cannot evict. */
  isFull(domain: Domain): boolean {
    if (domain.evictsAnyKey) return false;
    const { account } = domain;
    const marginBytes = Math.min(FULL_MARGIN_BYTES, account.bytesLimit * FULL_MARGIN_SHARE);
    if (!this.canHold(domain, Math.max(1, marginBytes))) return true;
    // The headroom must not move up with memory that is only borrowed.
    const { budget } = this.#parts;
    if (!account.isFullFor(0)) account.resetHeadroom();
    if (!budget.isFullFor(0, false)) budget.headroom.reset();
    return false;
  }

  /**
   * Whether a series of writes that is expected to add `bytes` can be sure to finish.
   *
   * @param share of the headroom that it may take
   */
  canFinish(domain: Domain, bytes: number, share = HEADROOM_TO_BEGIN): boolean {
    return this.canHold(domain, bytes) || bytes <= this.capacity.headroomLeftBytes(domain, share);
  }

  /** Whether `bytes` more of records could be stored, by evicting if need be. */
  canHold(domain: Domain, bytes: number): boolean {
    const { budget, engine, leftovers, removal, sweep } = this.#parts;
    if (bytes > budget.liveBytesMax || bytes > domain.account.bytesLimit) return false;
    if (domain.evictsAnyKey) {
      while (this.expireFor(domain, bytes));
      return !this.capacity.exceedsWithPins(domain, bytes);
    }
    const missing = bytes - this.capacity.unpinnedBytes(domain);
    for (let sweeps = 0; ;) {
      const isFull = budget.isFullFor(
        missing + this.capacity.reservedBytes - removal.bytes,
        engine.isApplying,
      );
      const isOwnFull = domain.account.isFullForOthers(missing);
      if (!isFull && !isOwnFull) return true;
      if (isFull && (leftovers.reclaim() || this.#freeKept(domain, bytes))) continue;
      if (this.#canEvictOthers(domain, bytes, isOwnFull)) return true;
      if (sweeps++ < TURNS_A_WRITE && sweep.reclaim(engine.nowMs, bytes)) continue;
      if (!isFull || !this.#freeOwnKept(domain, bytes)) return false;
    }
  }

  /**
   * Frees memory until the domain and the node can hold `bytes` more. After a limit was lowered, it
   * stops early, once it has taken `countMax` steps and freed `bytes`.
   */
  shrink(domain: Domain, bytes: number, countMax: number): boolean {
    const { arena, budget, engine, sweep } = this.#parts;
    const liveBefore = arena.bytesLive;
    let count = 0;
    let sweeps = 0;
    let checked: Domain | undefined;
    while (
      (!engine.isApplying && domain.account.isFullFor(bytes)) ||
      budget.isFullFor(bytes, engine.isApplying)
    ) {
      if (count++ >= countMax && liveBefore - arena.bytesLive >= bytes) return true;
      const isNodeFull = budget.isFullFor(bytes, engine.isApplying);
      if (isNodeFull && this.#freeLeftovers(domain, bytes)) continue;
      const mayFind = isNodeFull || sweeps++ < TURNS_A_WRITE;
      if (mayFind && sweep.reclaim(engine.nowMs, bytes)) continue;
      this.claim.pinCommandKeys();
      const victim = this.#evictor.victimFor(domain, bytes);
      if (this.#borrows(domain, victim, bytes) || this.#defers(domain, victim, bytes)) return true;
      if (this.#spares(domain, victim, bytes) && this.#hasPaid(domain, bytes)) return true;
      // In place of a locked victim a domain pays for its own write, and for nothing else.
      const paidBytes = domain.prepaidBytes + liveBefore - arena.bytesLive;
      if (victim.isLocked && paidBytes >= bytes) {
        domain.prepaidBytes = paidBytes - bytes;
        domain.hadOnlyPinned &&= bytes === 0;
        return true;
      }
      const isAlike =
        victim.account.top === checked?.account.top && victim.isLocked === checked.isLocked;
      if (!isAlike && this.#isInVain(domain, bytes)) {
        if (isNodeFull && this.#freeOwnKept(domain, bytes)) continue;
        return false;
      }
      checked = victim;
      const source = victim.isLocked ? domain : victim;
      if (this.#evictor.evictOne(source, isNodeFull) || this.#evictor.evictForCopy(bytes)) continue;
      if (engine.isApplying) return this.#overdraws(domain, bytes);
      if (!isNodeFull) return false;
      if (!this.#freeOwnKept(domain, bytes) && !this.#evictsForReserved(domain, bytes))
        return false;
    }
    return true;
  }

  /**
   * For a reserved write whose tenant has nothing left to evict: others give up what exceeds the headroom.
   * A reservation that is larger than all of it leaves a part for the rest of its script.
   */
  #evictsForReserved(domain: Domain, bytes: number): boolean {
    const { claim, capacity } = this;
    if (!claim.covers(domain.account, bytes)) return false;
    const share = claim.reservedBytes > capacity.headroomBytes(domain) ? HEADROOM_TO_BEGIN : 1;
    if (bytes <= this.#parts.budget.headroomLeftBytes(share)) return false;
    return this.#evictor.evictBeside(domain.account.top);
  }

  /**
   * Gives up what its own tenant's reads keep, for a request that may have counted on it and must not be
   * cut. The headroom goes first, unless the request's own keys would then be evicted to repay it.
   */
  #freeOwnKept({ account, evictsAnyKey }: Domain, bytes: number): boolean {
    const { claim } = this;
    const { budget, snapshots } = this.#parts;
    if (ownBytesOf(snapshots.kept.get(account.top)) === 0) return false;
    if (!claim.isSettled && !claim.covers(account, bytes)) return false;
    const isRefilling = claim.deletedReadBytes > 0;
    if (!(evictsAnyKey && isRefilling) && bytes <= budget.headroomLeftBytes(1)) return false;
    snapshots.giveUp(account.top);
    return true;
  }

  /** Whether a replicated write may exceed the limit, when nothing can be evicted. */
  #overdraws(domain: Domain, bytes: number): boolean {
    if (!this.#parts.budget.mayOverdraw(bytes)) return false;
    // A full sync mixes the tenants' records, so the excess does not tell who borrowed it on the primary.
    if (isUnpayable(domain)) this.#unpaid.keep(domain.account.top, bytes, Infinity);
    return true;
  }

  /**
   * Whether a write takes headroom because its victim is locked. The victim pays later. The rest of
   * the headroom is left to the work that holds the lock.
   */
  #borrows(domain: Domain, victim: Domain, bytes: number): boolean {
    if (!victim.isLocked || repayableBytesOf(victim) === 0) return false;
    victim.isOwing = true;
    const { budget, engine } = this.#parts;
    if (engine.isApplying)
      return budget.mayOverdraw(bytes + headroomBytesOf(budget.liveBytesMax) * HEADROOM_TO_BEGIN);
    return bytes <= this.capacity.headroomLeftBytes(domain, HEADROOM_TO_BEGIN);
  }

  /** Whether the victim is within its quota, and need not repay others' headroom: see `UnpaidHeadroom`. */
  #spares({ account }: Domain, victim: Domain, bytes: number): boolean {
    const { budget, engine } = this.#parts;
    if (!this.#crowding.spares(victim.account.top, bytes)) return false;
    return (engine.isApplying || !account.isFullFor(bytes)) && budget.mayOverdraw(bytes);
  }

  /** Whether enough has been evicted from such a victim for now. */
  #hasPaid(domain: Domain, bytes: number): boolean {
    const { budget, engine } = this.#parts;
    if (engine.isApplying && isUnpayable(domain)) this.#unpaid.keep(domain.account.top, bytes);
    // A write reserves more than it adds, and others would take the difference. So it pays afterwards.
    const laterBytes = bytes === 0 || engine.isApplying ? 0 : DEFERRED_BYTES_MAX;
    if (!this.#unpaid.covers(bytes - laterBytes)) return false;
    if (!engine.isApplying) budget.enterHeadroom();
    domain.isOverdrawn ||= laterBytes > 0;
    return true;
  }

  /** Whether a transaction or script leaves an eviction in its namespace to the next request. */
  #defers(domain: Domain, victim: Domain, bytes: number): boolean {
    const { claim } = this;
    const { account } = victim;
    if (account !== claim.account || this.#isMakingRoom || evictableBytesOf(victim) === 0)
      return false;
    if (account.ownBytes + bytes - claim.bytesAtStart > DEFERRED_BYTES_MAX) return false;
    if (bytes > this.capacity.headroomLeftBytes(domain, HEADROOM_TO_BEGIN)) return false;
    domain.isOverdrawn = true;
    domain.policy.victimDeferred?.();
    return true;
  }

  /** Whether a large write would fail after all, so that nothing should be evicted for it. It scans all tenants. */
  #isInVain(domain: Domain, bytes: number): boolean {
    if (bytes <= DEFERRED_BYTES_MAX || this.#parts.engine.isApplying) return false;
    if (this.#isReserved || this.claim.covers(domain.account, bytes)) return false;
    this.claim.pinCommandKeys();
    const { capacity, claim } = this;
    if (!domain.evictsAnyKey) {
      const headroomBytes = claim.mayUseHeadroom ? capacity.headroomBytes(domain) : 0;
      const otherBytes = headroomBytes + claim.replacedBytes;
      if (capacity.exceedsQuota(domain, bytes - otherBytes)) return true;
      // Others pay beyond that only for a reservation.
      if (capacity.exceedsShare(domain, bytes, otherBytes))
        return !this.claimBytes(domain, bytes, bytes);
    }
    // It may replace what is pinned.
    return (
      capacity.exceedsWithPins(domain, bytes) || this.#cannotStay(domain, bytes - claim.pinnedBytes)
    );
  }

  /** A single command is refused rather than evicted at once. A transaction or script may need that. */
  #cannotStay(domain: Domain, bytes: number): boolean {
    return !this.claim.mayUseHeadroom && this.capacity.cannotStay(domain, bytes);
  }

  /**
   * Whether other namespaces' keys can be evicted for a domain that cannot evict enough of its own.
   *
   * @param isOwnFull whether its quota is used up, so that other tenants cannot help
   */
  #canEvictOthers(domain: Domain, bytes: number, isOwnFull: boolean): boolean {
    const { account } = domain;
    if (isOwnFull && domain.policyName === 'noeviction') return false;
    const victim = this.#evictor.victimFor(domain, bytes);
    const isOfTenant = victim.account.top === account.top;
    if (isOwnFull && !isOfTenant) return false;
    if (victim.account === account || repayableBytesOf(victim) < bytes) {
      if (isOfTenant) return this.capacity.fitsWithSiblings(domain, bytes);
      return this.#crowding.payableFor(account.top, bytes) >= bytes;
    }
    if (!victim.isLocked || this.#borrows(domain, victim, bytes)) return true;
    // In place of a locked victim it pays for its own write, and not for what has been borrowed.
    return this.capacity.unpinnedBytes(domain) >= bytes;
  }

  /** Gives up the deleted collections that another tenant's reads keep beyond its share. */
  #freeKept({ account }: Domain, bytes: number): boolean {
    const { budget, snapshots, engine } = this.#parts;
    if (snapshots.kept.size === 0) return false;
    const writer = engine.isApplying ? undefined : account.top;
    let owner = this.#crowding.hoarderBeside(
      writer,
      budget.isShort || budget.isFullFor(bytes, true),
    );
    if (writer !== undefined && !account.isFullFor(bytes))
      owner ??= this.#crowding.keeperBeside(writer, bytes);
    if (owner !== undefined) snapshots.giveUp(owner);
    return owner !== undefined;
  }

  /** Frees deleted and flushed data, which comes before any eviction. */
  #freeLeftovers(writer: Domain, bytes: number): boolean {
    return (
      this.#parts.leftovers.reclaim() ||
      this.#parts.removal.reclaim() ||
      this.#freeKept(writer, bytes)
    );
  }
}

/** Whether the headroom that it takes may have to be repaid by tenants within their quotas. */
const isUnpayable = ({ evictsAnyKey, account }: Domain): boolean =>
  !evictsAnyKey && account.top.bytesMax === Infinity;
