/** The per-shard part of a heartbeat. */
import { roleOf, type ShardId, type ShardReport } from '../../../model/index.ts';
import type { Domain } from '../../../engine/index.ts';
import { RecentRates } from '../../stats/recent-rate.ts';
import type { Routing } from '../../routing/routing.ts';
import type { Replication } from '../../replication/index.ts';

/** A copy's stream position and lag. */
export type ShardProgress = Pick<
  ShardReport,
  | 'epoch'
  | 'offset'
  | 'isCaughtUp'
  | 'isLacking'
  | 'lagBytes'
  | 'lagMs'
  | 'copiedBytes'
  | 'copyTotalBytes'
  | 'bytesAWrite'
>;

export interface ReportedParts {
  readonly node: { readonly suspensions: { keysAddedIn(shard: ShardId): number } };
  readonly routing: Routing;
  readonly states: {
    readonly replication: Replication;
    progressOf(shard: ShardId): ShardProgress;
  };
  readonly freezes: { frozenBy(shard: ShardId): number | undefined };
  readonly sizes: {
    bytes(shard: ShardId): number;
    items(shard: ShardId): number;
    itemsLed(domain: Domain): number;
  };
}

export class ShardReports {
  readonly #parts: ReportedParts;
  readonly #rates = new RecentRates();
  readonly #writeRates = new RecentRates();

  constructor(parts: ReportedParts) {
    this.#parts = parts;
  }

  next(nowUs: number): ShardReport[] {
    const { node, routing, states, freezes, sizes } = this.#parts;
    const reports: ShardReport[] = [];
    for (const shard of routing.map.shards) {
      const role = roleOf(shard, routing.self);
      if (role === undefined) continue;
      const writes = states.replication.held(shard.id)?.writes ?? 0;
      const progress = states.progressOf(shard.id);
      // No spreads: they would take most of the time of an idle node's heartbeat.
      reports.push({
        shard: shard.id,
        role,
        epoch: progress.epoch,
        offset: progress.offset,
        isCaughtUp: progress.isCaughtUp,
        isLacking: progress.isLacking,
        lagBytes: progress.lagBytes,
        lagMs: progress.lagMs,
        copiedBytes: progress.copiedBytes,
        copyTotalBytes: progress.copyTotalBytes,
        bytesAWrite: progress.bytesAWrite,
        bytes: sizes.bytes(shard.id),
        items: Math.max(0, sizes.items(shard.id) - node.suspensions.keysAddedIn(shard.id)),
        opsPerSecond: this.#rates.sample(shard.id, routing.operations[shard.id], nowUs),
        // A primary counts from when it became one.
        writesPerSecond: Math.max(0, this.#writeRates.sample(shard.id, writes, nowUs)),
        frozenBy: freezes.frozenBy(shard.id),
      });
    }
    return reports;
  }
}
