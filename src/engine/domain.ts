/**
 * One keyspace, with its own index, eviction policy and exact accounting. A tenant has one for each
 * namespace, and they share an account.
 *
 * After every call, `bytes` is the sum of its record sizes and `payloadBytes` the sum of its key
 * and value lengths.
 */
import type { DomainAccount } from './domain-account.ts';
import { Ghost, othersThan } from './ghost.ts';
import type { KeyIndex } from './key-index.ts';
import type { EvictionPolicy, PolicyName } from './policy/index.ts';
import type { RecordFields } from './record-fields.ts';

/** The id of the remainder of a flushed domain. */
const NO_ID = -1;

const VOLATILE_WITHHELD_BYTES_MIN = 1024 ** 2;

const evictsAnyKey = (name: PolicyName): boolean =>
  name !== 'noeviction' && !name.startsWith('volatile');

export interface VolatileObserver {
  /** The records with a TTL have grown by `bytes`, or shrunk, because of this one. */
  volatileResized?(domain: Domain, ref: number, bytes: number): void;
}

export class Domain {
  readonly id: number;
  /** Identifies the domain in record headers; see `DomainNumbers`. */
  number = -1;
  /** The cluster slot of all its keys; negative if keys are hashed to slots individually. */
  slot = -1;
  index: KeyIndex;
  policy: EvictionPolicy;
  policyName: PolicyName;
  /** If it differs, the policy after its lock. Other namespaces count on that one meanwhile. */
  wantedPolicyName: PolicyName | undefined;
  /** False for `noeviction` and the `volatile` policies. */
  evictsAnyKey: boolean;
  /** Estimates the hit rate at other capacities. */
  ghost: Ghost;
  readonly account: DomainAccount;
  /** The domain is being removed and must not be written to. */
  isLeaving = false;
  /** While set, its records are neither evicted nor actively expired. They may still move. */
  isLocked = false;
  /** See `Allocator.withhold`. */
  withheldBytes = 0;
  /** The part of them that is free on the node: no read keeps it. */
  withheldFreeBytes = 0;
  /** Whether a request has borrowed memory instead of evicting: see `Allocator.repay`. */
  isOverdrawn = false;
  /** Whether it did so because all that it could evict was pinned. */
  hadOnlyPinned = false;
  /** Whether others have borrowed memory because it was locked: see `Allocator.repayOthers`. */
  isOwing = false;
  /** What it has evicted in place of a locked domain, and not yet used. */
  prepaidBytes = 0;
  /** During a transaction or script: the evictable bytes of the keys that it has not used. */
  unpinnedBytes = 0;
  bytes = 0;
  /** Like the account's; undefined if the engine's owner has counted none. */
  copyBytes: number | undefined;
  /** The part of them that has a TTL. */
  volatileCopyBytes = 0;
  payloadBytes = 0;
  /** Records with a TTL. */
  volatileItems = 0;
  /** The size of those that are not marked as copies. It is kept under any policy, for a change to a `volatile` one. */
  volatileBytes = 0;
  /** The same with the copies. */
  allVolatileBytes = 0;
  /** The counts before the running slice of a request: see `node/exec/added-keys.ts`. */
  markedItems = 0;
  markedVolatileItems = 0;
  /** What the earlier slices of a suspended request have added to them. Removals are negative. */
  addedItems = 0;
  addedVolatileItems = 0;
  hits = 0;
  misses = 0;
  expired = 0;
  /** Fields of hashes that expired. */
  expiredFields = 0;
  evicted = 0;
  /** Evictions caused by the node's limit rather than the account's. */
  crowdedOut = 0;
  readonly #observer: VolatileObserver | undefined;

  constructor(
    id: number,
    index: KeyIndex,
    policy: EvictionPolicy,
    policyName: PolicyName,
    account: DomainAccount,
    observer?: VolatileObserver,
  ) {
    this.#observer = observer;
    this.id = id;
    this.account = account;
    this.index = index;
    this.policy = policy;
    this.policyName = policyName;
    this.evictsAnyKey = evictsAnyKey(policyName);
    this.ghost = new Ghost(policy, othersThan(policyName));
  }

  /** Whether this holds a flush's records until they are freed. They are hidden and not counted. */
  get isRemainder(): boolean {
    return this.id === NO_ID;
  }

  /**
   * Detaches all records in O(1), leaving this domain empty, with `index` as its new index.
   *
   * @param policy placeholder policy for the detached records
   * @param account the account that they are charged to from now on
   * @returns a remainder domain for incremental removal; of the counters it has only `bytes`
   */
  detachRecords(index: KeyIndex, policy: EvictionPolicy, account: DomainAccount): Domain {
    const remainder = new Domain(NO_ID, this.index, policy, 'noeviction', account);
    remainder.slot = this.slot;
    remainder.addBytes(this.bytes);
    this.index = index;
    this.reset();
    return remainder;
  }

