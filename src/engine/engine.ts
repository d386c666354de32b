/**
 * The cache engine: stores keys and values as byte ranges within a memory limit.
 *
 * Synchronous and deterministic: the caller sets `nowMs`, and every call does a bounded amount of
 * work. Nothing is allocated on the V8 heap per key.
 *
 * A returned `ref` is valid until the next write or `maintain`, either of which may move records.
 *
 * Guarantees: an expired record is never returned. Accounting is exact. Usage is at most
 * `memoryBytes` after every call, plus an eighth for replica records and headroom if nothing can be
 * evicted. A write evicts from its own tenant, unless it is replicated, or the node is full and
 * another tenant exceeds its share.
 */
import { copyBytes, type Random } from '../base/runtime/index.ts';
import { Arena } from './arena.ts';
import { BackgroundWork } from './background-work.ts';
import { DEFERRED_BYTES_MAX } from './capacity.ts';
import { Collections, CollectionStore, Parts } from './collections/index.ts';
import { DomainAccount } from './domain-account.ts';
import { DomainRegistry } from './domain-registry.ts';
import type { Domain } from './domain.ts';
import type { EngineContext, EngineOptions, RecordObserver } from './engine-options.ts';
import type { ExpirySweep } from './expiry-sweep.ts';
import type { FieldSweep } from './field-sweep.ts';
import { PrefetchedKeys } from './prefetched-keys.ts';
import { KeyHash } from './hash.ts';
import type { HousekeepingState } from './housekeeping.ts';
import { checkLimit, MemoryBudget, segmentBytesFor, spaceFor } from './memory-budget.ts';
import { reportMemory, type MemoryReport } from './memory-report.ts';
import type { PolicyName } from './policy/index.ts';
import type { ReadyMemory } from './ready-memory.ts';
import { KEY_LENGTH_MAX } from './record-sizes.ts';
import { RecordKeeper } from './record-keeper.ts';
import { MemoryClaim } from './memory-claim.ts';
import { Allocator } from './allocator.ts';
import { Slabs } from './slabs.ts';
import { StringResizer } from './string-resizer.ts';
import { TableMemory } from './table-memory.ts';
import { UnpinnedVictims } from './unpinned-victims.ts';

export class Engine {
  readonly #host: { readonly context: EngineContext };
  /** Whether the node is overloaded. Hit rate estimation then samples fewer keys. */
  isOverloaded = false;
  readonly arena: Arena;
  readonly hash: KeyHash;
  /** Must be reset before the buffer that holds its keys is overwritten. */
  readonly prefetched: PrefetchedKeys;
  readonly #slabs: Slabs;
  readonly tables: TableMemory;
  readonly readyMemory: ReadyMemory;
  /** Whether the current write is replicated from a primary. */
  isApplying = false;
  readonly #random: Random;
  readonly #records: RecordObserver | undefined;
  readonly #registry: DomainRegistry;
  readonly #background: BackgroundWork;
  /** While paused, expired records are hidden, and removed only when a write needs memory. */
  readonly sweep: ExpirySweep;
  readonly fieldSweep: FieldSweep;
  readonly #budget: MemoryBudget;
  readonly allocator: Allocator;
  readonly collections: Collections;
  readonly #keeper: RecordKeeper;
  readonly #resizer: StringResizer;

