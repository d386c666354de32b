/** Samples each node's health from its heartbeats once per second. Keeps a minute, in memory. */
import type { Health, NodeId } from '../../../model/index.ts';
import type { Fleet } from '../../fleet/index.ts';

const EVERY_US = 1_000_000;
const SAMPLES_MAX = 60;
/** Fewer operations give no meaningful error rate, so earlier samples are merged in. */
const OPERATIONS_MIN = 50;
const MERGED_MAX = 10;
/** Samples that make up a node's baseline. */
const USUAL_SAMPLES = 30;
const READY_SAMPLES = 10;

interface Sample {
  readonly atUs: number;
  readonly operations: number;
  readonly errors: number;
  readonly evicted: number;
  readonly p99Us: number | null;
  readonly memory: number | null;
}

interface Followed {
  readonly bootId: string;
  counts: { readonly operations: number; readonly errors: number; readonly evicted: number };
  readonly samples: Sample[];
}

export class NodeHealths {
  readonly #byNode = new Map<NodeId, Followed>();
  #tickedAtUs = -Infinity;

  /** @returns whether a second has passed, so that new samples were taken */
  tick({ members, leaseholders }: Fleet, nowUs: number): boolean {
    if (nowUs < this.#tickedAtUs + EVERY_US) return false;
    this.#tickedAtUs = nowUs;
    for (const node of this.#byNode.keys()) if (!members.has(node)) this.#byNode.delete(node);
    for (const { record, heartbeat } of leaseholders) {
      const { measures, bootId = '', usedBytes = 0, memoryBytes = 0 } = heartbeat ?? {};
      if (measures === undefined) continue;
      const { operations, errors, evicted, p99Us } = measures;
      const counts = { operations, errors, evicted };
      let followed = this.#byNode.get(record.id);
      if (followed?.bootId !== bootId) {
        followed = { bootId, counts, samples: [] };
        this.#byNode.set(record.id, followed);
        continue;
      }
      const { counts: before, samples } = followed;
      followed.counts = counts;
      // The counters may have been reset.
      const grown = (now: number, then: number): number => (now < then ? now : now - then);
      samples.push({
        atUs: nowUs,
        operations: grown(operations, before.operations),
        errors: grown(errors, before.errors),
        evicted: grown(evicted, before.evicted),
        p99Us,
        memory: memoryBytes === 0 ? null : usedBytes / memoryBytes,
      });
      if (samples.length > SAMPLES_MAX) samples.shift();
    }
    return true;
  }

  /** Whether the node has enough samples for a baseline, or reports no measurements at all. */
  isKnown(node: NodeId): boolean {
    const followed = this.#byNode.get(node);
    return followed === undefined || followed.samples.length >= READY_SAMPLES;
  }

  /** The node's baseline health, over the last 30 seconds. */
  usual(node: NodeId): Health {
    const samples = this.#byNode.get(node)?.samples.slice(-USUAL_SAMPLES).toReversed() ?? [];
    const times = samples.flatMap(({ p99Us }) => p99Us ?? []).toSorted((one, other) => one - other);
    return healthOf(samples, times.at(Math.floor(times.length / 2)) ?? null);
  }

  /** The node's current health, from the latest samples taken after `sinceUs`. */
  now(node: NodeId, sinceUs = -Infinity): Health {
    const samples = this.#byNode.get(node)?.samples ?? [];
    const recent: Sample[] = [];
    let operations = 0;
    for (const sample of samples.toReversed()) {
      const isEnough = operations >= OPERATIONS_MIN || recent.length === MERGED_MAX;
      if (isEnough || sample.atUs <= sinceUs) break;
      recent.push(sample);
      operations += sample.operations;
    }
    return healthOf(recent, recent.at(0)?.p99Us ?? null);
  }
}

/** @param samples the newest first */
function healthOf(samples: readonly Sample[], p99Us: number | null): Health {
  const sum = (name: 'operations' | 'errors' | 'evicted'): number =>
    samples.reduce((total, sample) => total + sample[name], 0);
  const operations = sum('operations');
  const isEnough = operations >= OPERATIONS_MIN;
  return {
    errors: isEnough ? sum('errors') / operations : null,
    evictions: isEnough ? sum('evicted') / operations : null,
    p99: p99Us === null ? null : p99Us / 1000,
    memory: samples.at(0)?.memory ?? null,
  };
}
