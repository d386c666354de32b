/**
 * Assigns the numbers that identify domains in record headers. A flushed domain gets a new number,
 * and its former records keep the old one until they are freed.
 *
 * Invariants: a number belongs to one domain at a time. An id, by which the engine's owner knows a
 * domain, stays reserved until all records of the removed domain are freed.
 */
import { invariant } from '../base/runtime/index.ts';
import { DOMAIN_MAX } from './record-sizes.ts';
import type { Domain } from './domain.ts';

/** Extra numbers for flushes that are in progress. */
const SPARE_NUMBERS = 64;
const NO_NUMBER = -1;

export class DomainNumbers {
  /** Indexed by number. Gaps are reused first. */
  readonly domains: Array<Domain | undefined> = [];
  readonly #ids = new Set<number>();
  readonly #free: number[] = [];

  isFree(id: number): boolean {
    return !this.#ids.has(id);
  }

  takeId(id: number): void {
    invariant(Number.isInteger(id) && id >= 0 && id <= DOMAIN_MAX, 'the domain id is out of range');
    invariant(this.isFree(id), 'the domain id is in use');
    this.#ids.add(id);
  }

  /** Whether a number is left for a domain that is to be flushed. */
  get hasSpare(): boolean {
    return this.#free.length > 0 || this.domains.length <= DOMAIN_MAX + SPARE_NUMBERS;
  }

  /** Gives a domain a number that is not in use. */
  assign(domain: Domain): void {
    domain.number = this.#free.pop() ?? this.domains.length;
    this.domains[domain.number] = domain;
  }

  /** Transfers a domain's number to `successor`. */
  passOn(domain: Domain, successor: Domain): void {
    successor.number = domain.number;
    this.domains[domain.number] = successor;
    domain.number = NO_NUMBER;
  }

  /** Frees the number and the id of a domain that has no records. */
  release(domain: Domain): void {
    this.domains[domain.number] = undefined;
    this.#free.push(domain.number);
    if (domain.id >= 0) this.#ids.delete(domain.id);
    domain.number = NO_NUMBER;
  }
}