  constructor(options: EngineOptions) {
    checkLimit(options.memoryBytes);
    this.#host = options.host ?? { context: { nowMs: 0, claim: new MemoryClaim() } };
    this.#random = options.random;
    this.#records = options.records;
    this.hash = new KeyHash(options.random.uint32(), options.random.uint32());
    const { memoryBytes, pages } = options;
    this.#slabs = new Slabs(segmentBytesFor(memoryBytes), spaceFor(memoryBytes), pages);
    this.tables = new TableMemory(this.#slabs);
    this.arena = new Arena(this.#slabs);
    this.prefetched = new PrefetchedKeys(this.arena, this.hash);
    this.#registry = new DomainRegistry(this, options, {
      removeRecord: (domain, ref) => this.remove(domain, ref),
      onRelease: (number) => this.#budget.forget(number),
    });
    const { domains, removal } = this.#registry;
    const provide = (bytes: number): void => this.allocator.provide(bytes);
    const parts = new Parts(this.arena, this.tables, provide, options.onHugeEdit);
    const store = new CollectionStore(this, this.arena, this.hash, parts, options.records);
    this.collections = new Collections(this, store);
    this.#budget = new MemoryBudget(options, this.arena, this.tables, domains);
    this.#keeper = new RecordKeeper(this, this.#budget, options);
    this.#resizer = new StringResizer(this, this.#keeper);
    this.#background = new BackgroundWork({
      engine: this,
      arena: this.arena,
      slabs: this.#slabs,
      hash: this.hash,
      collections: this.collections,
      budget: this.#budget,
      keeper: this.#keeper,
      registry: this.#registry,
      shrink: (domain, countMax) => this.allocator.shrink(domain, 0, countMax),
      options,
    });
    this.sweep = this.#background.sweep;
    this.fieldSweep = this.#background.fieldSweep;
    this.readyMemory = this.#background.readyMemory;
    this.allocator = new Allocator({
      host: this.#host,
      engine: this,
      arena: this.arena,
      budget: this.#budget,
      cleaner: this.#background.cleaner,
      sweep: this.sweep,
      removal,
      leftovers: store.leftovers,
      snapshots: store.snapshots,
      domains,
      unpinned: new UnpinnedVictims(this.arena, this.hash, (domain, ref) => {
        const { arena } = this;
        return (
          options.isOwn?.(domain, arena.octets(ref), arena.keyStart(ref), arena.keyLength(ref)) ??
          true
        );
      }),
      evict: (domain, ref) => {
        this.#keeper.moves++;
        this.#keeper.removeAndNotify(domain, ref, 'evicted');
      },
    });
  }

  get nowMs(): number {
    return this.#host.context.nowMs;
  }

  set nowMs(nowMs: number) {
    this.#host.context.nowMs = nowMs;
  }

  get memoryBytes(): number {
    return this.#budget.memoryBytes;
  }

  /** A lower limit is reached by evicting in the calls that follow. */
  setMemoryBytes(bytes: number): void {
    checkLimit(bytes);
    this.#slabs.reserve(spaceFor(bytes));
    this.assumeMemoryBytes(bytes);
  }

  /** Sets the limit for a moment, without reserving address space for it. */
  assumeMemoryBytes(bytes: number): void {
    this.#budget.memoryBytes = bytes;
    this.#budget.liveBytesPromised = 0;
    this.#budget.refresh();
  }

  /**
   * @param id from 0 to `DOMAIN_MAX`; a removed domain's id can be reused once `isFree`
   * @param account the limit that it shares with other domains; by default a private, unlimited one
   */
  addDomain(id: number, policyName: PolicyName, account = new DomainAccount()): Domain {
    return this.#registry.add(id, policyName, account, this.nowMs);
  }

  /**
   * Removes a domain, which must not be used afterwards. Each `maintain` frees a few thousand of
   * its records, and their bytes count until then.
   */
  removeDomain(domain: Domain): void {
    this.#registry.remove(domain);
  }

  /** Whether the id is unused, including by a domain that is still being removed. */
  isFree(id: number): boolean {
    return this.#registry.isFree(id);
  }

  /** Changes a domain's eviction policy. `maintain` migrates the records incrementally. */
  setPolicy(domain: Domain, policyName: PolicyName): void {
    this.#registry.setPolicy(domain, policyName, this.nowMs);
  }

  /** Call until it returns false before a write relies on evicting for `bytes`: see `PolicyChanges`. */
  uncoverVictims(domain: Domain, bytes: number): boolean {
    const { policyChanges } = this.#registry;
    if (!policyChanges.isBehind || bytes <= DEFERRED_BYTES_MAX) return false;
    if (this.allocator.isFreeFor(domain, bytes)) return false;
    const { capacity } = this.allocator;
    const payers = [domain.account, capacity.payerOf(domain, bytes)];
    return policyChanges.uncoverVictims(
      (other) => payers.includes(other.account) || capacity.mayPay(other, domain, bytes),
    );
  }

  /** Whether the data set is too large for keys to stay in the CPU cache. */
  get isLarge(): boolean {
    return this.arena.bytesLive > 2 * 1024 ** 2; // About one core's private cache.
  }

  /** The key's record, or 0. Does not count as an access. */
  find(domain: Domain, bytes: Uint8Array, start: number, length: number): number {
    if (length > KEY_LENGTH_MAX) return 0;
    const hash = this.prefetched.hashOf(bytes, start, length);
    return this.#findLive(domain, hash, bytes, start, length);
  }

  /** The key's record even if expired, or 0. For replicas, where the primary decides expiry. */
  findCopy(domain: Domain, bytes: Uint8Array, start: number, length: number): number {
    const hash = this.prefetched.hashOf(bytes, start, length);
    return domain.index.find(hash, bytes, start, length, domain.number) | 0;
  }

  /** The key's record, or 0. Counts as an access, and as a hit or a miss. */
  read(domain: Domain, bytes: Uint8Array, start: number, length: number): number {
    const hash = this.prefetched.hashOf(bytes, start, length);
    const ref = length > KEY_LENGTH_MAX ? 0 : this.#findLive(domain, hash, bytes, start, length);
    if (ref === 0) {
      domain.misses++;
      domain.ghost.read(hash, 0);
    } else {
      domain.hits++;
      domain.policy.accessed(ref, hash);
      domain.ghost.read(hash, this.arena.recordBytes(ref));
    }
    return ref;
  }

  /** Like `read`, but does not count as an access. */
  readUntouched(domain: Domain, bytes: Uint8Array, start: number, length: number): number {
    const ref = this.find(domain, bytes, start, length);
    if (ref === 0) domain.misses++;
    else domain.hits++;
    return ref;
  }

  /** The key's record, or 0, for a write. Counts as an access, but not as a hit or a miss. */
  use(domain: Domain, bytes: Uint8Array, start: number, length: number): number {
    const hash = this.prefetched.hashOf(bytes, start, length);
    const ref = this.#findLive(domain, hash, bytes, start, length, true);
    if (ref !== 0) domain.policy.accessed(ref, hash);
    return ref;
  }

  /** Keeps a key from eviction until the request ends, even if it is created later. Returns its record, or 0. */
  pin(domain: Domain, bytes: Uint8Array, start: number, length: number): number {
    if (length > KEY_LENGTH_MAX) return 0;
    const hash = this.hash.of(bytes, start, length);
    const ref = domain.index.find(hash, bytes, start, length, domain.number) | 0;
    this.allocator.pin(domain, hash, ref);
    return ref;
  }

  /** Call for a key whose name a command replies with: a transaction or script may go on to use it. */
  listed(domain: Domain, ref: number): void {
    const { allocator, arena } = this;
    if (allocator.claim.isPinning && allocator.canPinMore(domain))
      allocator.pin(domain, this.hash.ofRecord(arena, ref), ref);
  }

  /** Marks a record as used now. */
  touch(domain: Domain, ref: number): void {
    domain.policy.accessed(ref, this.hash.ofRecord(this.arena, ref));
  }

  /**
   * Stores a value. `valueBytes` must not be the engine's own memory.
   *
   * @param deadlineMs Unix expiry time; 0 for none
   * @returns the record, or 0 if out of memory
   */
  set(
    domain: Domain,
    keyBytes: Uint8Array,
    keyStart: number,
    keyLength: number,
    valueBytes: Uint8Array,
    valueStart: number,
    valueLength: number,
    deadlineMs: number,
  ): number {
    const arena = this.arena;
    const hash = this.prefetched.hashOf(keyBytes, keyStart, keyLength);
    let ref = this.#findLive(domain, hash, keyBytes, keyStart, keyLength, true);
    const lengthBefore = ref === 0 ? -1 : arena.overwrite(ref, valueBytes, valueStart, valueLength);
    if (lengthBefore === -1) {
      ref = this.#keeper.place(
        domain,
        hash,
        ref,
        keyBytes,
        keyStart,
        keyLength,
        valueLength,
        false,
      );
      if (ref === 0) return 0;
      copyBytes(valueBytes, valueStart, arena.octets(ref), arena.valueStart(ref), valueLength);
    } else {
      domain.payloadBytes += valueLength - lengthBefore;
      if (!this.isApplying) domain.policy.accessed(ref, hash);
    }
    this.setDeadline(domain, ref, deadlineMs);
    if (!this.isApplying) {
      domain.ghost.wrote(hash, Arena.bytesFor(keyLength, valueLength), deadlineMs);
    }
    return ref;
  }

  /** Like `set`, but the caller writes the value: see `long-strings.ts`. */
  setUninitialized(domain: Domain, key: Uint8Array, length: number, deadlineMs: number): number {
    const hash = this.hash.of(key, 0, key.length);
    const found = this.#findLive(domain, hash, key, 0, key.length, true);
    const ref = this.#keeper.place(domain, hash, found, key, 0, key.length, length, false);
    if (ref === 0 || this.isApplying) return ref;
    domain.ghost.wrote(hash, Arena.bytesFor(key.length, length), deadlineMs);
    return ref;
  }

  /**
   * Truncates or zero-extends a value, keeping its TTL. Creates a missing key. Freeing memory may
   * evict this very key, so call `reserve` before reading the old value.
   *
   * @returns the record, or 0 if out of memory
   */
  resize(
    domain: Domain,
    keyBytes: Uint8Array,
    keyStart: number,
    keyLength: number,
    valueLength: number,
  ): number {
    const hash = this.prefetched.hashOf(keyBytes, keyStart, keyLength);
    const before = this.#findLive(domain, hash, keyBytes, keyStart, keyLength, true);
    const key = { bytes: keyBytes, start: keyStart, length: keyLength, hash };
    return this.#resizer.resize(domain, key, before, valueLength);
  }

  /**
   * Frees memory for a record, evicting if necessary, so that an immediately following `set` or
   * `resize` up to this size succeeds, and keeps this key. `resized` is the record that `resize` will replace.
   */
  reserve(domain: Domain, keyLength: number, valueLength: number, resized = 0): boolean {
    return this.#resizer.reserve(domain, keyLength, valueLength, resized);
  }

  /** @param deadlineMs Unix expiry time; 0 for none */
  setDeadline(domain: Domain, ref: number, deadlineMs: number): void {
    if (deadlineMs === 0 && !this.arena.hasDeadline(ref)) return;
    const before = this.arena.deadline(ref);
    if (before === deadlineMs) return;
    if (before === 0) domain.countVolatile(this.arena, ref, 1);
    else if (deadlineMs === 0) domain.countVolatile(this.arena, ref, -1);
    this.arena.setDeadline(ref, deadlineMs);
    if (domain.policy.followsDeadlines === true) {
      const hash = this.hash.ofRecord(this.arena, ref);
      domain.policy.rescheduled?.(ref, hash, Math.ceil(before / 1000));
    }
  }

  /** Removes a record that `find` or `read` has returned. */
  remove(domain: Domain, ref: number): void {
    this.#keeper.remove(domain, ref);
  }

  /** Whether `bytes` more of records could be stored, by evicting if need be. */
  hasMemoryFor(domain: Domain, bytes: number): boolean {
    return this.allocator.canHold(domain, bytes);
  }

  /** Frees memory for a collection's elements. May evict the collection itself. */
  reserveParts(domain: Domain, bytes: number): boolean {
    return this.allocator.reserveForParts(domain, bytes);
  }

  /** Visits the live records of one bucket; see `KeyIndex.scan` for the cursor. */
  scan(domain: Domain, cursor: number, visit: (ref: number) => void): number {
    return domain.index.scan(cursor, (ref) => {
      if (!this.arena.isExpired(ref, this.nowMs)) visit(ref);
    });
  }

  /** A record of a random bucket; 0 if that is empty or the record has expired. Nearly all draws may miss. */
  drawRecord(domain: Domain): number {
    const ref = domain.index.sample(this.#random);
    return ref !== 0 && this.#isLive(domain, ref) ? ref : 0;
  }

  /**
   * Removes all of a domain's records. They disappear at once. If other domains hold records, the
   * memory is reclaimed by `maintain`, or earlier on demand.
   */
  flush(domain: Domain): void {
    this.prefetched.forget();
    this.#registry.policyChanges.settle(domain);
    if (this.#records !== undefined) this.#records.cleared(domain);
    const { snapshots } = this.collections.store;
    if (this.arena.bytesLive === domain.bytes && !snapshots.areTaken) {
      this.arena.clear();
      this.collections.clear();
      this.#background.cleaner.stop();
      domain.index.clear();
      domain.reset();
    } else if (domain.items > 0) {
      this.#registry.flushLazily(domain);
    } else {
      domain.reset();
    }
    this.#keeper.moves++;
    this.#budget.refresh();
  }

  /**
   * Runs background work: frees expired and flushed records and removed domains, evicts down to a
   * lowered limit, migrates records to a new policy, and cleans mostly dead segments. Call about
   * ten times a second, and sooner while work remains.
   *
   * @param budgetBytes total bytes of records to scan
   */
  maintain(budgetBytes: number): HousekeepingState {
    return this.#background.run(budgetBytes);
  }

  /** Records that cleaning has moved. */
  get relocations(): number {
    return this.#background.relocations;
  }

  report(): MemoryReport {
    this.#budget.refresh();
    return reportMemory(this.#budget, this.#slabs, this.arena, this.#registry.domains);
  }

  /** Memory held for records, index and policies. */
  get usedBytes(): number {
    return this.#budget.usedBytes;
  }

  /** The most that all records may take. */
  get liveBytesMax(): number {
    return this.#budget.liveBytesMax;
  }

  /** The share of memory for non-replica records. */
  get ownShare(): number {
    return this.#budget.ownShare;
  }

  set ownShare(share: number) {
    this.#budget.ownShare = share;
    this.#budget.refresh();
  }

  #findLive(
    domain: Domain,
    hash: number,
    bytes: Uint8Array,
    start: number,
    length: number,
    isToWrite = false,
  ): number {
    let ref = this.prefetched.recordIn(domain);
    // The compiler cannot know that a ref is below 2^31. Without `| 0` it uses a double.
    if (ref === 0) ref = domain.index.find(hash, bytes, start, length, domain.number) | 0;
    if (ref < 0) ref = 0;
    // An expired key is pinned too, so that its removal counts as the request's own.
    if (this.#host.context.claim.isPinning && (ref > 0 || isToWrite))
      this.allocator.pin(domain, hash, ref);
    return ref > 0 && this.#isLive(domain, ref, isToWrite) ? ref : 0;
  }

  /** Whether the record is unexpired. Expires it lazily; a read does not while paused or locked. */
  #isLive(domain: Domain, ref: number, isToWrite = false): boolean {
    if (!this.arena.isExpired(ref, this.nowMs)) return true;
    if (isToWrite || !(this.sweep.isPaused || domain.isLocked))
      this.#keeper.expire(domain, ref, isToWrite);
    return false;
  }
}
