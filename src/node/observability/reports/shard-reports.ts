/** The per-shard part of a heartbeat. */
import { roleOf, type ShardReport } from '../../../model/index.ts';
import type { Freezes } from '../../cluster/freezes.ts';
import { RecentRates } from './recent-rate.ts';
import type { ReplicatedShards } from '../../cluster/replicated-shards.ts';
import type { Routing } from '../../cluster/routing.ts';
import type { ShardSizes } from '../../cluster/shard-sizes.ts';

export interface ReportedParts {
  readonly routing: Routing;
  readonly states: ReplicatedShards;
  readonly freezes: Freezes;
  readonly sizes: ShardSizes;
}

export class ShardReports {
  readonly #parts: ReportedParts;
  readonly #rates = new RecentRates();
  readonly #writeRates = new RecentRates();

  constructor(parts: ReportedParts) {
    this.#parts = parts;
  }

  next(nowUs: number): ShardReport[] {
    const { routing, states, freezes, sizes } = this.#parts;
    const reports: ShardReport[] = [];
    for (const shard of routing.map.shards) {
      const role = roleOf(shard, routing.self);
      if (role === undefined) continue;
      const writes = states.replication.held(shard.id)?.writes ?? 0;
      const frozenBy = freezes.frozenBy(shard.id);
      reports.push({
        shard: shard.id,
        role,
        ...states.progressOf(shard.id),
        bytes: sizes.bytes(shard.id),
        items: sizes.items(shard.id),
        opsPerSecond: this.#rates.sample(shard.id, routing.operations[shard.id], nowUs),
        // A primary counts from when it became one.
        writesPerSecond: Math.max(0, this.#writeRates.sample(shard.id, writes, nowUs)),
        ...(frozenBy === undefined ? {} : { frozenBy }),
      });
    }
    return reports;
  }
}
