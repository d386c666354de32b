/** Incrementally frees the records of removed and flushed domains, one domain at a time. */
import { invariant } from '../base/runtime/index.ts';
import type { Arena } from './arena.ts';
import { DomainAccount } from './domain-account.ts';
import type { DomainNumbers } from './domain-numbers.ts';
import type { Domain } from './domain.ts';
import { WORK_BYTES_PER_RECORD, type HousekeepingJob } from './housekeeping.ts';
import type { KeyIndex } from './key-index.ts';
import { createPolicy } from './policy/index.ts';

/** Work budget per write. */
const RECLAIM_WORK_BYTES = 16 * WORK_BYTES_PER_RECORD;

export class DomainRemoval implements HousekeepingJob {
  readonly #arena: Arena;
  readonly #numbers: DomainNumbers;
  readonly #remove: (domain: Domain, ref: number) => void;
  readonly #done: (domain: Domain) => void;
  /** FIFO queue. */
  readonly #domains: Domain[] = [];
  /** Scan cursor in the first domain. */
  #cursor = 0;
  readonly #found: number[] = [];

  /**
   * @param remove removes one record
   * @param done called when a domain has become empty
   */
  constructor(
    arena: Arena,
    numbers: DomainNumbers,
    remove: (domain: Domain, ref: number) => void,
    done: (domain: Domain) => void,
  ) {
    this.#arena = arena;
    this.#numbers = numbers;
    this.#remove = remove;
    this.#done = done;
  }

  get isBehind(): boolean {
    return this.#domains.length > 0;
  }

  /** Bytes still held by the queued domains. */
  get bytes(): number {
    let bytes = 0;
    for (const domain of this.#domains) bytes += domain.bytes;
    return bytes;
  }

  add(domain: Domain): void {
    invariant(!domain.isLeaving, 'the domain is already being removed');
    domain.isLeaving = true;
    this.#domains.push(domain);
  }

  /** Flushes a domain: queues its records for removal and gives it the empty `index`. */
  takeRecords(domain: Domain, index: KeyIndex): void {
    while (!this.#numbers.hasSpare) this.#finishFirst();
    // These records need no eviction order.
    const policy = createPolicy('noeviction', this.#arena, 0);
    const remainder = domain.detachRecords(index, policy, new DomainAccount());
    this.#numbers.passOn(domain, remainder);
    this.#numbers.assign(domain);
    this.add(remainder);
  }

  /** Frees some records, so that live ones need not be evicted. False if there are none. */
  reclaim(): boolean {
    return this.run(RECLAIM_WORK_BYTES) > 0;
  }

  /** Each bucket costs as much as one record, so empty ones use up the budget too. */
  run(budgetBytes: number): number {
    let passed = 0;
    while (passed < budgetBytes && this.#domains.length > 0) {
      const found = this.#step(this.#domains[0]);
      passed += (found + 1) * WORK_BYTES_PER_RECORD;
    }
    return passed;
  }

  #finishFirst(): void {
    const [first] = this.#domains;
    while (first === this.#domains[0]) this.#step(first);
  }

  /** Removes the records of the next bucket and returns their count. */
  #step(domain: Domain): number {
    const found = this.#found;
    found.length = 0;
    this.#cursor = domain.index.scan(this.#cursor, this.#visit);
    for (const ref of found) this.#remove(domain, ref);
    if (domain.items === 0) {
      this.#domains.shift();
      this.#cursor = 0;
      this.#done(domain);
    }
    return found.length;
  }

  readonly #visit = (ref: number): void => {
    this.#found.push(ref);
  };
}
