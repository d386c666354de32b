/**
 * Detects when this node stops seeing all changes to the keys that its clients have read. Pure.
 *
 * A client-side cache keeps a value until it is invalidated. A node sends invalidations for its own
 * writes and for those that it replicates. When a shard moves away, the lease expires or a replica
 * falls behind, the node would miss changes, so its clients must flush their caches.
 */
import {
  ledSince,
  roleOf,
  splitsBetween,
  type Epoch,
  type NodeId,
  type Shard,
  type ShardId,
} from '../../model/index.ts';

/** How completely a node sees the changes of a shard. */
const COVERAGE = Object.freeze({
  /** Not at all, or too late. */
  none: 0,
  /** With a delay within the staleness limit. */
  copy: 1,
  /** Immediately, as the primary with a lease. */
  primary: 2,
});

/** The clients that may have stale values. Only those that opted in read from replicas. */
type StaleClients = 'all' | 'replica readers' | 'none';

export const isAmong = (
  stale: StaleClients,
  client: { isToReplica: boolean; route: { readonlyMode: boolean } },
): boolean => stale === 'all' || client.isToReplica || client.route.readonlyMode;

/** The node state that `TrackingCoverage` reads. */
export interface CoverageHost {
  readonly self: NodeId;
  isOpenAt(nowUs: number): boolean;
  /** The lease's expiry, on the monotonic clock. */
  leaseUntilUs(): number;
  /** How long ago the replica was last in sync with its primary. */
  lagMsOf(shard: ShardId): number;
  /** The staleness limit for replica reads. */
  readonly staleMsMax: number;
}

export class TrackingCoverage {
  readonly #host: CoverageHost;
  /** Each shard's level and epoch at the last check. */
  #known = new Map<ShardId, { readonly coverage: number; readonly epoch: Epoch }>();
  /** The shards of the last map checked, and those in which this node has a role. */
  #shards: readonly Shard[] = [];
  #own: readonly Shard[] = [];

  constructor(host: CoverageHost) {
    this.#host = host;
  }

  /** Returns the clients to flush. To be called with each map, and periodically. */
  tick(shards: readonly Shard[], nowUs: number): StaleClients {
    const isOpen = this.#host.isOpenAt(nowUs);
    let stale: StaleClients = 'none';
    // Shards without a role here cannot change level until the map changes.
    const isSame = shards === this.#shards;
    if (!isSame) {
      const { self } = this.#host;
      for (const [whole, parts] of splitsBetween(this.#shards, shards)) {
        const known = this.#known.get(whole.id);
        if (known !== undefined) for (const { id } of parts) this.#known.set(id, known);
      }
      this.#shards = shards;
      this.#own = shards.filter((shard) => roleOf(shard, self) !== undefined);
    }
    const scanned = isSame ? this.#own : shards;
    for (const shard of scanned) {
      const { id } = shard;
      const epoch = ledSince(shard);
      const coverage = this.#coverageOf(shard, isOpen, nowUs);
      const before = this.#known.get(id);
      if (before?.coverage === coverage && before.epoch === epoch) continue;
      this.#known.set(id, { coverage, epoch });
      if (before === undefined) continue;
      // If the epoch has changed, another node may have been the primary in between.
      const wasPrimary = before.coverage === COVERAGE.primary;
      if (wasPrimary) stale = 'all';
      else if (coverage < before.coverage && stale === 'none') stale = 'replica readers';
    }
    return stale;
  }
  #coverageOf(shard: Shard, isOpen: boolean, nowUs: number): number {
    const { self, staleMsMax } = this.#host;
    const role = roleOf(shard, self);
    if (role === 'primary' && isOpen) return COVERAGE.primary;
    if (role !== 'primary' && role !== 'replica') return COVERAGE.none;
    return this.staleMs(shard.id, role, nowUs) <= staleMsMax ? COVERAGE.copy : COVERAGE.none;
  }

  /** A replica's lag, or the time since a primary's lease expired. */
  staleMs(shard: ShardId, role: 'primary' | 'replica', nowUs: number): number {
    if (role === 'replica') return this.#host.lagMsOf(shard);
    return Math.max(0, (nowUs - this.#host.leaseUntilUs()) / 1000);
  }
}
