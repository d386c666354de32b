/**
 * Active expiry of hash fields, during housekeeping, guided by the earliest field expiry of each
 * arena page. Expired fields are hidden until they are removed.
 */
import type { Arena } from './arena.ts';
import type { Collections } from './collections/index.ts';
import type { Domain } from './domain.ts';
import type { EngineOptions } from './engine-options.ts';
import { LOCKED_RETRY_MS, type ExpirySweep } from './expiry-sweep.ts';
import { WORK_BYTES_PER_RECORD, type HousekeepingJob } from './housekeeping.ts';
import { nextFieldMs } from './timed-root.ts';

/** Cost of skipping a record. */
const WORK_BYTES_PER_SKIP = 8;

export interface FieldSweepParts {
  readonly arena: Arena;
  readonly collections: Collections;
  /** Provides the current time and the paused state. */
  readonly sweep: ExpirySweep;
  readonly domainOf: (ref: number) => Domain;
  /** Removes a record that has expired as a whole. */
  readonly expire: (domain: Domain, ref: number) => void;
  readonly options: Pick<EngineOptions, 'isOwn' | 'onFieldsExpired'>;
}

export class FieldSweep implements HousekeepingJob {
  readonly #parts: FieldSweepParts;

  constructor(parts: FieldSweepParts) {
    this.#parts = parts;
  }

  get isBehind(): boolean {
    const { arena, sweep } = this.#parts;
    return !sweep.isPaused && (arena.deadlines.fields?.earliestMs ?? Infinity) <= sweep.nowMs;
  }

  run(budgetBytes: number): number {
    const { arena, sweep } = this.#parts;
    let passed = 0;
    while (passed < budgetBytes && this.isBehind) {
      const page = arena.deadlines.fields?.pageDue(sweep.nowMs) ?? -1;
      if (page === -1) break;
      passed += this.#sweepPage(page, budgetBytes - passed);
    }
    return passed;
  }

  /** Expires fields of the page's first hash that is due, if any. Returns the work done. */
  #sweepPage(page: number, budgetBytes: number): number {
    const { arena, sweep, domainOf } = this.#parts;
    const { deadlines } = arena;
    let work = WORK_BYTES_PER_RECORD;
    let earliestMs = Infinity;
    const first = deadlines.firstOf(page);
    const end = Math.min(deadlines.endOf(page), arena.endOf(arena.segmentOf(first)));
    for (let ref = first; ref < end; ref += arena.placeBytes(ref) >>> 3) {
      work += WORK_BYTES_PER_SKIP;
      if (arena.isDead(ref) || !arena.isCollection(ref)) continue;
      const nextMs = nextFieldMs(arena, ref);
      if (nextMs > sweep.nowMs) earliestMs = Math.min(earliestMs, nextMs);
      else if (domainOf(ref).isLocked) {
        earliestMs = Math.min(earliestMs, sweep.nowMs + LOCKED_RETRY_MS);
        deadlines.fields?.postpone(page);
      }
      // A replica's hash is indexed again when this node becomes its primary; see `adopt`.
      else if (this.#isOwn(ref)) return work + this.#expire(ref, budgetBytes);
    }
    deadlines.fields?.setEarliest(page, earliestMs);
    return work;
  }

  /** Whether this node is the record's primary and the record has not been flushed. */
  #isOwn(ref: number): boolean {
    const { arena, domainOf, options } = this.#parts;
    const domain = domainOf(ref);
    if (arena.isCopy(ref) || domain.isRemainder) return false;
    const octets = arena.octets(ref);
    return options.isOwn?.(domain, octets, arena.keyStart(ref), arena.keyLength(ref)) ?? true;
  }

  /** May move records. */
  #expire(ref: number, budgetBytes: number): number {
    const { arena, collections, sweep, domainOf, expire, options } = this.#parts;
    const domain = domainOf(ref);
    if (arena.isExpired(ref, sweep.nowMs)) {
      expire(domain, ref);
      return WORK_BYTES_PER_RECORD;
    }
    const { hash } = collections;
    hash.edit(domain, ref);
    const count = hash.expire(Math.ceil(budgetBytes / WORK_BYTES_PER_RECORD));
    const left = hash.close();
    domain.expiredFields += count;
    options.onFieldsExpired?.(domain, left);
    return count * WORK_BYTES_PER_RECORD;
  }
}