  /** Resets the accounting after all records were dropped at once. */
  reset(): void {
    this.policy.clear();
    this.ghost.clear();
    this.addBytes(-this.bytes);
    this.payloadBytes = 0;
    this.volatileItems = this.volatileBytes = this.allVolatileBytes = 0;
  }

  /** Releases the tables of a removed, empty domain. */
  close(): void {
    this.index.clear();
    this.policy.clear();
    this.account.close(this);
  }

  /** `bytes` is negative for removals. */
  addBytes(bytes: number): void {
    this.bytes += bytes;
    this.account.addBytes(bytes);
  }

  /** Call when an indexed record has changed its size. */
  resized(arena: RecordFields, ref: number, bytesBefore: number, bytesAfter: number): void {
    this.policy.resized(ref, bytesBefore, bytesAfter);
    if (arena.hasDeadline(ref)) this.#addVolatile(arena, ref, bytesAfter - bytesBefore);
  }

  /** Counts a record that has gained a TTL (1), or has lost it or is being removed with it (-1). */
  countVolatile(arena: RecordFields, ref: number, sign: 1 | -1): void {
    this.volatileItems += sign;
    this.#addVolatile(arena, ref, sign * arena.recordBytes(ref));
  }

  #addVolatile(arena: RecordFields, ref: number, bytes: number): void {
    this.allVolatileBytes += bytes;
    if (!arena.isCopy(ref)) this.volatileBytes += bytes;
    this.#observer?.volatileResized?.(this, ref, bytes);
  }

  addCopyBytes(bytes: number): void {
    this.copyBytes = (this.copyBytes ?? 0) + bytes;
    this.account.addCopyBytes(bytes);
  }

  /** The key count for reports. Only a suspended request itself sees its changes. */
  get reportedItems(): number {
    return this.items - (this.isLocked ? this.addedItems : 0);
  }

  get reportedVolatileItems(): number {
    return this.volatileItems - (this.isLocked ? this.addedVolatileItems : 0);
  }

  /** After a promotion, at least this much of what it could evict is still marked as copies. */
  get unadoptedBytes(): number {
    return Math.max(0, this.evictableBytes - this.#queuedBytes);
  }

  get #countedPolicyName(): PolicyName {
    return (this.isLocked ? this.wantedPolicyName : undefined) ?? this.policyName;
  }

  get #countsAnyKey(): boolean {
    return this.isLocked ? evictsAnyKey(this.#countedPolicyName) : this.evictsAnyKey;
  }

  /** The records in the eviction order. The marks that decide this follow a change of roles late. */
  get #queuedBytes(): number {
    return this.#countsAnyKey ? this.bytes - (this.policy.copyBytes ?? 0) : this.volatileBytes;
  }

  countEviction(isNodeFull: boolean): void {
    this.evicted++;
    if (isNodeFull) this.crowdedOut++;
  }

  /** Bytes that the policy could evict. Excludes replica records. */
  get evictableBytes(): number {
    if (this.#countedPolicyName === 'noeviction') return 0;
    const { copyBytes } = this;
    if (copyBytes === undefined) return this.#queuedBytes;
    if (this.#countsAnyKey) return this.bytes - copyBytes;
    return this.allVolatileBytes - this.volatileCopyBytes;
  }

  /** Bytes of its own records that the policy keeps. */
  get permanentBytes(): number {
    if (this.#countsAnyKey || this.isLeaving) return 0;
    return Math.max(0, this.bytes - (this.copyBytes ?? 0) - this.evictableBytes);
  }

  /** Restarts the hit rate estimates. The caller moves the records to the new policy. */
  setPolicy(policy: EvictionPolicy, policyName: PolicyName): void {
    this.policy = policy;
    this.policyName = policyName;
    this.evictsAnyKey = evictsAnyKey(policyName);
    this.ghost = new Ghost(policy, othersThan(policyName));
  }

  /** Memory held beside the records: index, eviction order, hit rate estimates. */
  get tableBytes(): number {
    return this.index.bytes + this.policy.bytes + this.ghost.bytes;
  }

  /** The withheld bytes, if its policy might have evicted their keys. Which had a TTL is not known. */
  get withheldEvictableBytes(): number {
    const isLikely =
      this.#countedPolicyName !== 'noeviction' && this.withheldBytes > VOLATILE_WITHHELD_BYTES_MIN;
    return this.#countsAnyKey || isLikely ? this.withheldBytes : 0;
  }

  get items(): number {
    return this.index.keys;
  }
}

/** The unlocked domain with the most evictable bytes; undefined if none has any. */
export function mostEvictable(domains: ReadonlyArray<Domain | undefined>): Domain | undefined {
  let most: Domain | undefined;
  for (const domain of domains) {
    if (domain?.isLocked === true) continue;
    if ((domain?.evictableBytes ?? 0) > (most?.evictableBytes ?? 0)) most = domain;
  }
  return most;
}
