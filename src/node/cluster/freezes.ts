/**
 * Tracks the shards that a primary blocks while the leader hands them to another node. Pure.
 *
 * Ids are revisions of the metadata store, so they order the decisions of all leaders, however late
 * one arrives. A freeze ends with a newer thaw, or with a map in which the shard has another epoch.
 * It never times out, because only the leader knows whether the handover was committed.
 */
import { roleOf, type NodeId, type Push, type ShardId, type ShardMap } from '../../model/index.ts';

interface ShardFreeze {
  lastFreezeId: number;
  lastThawId: number;
  /** The epoch of the active freeze, if any. */
  epoch: number | undefined;
}

export class Freezes {
  readonly #byShard = new Map<ShardId, ShardFreeze>();

  /** Returns whether the freeze is active. A repeated one is, and must be answered again. */
  freeze({ id, shard, epoch }: Push<'freeze'>, map: ShardMap, self: NodeId): boolean {
    const known = this.#of(shard);
    if (id < known.lastFreezeId || id <= known.lastThawId) return false;
    const entry = map.shards.at(shard);
    if (entry?.epoch !== epoch || roleOf(entry, self) !== 'primary') return false;
    known.lastFreezeId = id;
    known.epoch = epoch;
    return true;
  }

  /**
   * Returns whether a freeze has ended. An older freeze that arrives later is ignored. A thaw for
   * another epoch ends nothing, because the shard may have another primary by then.
   */
  thaw({ id, shard, epoch }: Push<'thaw'>): boolean {
    const known = this.#of(shard);
    const ends = known.epoch === epoch && id > known.lastFreezeId;
    known.lastThawId = Math.max(known.lastThawId, id);
    if (ends) known.epoch = undefined;
    return ends;
  }

  /** @returns the shards whose freeze this map ends */
  mapChanged(map: ShardMap): ShardId[] {
    const ended: ShardId[] = [];
    for (const [shard, known] of this.#byShard) {
      if (known.epoch === undefined || map.shards.at(shard)?.epoch === known.epoch) continue;
      known.epoch = undefined;
      ended.push(shard);
    }
    return ended;
  }

  /** The id of the active freeze. */
  frozenBy(shard: ShardId): number | undefined {
    const known = this.#byShard.get(shard);
    return known?.epoch === undefined ? undefined : known.lastFreezeId;
  }

  #of(shard: ShardId): ShardFreeze {
    let known = this.#byShard.get(shard);
    if (known === undefined) {
      known = { lastFreezeId: 0, lastThawId: 0, epoch: undefined };
      this.#byShard.set(shard, known);
    }
    return known;
  }
}
