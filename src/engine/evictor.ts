/** Chooses the domain and the record to evict, and evicts it. The allocator decides how much. */
import type { Arena } from './arena.ts';
import { coldestDatabase } from './coldest-database.ts';
import type { Crowding } from './crowding.ts';
import { mostEvictable, type Domain } from './domain.ts';
import type { MemoryBudget } from './memory-budget.ts';
import type { MemoryClaim } from './memory-claim.ts';
import type { UnpinnedVictims } from './unpinned-victims.ts';

/** Limit on replica records skipped in search of a victim for a replicated write. */
const COPIES_SKIPPED_MAX = 100;
/** Evicted at a time in place of a writer's tenant, because choosing that victim scans all tenants. */
const INSTEAD_BYTES = 64 * 1024;

export interface EvictorParts {
  /** Has the claim of the running request. */
  readonly host: { readonly context: { readonly claim: MemoryClaim } };
  /** Whether the current write is replicated. */
  readonly engine: { readonly isApplying: boolean };
  readonly arena: Arena;
  readonly budget: MemoryBudget;
  readonly domains: ReadonlyArray<Domain | undefined>;
  readonly unpinned: UnpinnedVictims;
  /** Removes a record that a policy has chosen. */
  readonly evict: (domain: Domain, ref: number) => void;
}

export class Evictor {
  readonly #parts: EvictorParts;
  readonly #crowding: Crowding;

  constructor(parts: EvictorParts, crowding: Crowding) {
    this.#parts = parts;
    this.#crowding = crowding;
  }

  /** An account at its limit evicts its own keys. A full node evicts from the heaviest tenant. */
  victimFor(domain: Domain, bytes: number): Domain {
    const { engine, host } = this.#parts;
    const { account } = domain;
    const payer =
      !engine.isApplying && account.isFullFor(bytes)
        ? undefined
        : this.#crowding.otherVictimFor(account.top, bytes, engine.isApplying);
    return payer ?? account.victimFor(domain, bytes, host.context.claim.heldBytes);
  }

  /** A replicated write may evict this node's own keys from any tenant. It overdraws for a locked one. */
  evictForCopy(bytes: number): boolean {
    const { budget, domains, engine } = this.#parts;
    const domain = engine.isApplying ? mostEvictable(domains) : undefined;
    if (domain === undefined) return false;
    const locked = domains.find(
      (it) => it?.isLocked === true && repayableBytesOf(it) > domain.evictableBytes,
    );
    if (locked === undefined || !budget.mayOverdraw(bytes)) return this.evictOne(domain, true);
    locked.isOwing = true;
    return false;
  }

  /** Evicts a little from another tenant, in place of one that cannot pay. Returns whether it did. */
  evictBeside(writer: Domain['account']): boolean {
    const victim = this.#crowding.victimBeside(writer);
    if (victim === undefined) return false;
    const bytesBefore = victim.account.bytes;
    this.evictBytes(victim, INSTEAD_BYTES);
    return victim.account.bytes < bytesBefore;
  }

  evictBytes(domain: Domain, bytes: number): boolean {
    const { account } = domain;
    const target = account.bytes - bytes;
    let hasAny = true;
    while (account.bytes > target && hasAny) hasAny = this.evictOne(domain, true);
    return account.bytes <= target;
  }

  /** Evicts from any database of the domain's namespace. */
  evictOne(domain: Domain, isNodeFull: boolean): boolean {
    const { domains } = domain.account;
    if (domains.size === 1 || domain.isLeaving) return this.#evictFrom(domain, isNodeFull);
    const coldest = coldestDatabase(domain, this.#parts.arena);
    if (this.#evictFrom(coldest, isNodeFull)) return true;
    for (const other of domains) {
      if (other !== coldest && other.evictableBytes > 0 && this.#evictFrom(other, isNodeFull))
        return true;
    }
    return false;
  }

  #evictFrom(domain: Domain, isNodeFull: boolean): boolean {
    if (domain.policyName === 'noeviction' || domain.isLocked) return false;
    const { arena, budget, engine, evict } = this.#parts;
    // The policy may find out that its records have become copies.
    const chosen =
      this.#unadopted(domain) ||
      domain.policy.victim(engine.isApplying ? COPIES_SKIPPED_MAX : Infinity) ||
      this.#unadopted(domain);
    const victim = chosen === 0 ? 0 : this.#unpinned(domain, chosen);
    if (victim === 0) return false;
    domain.countEviction(isNodeFull);
    if (isNodeFull) budget.liveBytesPromised = 0;
    this.#parts.host.context.claim.evicted(domain, arena.recordBytes(victim));
    evict(domain, victim);
    return true;
  }

  /** A victim, or 0 unless the policy has yet to adopt most of the domain's own records. */
  #unadopted(domain: Domain): number {
    const { unadoptedBytes } = domain;
    if (unadoptedBytes === 0 || 2 * unadoptedBytes < domain.evictableBytes) return 0;
    const { claim } = this.#parts.host.context;
    claim.pinCommandKeys();
    return this.#parts.unpinned.sample(domain, claim.pins);
  }

  #unpinned(domain: Domain, chosen: number): number {
    const { claim } = this.#parts.host.context;
    claim.pinCommandKeys();
    if (claim.pins.count === 0) return chosen;
    const victim = this.#parts.unpinned.replace(domain, chosen, claim.pins);
    claim.hasSpared ||= victim === 0;
    return victim;
  }
}

/** In all databases of the domain's namespace. */
export const evictableBytesOf = ({ account, evictableBytes, policyName }: Domain): number =>
  account.domains.size === 1 || policyName === 'noeviction'
    ? evictableBytes
    : account.evictableBytes;

export const repayableBytesOf = (domain: Domain): number =>
  evictableBytesOf(domain) + domain.withheldEvictableBytes;
