/**
 * Estimates each tenant's workload from the operations that are sampled for hot keys anyway. Pure.
 *
 * Skew is measured as the probability that two operations use the same key. Keys from the start of
 * a period are compared with those from its second half, so a write that follows its own read does
 * not count as skew. The numbers of tenants and key ids are limited.
 */
import { WORKLOAD_TENANTS_MAX, type Workload } from '../../../model/index.ts';
import { KEY_LENGTH_MAX } from '../../../engine/index.ts';
import type { Call } from '../../exec/call.ts';
import type { Command } from '../../exec/command.ts';
import type { CommandGroup } from '../../request/groups.ts';

const EARLY_SAMPLES_MAX = 256;
const COLLECTION_GROUPS = new Set<CommandGroup>(['hash', 'list', 'set', 'sorted-set', 'stream']);

/** Sums over one period. A sample counts for the operations that it stands for. */
class Sums {
  reads = 0;
  writes = 0;
  leases = 0;
  collections = 0;
  values = 0;
  valueBytes = 0;
  valueSquares = 0;
  stores = 0;
  ttls = 0;
  ttlLogarithms = 0;
  /** How often each key id occurs among the early samples. */
  readonly early = new Map<number, number>();
  earlySamples = 0;
  pairs = 0;
  repeats = 0;
}

export class WorkloadSample {
  readonly #byTenant = new Map<string, Sums>();
  /** Set in the second half of a period. */
  isComparing = false;

  /**
   * To be called after the command was executed.
   *
   * @param id of the key in the argument `index`
   * @param weight operations that this one stands for
   */
  add(
    call: Call,
    command: Command,
    index: number,
    id: number,
    tenant: string,
    weight: number,
  ): void {
    const sums = this.#sumsOf(tenant);
    if (sums === undefined || command.isOfChannels) return;
    if (command.isLookup) sums.reads += weight;
    else sums.writes += weight;
    if (command.spec.group === 'lease') sums.leases += weight;
    // By the command: a queue that keeps up is empty, and so does not exist.
    if (COLLECTION_GROUPS.has(command.spec.group)) sums.collections += weight;
    this.#addKey(sums, id);

    const { engine, domain, bytes, starts, nowMs } = call;
    const length = call.length(index);
    // Unlike `find`, this does not remove an expired key.
    const ref = length > KEY_LENGTH_MAX ? 0 : engine.findCopy(domain, bytes, starts[index], length);
    if (ref === 0) return;
    const { arena } = engine;
    const isCollection = arena.isCollection(ref);
    const valueBytes = isCollection ? arena.recordBytes(ref) : arena.valueLength(ref);
    sums.values += weight;
    sums.valueBytes += weight * valueBytes;
    sums.valueSquares += weight * valueBytes * valueBytes;
    if (command.isLookup) return;
    sums.stores += weight;
    const ttlMs = arena.deadline(ref) - nowMs;
    if (ttlMs <= 0) return;
    sums.ttls += weight;
    sums.ttlLogarithms += weight * Math.log(ttlMs);
  }

  /** Ends a period of this length, and starts the next. */
  take(seconds: number): Workload[] {
    const workloads = [...this.#byTenant]
      .filter(([, { reads, writes }]) => reads + writes > 0)
      .map(([tenant, sums]) => workloadOf(tenant, sums, seconds));
    this.#byTenant.clear();
    this.isComparing = false;
    return workloads;
  }

  #sumsOf(tenant: string): Sums | undefined {
    let sums = this.#byTenant.get(tenant);
    if (sums === undefined && this.#byTenant.size < WORKLOAD_TENANTS_MAX) {
      sums = new Sums();
      this.#byTenant.set(tenant, sums);
    }
    return sums;
  }

  #addKey(sums: Sums, id: number): void {
    if (this.isComparing) {
      sums.pairs += sums.earlySamples;
      sums.repeats += sums.early.get(id) ?? 0;
    } else if (sums.earlySamples < EARLY_SAMPLES_MAX) {
      sums.earlySamples++;
      sums.early.set(id, (sums.early.get(id) ?? 0) + 1);
    }
  }
}

const ratio = (part: number, whole: number): number | null => (whole === 0 ? null : part / whole);

/** Logarithms may differ between machines in their last digit, so results are rounded. */
function workloadOf(tenant: string, sums: Sums, seconds: number): Workload {
  const operations = sums.reads + sums.writes;
  const valueBytes = ratio(sums.valueBytes, sums.values);
  const deviation = (mean: number): number =>
    Math.sqrt(Math.max(0, sums.valueSquares / sums.values - mean * mean));
  return {
    tenant,
    readsPerSecond: sums.reads / seconds,
    writesPerSecond: sums.writes / seconds,
    leaseShare: sums.leases / operations,
    collectionShare: sums.collections / operations,
    valueBytes,
    valueBytesDeviation: valueBytes === null ? null : Math.round(deviation(valueBytes)),
    ttlShare: ratio(sums.ttls, sums.stores),
    ttlMs: sums.ttls === 0 ? null : Math.round(Math.exp(sums.ttlLogarithms / sums.ttls)),
    repeatChance: ratio(sums.repeats, sums.pairs),
  };
}
