/**
 * Chooses the tenant to evict from when the node is full but no account is at its limit: the one
 * furthest above its fair share.
 *
 * An account within its limit is _entitled_: it pays last, and never for accounts without a limit. Those
 * share the remaining memory equally. If the limits overcommit the node, none is entitled, and the one
 * that uses the largest fraction of its share is chosen. The deleted collections that a tenant's long reads keep count as its own.
 * Those that could have been evicted go after its keys. What its suspended requests have freed counts too.
 */
import type { Arena } from './arena.ts';
import type { Kept } from './collections/snapshots.ts';
import type { DomainAccount } from './domain-account.ts';
import type { Domain } from './domain.ts';
import type { MemoryBudget } from './memory-budget.ts';

/** Evictions between rescans of the domains, of which there may be thousands. */
const RESCAN_EVERY = 64;
/**
 * They are also rescanned once the chosen tenant's size has changed by this share. For a writer that
 * cannot evict, and so might be refused, it is enough that as much was added to any tenant.
 */
const RESCAN_CHANGE = 1 / 2;
/** Additions count only above this share of the memory. */
const RESCAN_ADDED_MIN = 1 / 256;
/** The writer may exceed the others by this factor before its own, newer keys are evicted. */
const SLACK = 1.01;
/** Quotas that fill more of a node are overcommitted, and do not shut out other tenants. */
const ENTITLED_SHARE_MAX = 7 / 8;

export const NONE_LOCKED = { ownBytes: 0, bytes: 0, passingBytes: 0 } as const;

export class Crowding {
  readonly #domains: ReadonlyArray<Domain | undefined>;
  readonly #budget: Pick<MemoryBudget, 'ownBytesMaxSoon'>;
  readonly #arena: Pick<Arena, 'bytesAllocated'>;
  readonly #kept: ReadonlyMap<DomainAccount, Kept>;
  /** How many accounts were in it at the last scan. */
  #keepers = 0;
  /** The share of an account without a limit, as of the last scan. */
  #equalPart = Infinity;
  /** By how much the quotas were overcommitted then. */
  #overcommittedBytes = 0;
  /** Below this size, a write finds them overcommitted too: fragmentation has filled the node early. */
  #sparedFromBytes = Infinity;
  /** The last scan's choice, which holds for all writers; undefined if no tenant could pay. */
  #furthest: DomainAccount | undefined;
  #furthestBytes = 0;
  #allocatedBytes = 0;
  #untilRescan = 0;

  constructor(
    domains: ReadonlyArray<Domain | undefined>,
    budget: Pick<MemoryBudget, 'ownBytesMaxSoon'>,
    kept: ReadonlyMap<DomainAccount, Kept>,
    arena: Pick<Arena, 'bytesAllocated'>,
  ) {
    this.#arena = arena;
    this.#kept = kept;
    this.#domains = domains;
    this.#budget = budget;
  }

