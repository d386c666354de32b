/**
 * What one request may ask of the allocator: the keys that must not be evicted until it ends, the
 * memory that it has reserved, and whether it may use the headroom.
 *
 * A reservation is a guarantee. Writes within it evict what they can, and succeed even if that is not
 * enough, as when a limit is lowered meanwhile.
 */
import { DEFERRED_BYTES_MAX } from './capacity.ts';
import type { DomainAccount } from './domain-account.ts';
import type { Domain } from './domain.ts';
import { KeyPins, pinOf } from './key-pins.ts';

/** A large write asks for up to this much more than a transaction's estimate, for parts that it may split. */
const SPARE_BYTES = 16 * 1024;

export class MemoryClaim {
  /** Whether writes may use the headroom: see `headroom.ts`. */
  mayUseHeadroom = false;
  /**
   * Whether a transaction's memory is reserved, or a transaction or script has written. A refusal would cut
   * it in half, so a command may take all the headroom.
   */
  isSettled = false;
  /** Size of a record that the current write frees after it has allocated the replacement. */
  replacedBytes = 0;
  /** The part of the reservation that others need not leave free, because the request can evict for it. */
  unheldBytes = 0;
  /** Whether a script may yet use the keys that the reservation would evict. Each one lowers it. */
  mayPinVictims = false;
  /** The size of the collections that it has deleted while a read keeps them. */
  deletedReadBytes = 0;
  /** Writes that failed although they were allowed to use the headroom. */
  headroomFailures = 0;
  readonly pins = new KeyPins();
  /** Whether each key that is found or written is pinned. */
  isPinning = false;
  /** The current command. It pins its keys only if something is to be evicted, which is cheaper. */
  command: { pinKeys(): void } | undefined;
  /** Whether the policy has chosen a pinned key, and no other was found. */
  hasSpared = false;
  /** Set for a transaction or script: its namespace's account, and that account's initial usage. */
  account: DomainAccount | undefined;
  bytesAtStart = 0;
  /** What has been evicted or has expired in that account since, or else in that of the reservation. */
  #evictedBytes = 0;
  #reservedIn: DomainAccount | undefined;
  /** The gross usage of that account up to which writes are guaranteed. */
  #reservedUpTo = 0;
  #reservedBytes = 0;
  /** What other requests count as used while this one is suspended. */
  #bytesHeld = 0;
  /** As of its last suspension: the account's `takenBytes`, and what each database could evict. */
  #takenBytes = 0;
  readonly #evictableBytes = new Map<Domain, number>();

  /** Starts a transaction or script, whose keys and needs are known only as it runs. */
  begin(domain: Domain): void {
    const { account } = domain;
    // A short transaction would notice the iterator.
    if (account.domains.size === 1) domain.unpinnedBytes = domain.evictableBytes;
    else for (const each of account.domains) each.unpinnedBytes = each.evictableBytes;
    this.account = account;
    this.bytesAtStart = account.ownBytes;
    this.#evictedBytes = this.deletedReadBytes = 0;
    this.isPinning = true;
  }

  /** @param bytes the key's size if its policy could evict it, else 0 */
  pin(domain: Domain, hash: number, bytes: number): void {
    const { pins } = this;
    const bytesBefore = pins.bytes;
    pins.add(pinOf(domain, hash), bytes);
    domain.unpinnedBytes -= pins.bytes - bytesBefore;
    if (this.mayPinVictims) this.#reservedUpTo -= pins.bytes - bytesBefore;
  }

  /** The size of the pinned keys, with what a transaction or script has added and removed. */
  get pinnedBytes(): number {
    const { account, pins } = this;
    if (account === undefined) return pins.bytes;
    const addedBytes = this.#grossBytes(account) - this.bytesAtStart;
    return Math.min(account.ownBytes, pins.bytes + addedBytes);
  }

  /** The part of that which the current write does not replace. */
  get keptBytes(): number {
    return Math.max(0, this.pinnedBytes - this.replacedBytes);
  }

  /** What it keeps from eviction. For a single command, that includes what it has added so far. */
  get heldBytes(): number {
    if (this.account !== undefined) {
      const { evictableBytes } = this.account;
      return evictableBytes - this.unpinnedOf(evictableBytes);
    }
    const account = this.#reservedIn;
    if (account === undefined) return this.pins.bytes;
    const bytesBefore = this.#reservedUpTo - this.#reservedBytes;
    return this.pins.bytes + Math.max(0, this.#grossBytes(account) - bytesBefore);
  }

  /** The part of what its namespace's policy could evict that is neither pinned nor written by it. */
  unpinnedOf(evictableBytes: number): number {
    if (this.account === undefined) return Math.max(0, evictableBytes - this.pins.bytes);
    let bytes = 0;
    for (const { unpinnedBytes } of this.account.domains) bytes += Math.max(0, unpinnedBytes);
    return Math.min(evictableBytes, bytes);
  }

  /** The account's usage if no room had been made, so that it moves only with the request's own changes. */
  #grossBytes(account: DomainAccount): number {
    return account.ownBytes + this.#evictedBytes;
  }

