/** Runs eviction policy changes incrementally, one domain at a time. */
import type { Arena } from './arena.ts';
import type { Domain } from './domain.ts';
import { WORK_BYTES_PER_RECORD, type HousekeepingJob } from './housekeeping.ts';
import { PolicyChange } from './policy-change.ts';
import type { EvictionPolicy, PolicyName } from './policy/index.ts';

/** Limit on nested changes, for a domain whose policy is changed repeatedly. */
const DEPTH_MAX = 4;
/** With fewer victims than one in this many keys, the search in `PolicyChange` sometimes fails. */
const RARE = 256;
const UNCOVERED_BUCKETS = 64;

export class PolicyChanges implements HousekeepingJob {
  readonly #domains: Domain[] = [];
  readonly #arena: Arena;
  readonly #hashOf: (ref: number) => number;

  constructor(arena: Arena, hashOf: (ref: number) => number) {
    this.#arena = arena;
    this.#hashOf = hashOf;
  }

  get isBehind(): boolean {
    return this.#domains.length > 0;
  }

  begin(domain: Domain, to: EvictionPolicy, policyName: PolicyName): void {
    const { policy } = domain;
    if (policy instanceof PolicyChange && policy.depth >= DEPTH_MAX) {
      while (domain.policy === policy) this.#step(domain, policy);
    }
    const mayEvict = (ref: number): boolean => domain.evictsAnyKey || this.#arena.hasDeadline(ref);
    const change = new PolicyChange(domain.policy, to, domain.index, this.#hashOf, mayEvict);
    domain.setPolicy(change, policyName);
    if (!this.#domains.includes(domain)) this.#domains.push(domain);
  }

  /** Completes the change of a domain that has no records left. */
  settle(domain: Domain): void {
    const at = this.#domains.indexOf(domain);
    if (at !== -1) this.#domains.splice(at, 1);
    const { policy } = domain;
    if (!(policy instanceof PolicyChange)) return;
    policy.clear();
    domain.policy = policy.to;
  }

  run(budgetBytes: number): number {
    let passed = 0;
    while (passed < budgetBytes && this.#domains.length > 0) {
      const [domain] = this.#domains;
      const { policy } = domain;
      if (policy instanceof PolicyChange) {
        passed += (this.#step(domain, policy) + 1) * WORK_BYTES_PER_RECORD;
      }
    }
    return passed;
  }

  /**
   * Advances the change of a payer's domain whose few victims a search may miss, although they count as
   * evictable. Returns false if there is none.
   */
  uncoverVictims(mayPay: (domain: Domain) => boolean): boolean {
    const domain = this.#domains.find(
      (it) =>
        !it.evictsAnyKey &&
        it.evictableBytes > 0 &&
        it.volatileItems * RARE < it.items &&
        mayPay(it),
    );
    for (let left = UNCOVERED_BUCKETS; left > 0 && domain?.policy instanceof PolicyChange; left--)
      this.#step(domain, domain.policy);
    return domain !== undefined;
  }

  #step(domain: Domain, change: PolicyChange): number {
    // It may have been completed by the search for a victim.
    const found = change.isDone ? 0 : change.step();
    if (change.isDone) {
      this.#domains.splice(this.#domains.indexOf(domain), 1);
      domain.policy = change.to;
    }
    return found;
  }
}