  /**
   * The domain to evict from for `writer`; undefined if that tenant holds too much itself.
   *
   * @param isReplicated such a write cannot be refused, so only tenants that can pay are compared
   */
  otherVictimFor(writer: DomainAccount, bytes: number, isReplicated: boolean): Domain | undefined {
    const isRefusable = !isReplicated && writer.bytesMax === Infinity;
    // Another tenant may have got keys since the last scan.
    if (
      isRefusable &&
      bytes > 0 &&
      this.#usedBy(writer) === 0 &&
      this.spares(this.#furthest, bytes)
    )
      this.#untilRescan = 0;
    const heaviest = this.#heaviestFor(writer);
    const account = isReplicated ? (this.#furthest ?? writer) : heaviest;
    if (account === writer || (isRefusable && this.spares(account, bytes))) return undefined;
    return largestOf(account.domains);
  }

  /** The domain to evict from in place of a tenant that cannot pay. One within its quota pays only if quotas are overcommitted. */
  victimBeside(writer: DomainAccount): Domain | undefined {
    const heaviest = this.#findHeaviest(undefined, writer);
    if (heaviest === undefined || this.#isEntitled(heaviest)) return undefined;
    return largestOf(heaviest.domains);
  }

  /** Whether the tenant does not pay for those without a limit, even if nobody else can. */
  spares(tenant: DomainAccount | undefined, bytes: number): boolean {
    return tenant !== undefined && bytes >= this.#sparedFromBytes && this.#isEntitled(tenant);
  }

  /** The evictable bytes that a write cannot have for that reason. */
  sparedBytesFor(writer: DomainAccount, countsLocked: boolean): number {
    if (writer.bytesMax !== Infinity) return 0;
    let bytes = 0;
    for (const { bytesMax, ownBytes, domains } of this.#scan()) {
      if (bytesMax === Infinity) continue;
      const counted = [...domains].filter(({ isLocked }) => countsLocked || !isLocked);
      const evictableBytes = counted.reduce((sum, it) => sum + it.evictableBytes, 0);
      bytes += Math.max(0, evictableBytes - Math.max(0, ownBytes - bytesMax));
    }
    return Math.max(0, bytes - this.#overcommittedBytes);
  }

  /**
   * What other tenants would give up before the writer, which has `bytes` more by then, is the heaviest.
   * It is 0 while one of them is locked, because nobody pays in its place.
   */
  payableFor(writer: DomainAccount, bytes: number): number {
    const accounts = this.#scan();
    const part = ((this.#usedBy(writer) + bytes) * SLACK) / this.#shareOf(writer);
    let payableBytes = 0;
    for (const account of accounts) {
      if (account === writer) continue;
      if (largestOf(account.domains)?.isLocked === true) return 0;
      // The share of a tenant without a limit is only what those with one leave.
      const yields = account.bytesMax === Infinity && writer.bytesMax !== Infinity;
      const keptPart = this.#isSparedBy(writer, account) ? Math.max(1, part) : part;
      const keptBytes = yields ? 0 : keptPart * this.#shareOf(account);
      const evictableBytes =
        account.evictableBytes + (this.#kept.get(account)?.bytes.evictable ?? 0);
      payableBytes += Math.min(evictableBytes, Math.max(0, this.#usedBy(account) - keptBytes));
    }
    return payableBytes;
  }

  /** A writer that has nothing to evict is its own victim if it holds too much, and its write fails. */
  #heaviestFor(writer: DomainAccount): DomainAccount {
    if (this.#untilRescan-- <= 0 || this.#isOutdated(writer)) {
      this.#keepers = this.#kept.size;
      this.#untilRescan = RESCAN_EVERY;
      this.#furthest = this.#findHeaviest(this.#canPay(writer) ? writer : undefined);
      this.#furthestBytes = this.#furthest === undefined ? 0 : this.#usedBy(this.#furthest);
      this.#allocatedBytes = this.#arena.bytesAllocated;
    }
    const furthest = this.#furthest ?? writer;
    if (furthest === writer || this.#canPay(writer)) return furthest;
    const isEntitled = this.#isEntitled(furthest);
    if (isEntitled !== this.#isEntitled(writer))
      return isEntitled && this.#usedBy(writer) > 0 ? writer : furthest;
    // That tenant may have shrunk below others since the scan.
    const part = this.#furthestBytes / this.#shareOf(furthest);
    return this.#partOf(writer) * SLACK > part ? writer : furthest;
  }

  #isOutdated(writer: DomainAccount): boolean {
    const furthest = this.#furthest;
    if (this.#keepers !== this.#kept.size) return true;
    const addedBytes = this.#arena.bytesAllocated - this.#allocatedBytes;
    const changeBytes = this.#furthestBytes * RESCAN_CHANGE;
    const hasGrown = addedBytes > this.#budget.ownBytesMaxSoon * RESCAN_ADDED_MIN;
    if (hasGrown && addedBytes > changeBytes && !this.#canPay(writer)) return true;
    // A change of a policy or a TTL can make keys evictable.
    if (furthest === undefined) return this.#usedBy(writer) === 0 || this.#canPay(writer);
    if (Math.abs(this.#usedBy(furthest) - this.#furthestBytes) >= changeBytes) return true;
    // It was chosen because nobody else could pay.
    const isLast = this.#isEntitled(furthest);
    if (isLast && (hasGrown || (!this.#isEntitled(writer) && this.#canPay(writer)))) return true;
    return furthest !== writer && !this.#canPay(furthest);
  }

  #isEntitled(account: DomainAccount): boolean {
    if (account.bytesMax === Infinity || this.#overcommittedBytes > 0) return false;
    return this.#partOf(account) <= 1;
  }

  #canPay(account: DomainAccount): boolean {
    return largestOf(account.domains) !== undefined || this.#keepsEvictable(account);
  }

  /** Whether the tenant may become the heaviest while `bytes` are evicted. */
  mayPay(tenant: DomainAccount, bytes: number): boolean {
    const heaviest = this.#findHeaviest(tenant);
    return this.#partOf(tenant) >= (this.#usedBy(heaviest) - bytes) / this.#shareOf(heaviest);
  }

  /** The tenant to evict from for `writer`, if all that is left to evict there is what its reads keep. */
  keeperBeside(writer: DomainAccount, bytes: number): DomainAccount | undefined {
    const isKeeper = (account: DomainAccount): boolean =>
      account !== writer && this.#keepsEvictable(account) && account.evictableBytes <= bytes;
    if (!isKeeper(this.#heaviestFor(writer))) return undefined;
    // The last scan may have been for another writer.
    this.#untilRescan = 0;
    const heaviest = this.#heaviestFor(writer);
    return isKeeper(heaviest) ? heaviest : undefined;
  }

  #keepsEvictable(account: DomainAccount): boolean {
    return (this.#kept.get(account)?.bytes.evictable ?? 0) > 0;
  }

  /**
   * A tenant that has grown since it deleted what its reads keep, now exceeds its share, and cannot make
   * up for that by eviction. Replica records have no share: there any growth is at others' cost.
   *
   * @param isAllUsed whether the node is full, and not only the primaries' part of it
   */
  hoarderBeside(writer: DomainAccount | undefined, isAllUsed: boolean): DomainAccount | undefined {
    for (const [account, kept] of this.#kept) {
      const [bytes, ownerBytes] = [ownBytesOf(kept), kept.before.bytes];
      const { bytesMax, ownBytes, domains } = account;
      if (account.bytes + bytes + kept.bytes.copy <= ownerBytes * SLACK) continue;
      if (isAllUsed && kept.bytes.copy > 0) return account;
      if (account === writer || bytes === 0) continue;
      const shareBytes = bytesMax === Infinity ? this.#equalPart : bytesMax;
      if (bytes > Math.max(shareBytes, ownerBytes)) return account;
      const isOver = ownBytes > 0 && ownBytes + bytes > bytesMax;
      if (isOver && largestOf(domains) === undefined) return account;
    }
    return undefined;
  }

  /** A node's part of a quota follows the tenant's keys, and so falls when they are deleted. */
  #limitOf(account: DomainAccount): number {
    const before = this.#kept.get(account)?.before.bytesMax ?? Infinity;
    return before === Infinity ? account.bytesMax : Math.max(account.bytesMax, before);
  }

  /**
   * What locks keep from being evicted for a tenant: of its own, in all, and beyond the permanent keys.
   * Nobody pays in place of a locked tenant, so the others keep as large a part of their share as it has.
   */
  lockedFor(writer: DomainAccount): Record<keyof typeof NONE_LOCKED, number> {
    const domains = this.#domains.flatMap((domain) => (domain?.isLocked === true ? domain : []));
    if (domains.length === 0) return NONE_LOCKED;
    const accounts = this.#scan();
    const lockedBytes = new Map<DomainAccount, number>();
    for (const { top, ownBytes, withheldBytes } of new Set(domains.map(({ account }) => account)))
      lockedBytes.set(top, (lockedBytes.get(top) ?? 0) + ownBytes + withheldBytes);
    const blocking = [...lockedBytes.keys()].filter(
      (it) => it !== writer && largestOf(it.domains)?.isLocked === true,
    );
    const part = Math.max(0, ...blocking.map((it) => this.#partOf(it)));
    // Each eviction lowers the share of a tenant without a limit, so it may come before one within its limit.
    const sparesLimited = blocking.some((it) => it.bytesMax === Infinity);
    // A write that this admits must not then meet a locked victim that an earlier scan chose.
    if (blocking.some((it) => it === this.#furthest)) this.#untilRescan = 0;
    const ownBytes = lockedBytes.get(writer) ?? 0;
    let [bytes, passingBytes] = [ownBytes, ownBytes];
    for (const account of accounts) {
      if (account === writer) continue;
      const isSpared =
        this.#isSparedBy(writer, account) || (sparesLimited && account.bytesMax !== Infinity);
      const keptPart = isSpared ? Math.max(1, part) : part;
      const keptBytes = Math.min(this.#usedBy(account), keptPart * this.#shareOf(account));
      const heldBytes = Math.max(keptBytes, lockedBytes.get(account) ?? 0);
      const unlocked = [...account.domains].filter(({ isLocked }) => !isLocked);
      const permanentBytes = unlocked.reduce((sum, it) => sum + it.permanentBytes, 0);
      bytes += heldBytes;
      passingBytes += Math.max(heldBytes - permanentBytes, lockedBytes.get(account) ?? 0);
    }
    return { ownBytes, bytes, passingBytes };
  }

  /** Whether the writer cannot have what the account holds within its limit. */
  #isSparedBy(writer: DomainAccount, { bytesMax }: DomainAccount): boolean {
    return writer.bytesMax === Infinity && bytesMax !== Infinity && this.#overcommittedBytes === 0;
  }

  #usedBy(account: DomainAccount): number {
    return account.ownBytes + account.withheldBytes + ownBytesOf(this.#kept.get(account));
  }

  #shareOf(account: DomainAccount): number {
    return account.bytesMax === Infinity ? this.#equalPart : this.#limitOf(account);
  }

  #partOf(account: DomainAccount): number {
    return this.#usedBy(account) / this.#shareOf(account);
  }

  /** Updates the shares and the overcommitment, and returns the tenants. */
  #scan(): Set<DomainAccount> {
    const accounts = new Set<DomainAccount>();
    for (const domain of this.#domains) if (domain !== undefined) accounts.add(domain.account.top);
    this.#sparedFromBytes = Infinity;
    if (accounts.size === 1) return accounts;
    let unbounded = 0;
    // Holes and awkward record sizes can fill a node below its limit.
    const usedBytes = [...accounts].reduce((sum, account) => sum + this.#usedBy(account), 0);
    const { ownBytesMaxSoon: bytesMax } = this.#budget;
    let entitledBytes = 0;
    for (const account of accounts) {
      if (account.bytesMax === Infinity) unbounded++;
      else entitledBytes += Math.min(this.#limitOf(account), this.#usedBy(account));
    }
    const left = Math.min(usedBytes, bytesMax) - entitledBytes;
    this.#equalPart = Math.max(1, left / Math.max(1, unbounded));
    this.#overcommittedBytes = Math.max(0, entitledBytes - bytesMax * ENTITLED_SHARE_MAX);
    this.#sparedFromBytes = entitledBytes / ENTITLED_SHARE_MAX - usedBytes;
    return accounts;
  }

  /** Among the tenants that can pay, and the writer. */
  #findHeaviest<Writer extends DomainAccount | undefined>(
    writer: Writer,
    excluded?: DomainAccount,
  ): DomainAccount | Writer {
    const accounts = this.#scan();
    let furthest: DomainAccount | Writer = writer;
    let part = writer === undefined ? -1 : this.#partOf(writer) * SLACK;
    let wasEntitled = writer === undefined || this.#isEntitled(writer);
    for (const account of accounts) {
      const isEntitled = this.#isEntitled(account);
      const isHeavier = isEntitled === wasEntitled ? this.#partOf(account) > part : wasEntitled;
      if (isHeavier && account !== excluded && this.#canPay(account))
        [furthest, part, wasEntitled] = [account, this.#partOf(account), isEntitled];
    }
    return furthest;
  }
}

export const ownBytesOf = (kept: Kept | undefined): number =>
  kept === undefined ? 0 : kept.bytes.evictable + kept.bytes.permanent;

/** The domain with the most evictable bytes, withheld ones included; undefined if none has any. */
function largestOf(domains: Iterable<Domain>): Domain | undefined {
  let [largest, largestBytes]: [Domain | undefined, number] = [undefined, 0];
  for (const domain of domains) {
    const bytes = domain.evictableBytes + domain.withheldEvictableBytes;
    if (bytes > largestBytes) [largest, largestBytes] = [domain, bytes];
  }
  return largest;
}
