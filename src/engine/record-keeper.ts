/** Adds records to a domain and removes them, and keeps its index, policy and accounts exact. */
import { STREAM_WRITES, type Arena } from './arena.ts';
import type { Collections } from './collections/index.ts';
import type { Domain } from './domain.ts';
import type {
  EngineOptions,
  RecordObserver,
  RemovalListener,
  RemovalReason,
} from './engine-options.ts';
import type { KeyHash } from './hash.ts';
import type { MemoryBudget } from './memory-budget.ts';
import { payloadOf } from './memory-report.ts';
import { placeBytesOf, valueLengthOf } from './record-sizes.ts';
import { leaveKeyGap } from './rename.ts';
import type { Allocator } from './allocator.ts';
import { isReplicatedInParts } from './string-records.ts';
import { inherit } from './successor.ts';
import { timedFields } from './timed-root.ts';

/** What it needs of the engine. */
interface KeeperHost {
  readonly arena: Arena;
  readonly hash: KeyHash;
  readonly allocator: Allocator;
  readonly collections: Pick<Collections, 'release'>;
  readonly nowMs: number;
  readonly isApplying: boolean;
}

export class RecordKeeper {
  /** Counts every eviction and relocation, so that a caller can see that its refs went stale. */
  moves = 0;
  readonly #host: KeeperHost;
  readonly #arena: Arena;
  readonly #budget: MemoryBudget;
  readonly #onRemoval: RemovalListener | undefined;
  readonly #isOwn: EngineOptions['isOwn'];
  readonly #records: RecordObserver | undefined;

  constructor(host: KeeperHost, budget: MemoryBudget, options: EngineOptions) {
    this.#host = host;
    this.#arena = host.arena;
    this.#budget = budget;
    this.#onRemoval = options.onRemoval;
    this.#isOwn = options.isOwn;
    this.#records = options.records;
  }