  /** Call when a record is evicted, or removed by active expiry. */
  evicted(domain: Domain, bytes: number): void {
    if (domain.account !== (this.account ?? this.#reservedIn)) return;
    this.#evictedBytes += bytes;
    domain.unpinnedBytes -= bytes;
  }

  /** Call after a flush. What the request could have evicted counts as evicted. */
  flushed(domains: readonly Domain[]): void {
    if (this.account === undefined) return;
    for (const domain of domains) this.evicted(domain, Math.max(0, domain.unpinnedBytes));
  }

  /** Call before anything is evicted. */
  pinCommandKeys(): void {
    const { command } = this;
    this.command = undefined;
    command?.pinKeys();
  }

  reserve(account: DomainAccount, bytes: number): void {
    if (this.covers(account, bytes)) return;
    if (this.account === undefined) this.#evictedBytes = 0;
    this.#reservedIn = account;
    this.#reservedUpTo = this.#grossBytes(account) + bytes;
    this.#reservedBytes = bytes;
  }

  /** Gives up a reservation that nothing has used yet. */
  cancel(): void {
    this.#reservedIn = undefined;
  }

  /** The account's size when a transaction or script began, or before a single command freed anything. */
  bytesBeforeIn(account: DomainAccount): number {
    if (account === this.account) return this.bytesAtStart;
    if (account !== this.#reservedIn) return account.ownBytes;
    const bytesBefore = this.#reservedUpTo - this.#reservedBytes - this.#evictedBytes;
    return Math.max(account.ownBytes, bytesBefore);
  }

  /** True for a transaction or script from its first write on. */
  get hasReserved(): boolean {
    return this.#reservedIn !== undefined;
  }

  get reservedBytes(): number {
    return this.#reservedIn === undefined ? 0 : this.#reservedBytes;
  }

  covers(account: DomainAccount, bytes: number): boolean {
    if (account !== this.#reservedIn) return false;
    const spareBytes = bytes > DEFERRED_BYTES_MAX ? SPARE_BYTES : 0;
    return this.#grossBytes(account) + bytes - spareBytes <= this.#reservedUpTo;
  }

  /** Other requests count the unused reservation as used while this one is suspended. */
  setSuspended(isSuspended: boolean, node: { reservedBytes: number }): void {
    if (isSuspended) this.#noteShards();
    else this.#followShards();
    const account = this.#reservedIn;
    if (account === undefined) return;
    // What it has freed is withheld from them anyway.
    const usedBytes = Math.max(this.#grossBytes(account), this.account ? this.bytesAtStart : 0);
    const leftBytes = Math.min(this.#reservedBytes, this.#reservedUpTo - usedBytes);
    const change = (isSuspended ? Math.max(0, leftBytes - this.unheldBytes) : 0) - this.#bytesHeld;
    this.#bytesHeld += change;
    account.top.reservedBytes += change;
    node.reservedBytes += change;
  }

  #noteShards(): void {
    this.#takenBytes = (this.account ?? this.#reservedIn)?.takenBytes ?? 0;
    for (const domain of this.account?.domains ?? [])
      this.#evictableBytes.set(domain, domain.evictableBytes);
  }

  /** The node may have taken or handed over another shard of the namespace. That is not the request's doing. */
  #followShards(): void {
    const gainedBytes = ((this.account ?? this.#reservedIn)?.takenBytes ?? 0) - this.#takenBytes;
    this.bytesAtStart += gainedBytes;
    this.#reservedUpTo += gainedBytes;
    for (const [domain, bytes] of this.#evictableBytes)
      if (gainedBytes !== 0) domain.unpinnedBytes += domain.evictableBytes - bytes;
    this.#evictableBytes.clear();
  }

  end(): void {
    this.mayUseHeadroom = this.isSettled = this.isPinning = this.hasSpared = false;
    this.mayPinVictims = false;
    this.command = this.account = this.#reservedIn = undefined;
    this.unheldBytes = this.deletedReadBytes = 0;
    this.pins.clear();
  }
}
