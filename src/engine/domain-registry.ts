/**
 * The life cycle of an engine's domains: creation, policy changes and removal. The last two are
 * incremental, and finish in the housekeeping jobs `policyChanges` and `removal`.
 */
import { invariant } from '../base/runtime/index.ts';
import type { DomainAccount } from './domain-account.ts';
import { DomainNumbers } from './domain-numbers.ts';
import { DomainPolicies, type RecordMemory } from './domain-policies.ts';
import { DomainRemoval } from './domain-removal.ts';
import { Domain } from './domain.ts';
import type { EngineOptions } from './engine-options.ts';
import { KeyIndex } from './key-index.ts';
import { PolicyChanges } from './policy-changes.ts';
import type { PolicyName } from './policy/index.ts';

interface RegistryListener {
  /** Removes one record of a removed or flushed domain. */
  readonly removeRecord: (domain: Domain, ref: number) => void;
  /** Called before a domain's number becomes free for another. */
  readonly onRelease: (number: number) => void;
}

export class DomainRegistry {
  readonly #numbers = new DomainNumbers();
  /** Indexed by the number in a record's header. */
  readonly domains: ReadonlyArray<Domain | undefined> = this.#numbers.domains;
  readonly removal: DomainRemoval;
  readonly policyChanges: PolicyChanges;
  readonly #memory: RecordMemory;
  readonly #policies: DomainPolicies;
  readonly #records: EngineOptions['records'];
  readonly #onRelease: RegistryListener['onRelease'];

  constructor(
    memory: RecordMemory,
    options: Pick<EngineOptions, 'random' | 'isOwn' | 'records'>,
    { removeRecord, onRelease }: RegistryListener,
  ) {
    const { arena, hash } = memory;
    this.#memory = memory;
    this.#records = options.records;
    this.#onRelease = onRelease;
    this.#policies = new DomainPolicies(memory, this.domains, options);
    this.policyChanges = new PolicyChanges(arena, (ref) => hash.ofRecord(arena, ref));
    this.removal = new DomainRemoval(arena, this.#numbers, removeRecord, (domain) =>
      this.#release(domain),
    );
  }

  add(id: number, policyName: PolicyName, account: DomainAccount, nowMs: number): Domain {
    this.#numbers.takeId(id);
    const index = this.#newIndex();
    const policy = this.#policies.create(policyName, nowMs);
    const domain = new Domain(id, index, policy, policyName, account, this.#records);
    account.open(domain);
    this.#numbers.assign(domain);
    return domain;
  }

  isFree(id: number): boolean {
    return this.#numbers.isFree(id);
  }

  /** The domain of a live record, which must not be a part of a collection. */
  domainOf(ref: number): Domain {
    const domain = this.domains[this.#memory.arena.domain(ref)];
    invariant(domain !== undefined, 'a live record has no domain');
    return domain;
  }

  setPolicy(domain: Domain, policyName: PolicyName, nowMs: number): void {
    if (domain.policyName === policyName) return;
    const policy = this.#policies.create(policyName, nowMs);
    this.policyChanges.begin(domain, policy, policyName);
  }

  /** Empties a domain at once, and queues its records for removal. */
  flushLazily(domain: Domain): void {
    this.removal.takeRecords(domain, this.#newIndex());
    // A script can flush a few keys thousands of times.
    this.removal.reclaim();
  }

  remove(domain: Domain): void {
    invariant(this.domains[domain.number] === domain, 'the domain is not in this engine');
    this.removal.add(domain);
  }

  #release(domain: Domain): void {
    invariant(domain.bytes === 0, 'an empty domain still has bytes');
    this.policyChanges.settle(domain);
    domain.close();
    this.#onRelease(domain.number);
    this.#numbers.release(domain);
  }

  #newIndex(): KeyIndex {
    const { arena, hash, tables } = this.#memory;
    return new KeyIndex(arena, hash, tables);
  }
}