  /**
   * Returns a record for the key with this `storedLength`: the existing one if its size matches,
   * else a new one that inherits the queue position and the TTL from `found`, unless that is 0.
   */
  place(
    domain: Domain,
    hash: number,
    found: number,
    keyBytes: Uint8Array,
    keyStart: number,
    keyLength: number,
    stored: number,
    keepsValue: boolean,
  ): number {
    const arena = this.#arena;
    const valueLength = valueLengthOf(stored, keyLength);
    const bytes = placeBytesOf(stored, keyLength);
    let old = found;
    if (old !== 0 && arena.recordBytes(old) === bytes && !arena.isCollection(old)) {
      domain.payloadBytes += valueLength - arena.valueLength(old);
      arena.setValueLength(old, stored);
      domain.policy.accessed(old, hash);
      return old;
    }
    if (old !== 0 && !keepsValue && this.areLarge(old, valueLength)) {
      const key = keyBytes.subarray(keyStart, keyStart + keyLength);
      return this.#replaceLarge(domain, hash, old, key, stored);
    }
    const movesBefore = this.moves;
    if (!this.#host.allocator.reserve(domain, bytes)) return 0;
    if (old !== 0 && movesBefore !== this.moves) {
      old = domain.index.find(hash, keyBytes, keyStart, keyLength, domain.number);
    }
    const ref = arena.append(keyBytes, keyStart, keyLength, stored, domain.number, STREAM_WRITES);
    if (arena.isLarge(bytes)) leaveKeyGap(arena, ref);
    if (old === 0 ? this.#host.isApplying : arena.isCopy(old)) arena.setCopy(ref, true);
    domain.addBytes(bytes);
    this.#budget.bytesWritten += bytes;
    domain.payloadBytes += keyLength + valueLength;
    if (this.#records !== undefined) this.#records.added(domain, ref);
    if (old === 0) {
      domain.index.insert(hash, ref);
      domain.policy.inserted(ref, hash);
    } else {
      inherit(arena, old, ref, keepsValue);
      this.#supersede(domain, hash, old, ref);
    }
    return ref;
  }

  /** Whether a record's value and its replacement are too large to need room for both. */
  areLarge(old: number, valueLength: number): boolean {
    const arena = this.#arena;
    return (
      arena.isLarge(valueLength) && arena.isLarge(arena.recordBytes(old) - arena.keyLength(old))
    );
  }

  /** Makes room for the difference, and then empties the old value before it allocates the new one. */
  #replaceLarge(
    domain: Domain,
    hash: number,
    old: number,
    key: Uint8Array,
    stored: number,
  ): number {
    const { allocator } = this.#host;
    const bytes = placeBytesOf(stored, key.length);
    if (!allocator.reserveInsteadOf(domain, bytes, old)) return 0;
    const find = (): number => domain.index.find(hash, key, 0, key.length, domain.number);
    const place = (length: number): number =>
      this.place(domain, hash, find(), key, 0, key.length, length, false);
    return allocator.asReserved(() => {
      if (place(0) === 0) return 0;
      const ref = place(stored);
      if (ref === 0 && find() !== 0) this.remove(domain, find());
      return ref;
    });
  }

  #supersede(domain: Domain, hash: number, old: number, ref: number): void {
    const arena = this.#arena;
    domain.index.replace(hash, old, ref);
    domain.policy.relocated(old, ref);
    const oldBytes = arena.recordBytes(old);
    domain.resized(arena, ref, oldBytes, arena.recordBytes(ref));
    domain.policy.accessed(ref, hash);
    domain.addBytes(-oldBytes);
    domain.payloadBytes -= payloadOf(arena, old);
    if (this.#records !== undefined) this.#records.removed(domain, old);
    this.#free(old);
  }

  remove(domain: Domain, ref: number): void {
    const hash = this.#host.hash.ofRecord(this.#arena, ref);
    domain.index.remove(hash, ref);
    if (domain.isRemainder) {
      domain.addBytes(-this.#arena.recordBytes(ref));
      this.#free(ref);
    } else {
      this.#discard(domain, ref, hash);
    }
  }

  expire(domain: Domain, ref: number, isToWrite = false): void {
    if (!isToWrite && this.#awaitsPrimary(domain, ref)) return;
    if (domain.isRemainder) {
      this.remove(domain, ref);
      return;
    }
    const arena = this.#arena;
    if (arena.hasDeadline(ref) && arena.deadline(ref) <= this.#host.nowMs) {
      domain.expired++;
      this.removeAndNotify(domain, ref, 'expired');
    } else {
      domain.expiredFields += timedFields(arena, ref);
      this.removeAndNotify(domain, ref, 'emptied');
    }
  }

  /**
   * A frozen shard cannot tell its replicas of a removal, and just after a switchover the former primary has not
   * marked its records as copies yet.
   */
  #awaitsPrimary(domain: Domain, ref: number): boolean {
    const arena = this.#arena;
    if (!isReplicatedInParts(arena, ref)) return false;
    if (arena.isCopy(ref) || domain.isRemainder) return arena.isCopy(ref);
    if (
      this.#isOwn?.(domain, arena.octets(ref), arena.keyStart(ref), arena.keyLength(ref)) === false
    )
      domain.policy.disown?.(ref);
    return arena.isCopy(ref);
  }

  removeAndNotify(domain: Domain, ref: number, reason: RemovalReason): void {
    const arena = this.#arena;
    this.#onRemoval?.(domain, arena.octets(ref), arena.keyStart(ref), arena.keyLength(ref), reason);
    this.remove(domain, ref);
  }

  /** Takes an unindexed record out of the accounts and frees it. */
  #discard(domain: Domain, ref: number, hash: number): void {
    const arena = this.#arena;
    domain.policy.removed(ref, hash);
    domain.addBytes(-arena.recordBytes(ref));
    domain.payloadBytes -= payloadOf(arena, ref);
    if (arena.deadline(ref) !== 0) domain.countVolatile(arena, ref, -1);
    if (this.#records !== undefined) this.#records.removed(domain, ref);
    this.#free(ref);
  }

  #free(ref: number): void {
    const arena = this.#arena;
    if (arena.isCollection(ref)) this.#host.collections.release(ref);
    arena.free(ref);
  }
}
