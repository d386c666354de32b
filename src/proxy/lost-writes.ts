/**
 * Keeps `WAIT` from confirming a write that a failover may have dropped. A proxy's client stays
 * connected, and the new primary knows nothing of the write, so it would count its own replicas.
 * A warm restart counts as a failover, because the map does not show whether its load has succeeded.
 */
import { ledSince, splitsBetween, type Shard, type ShardMap } from '../model/index.ts';
import type { Session } from '../node/index.ts';

interface Client {
  readonly proxy: Pick<Session['proxy'], 'writes'>;
  readonly domain: { readonly slot: number };
}

export class LostWrites {
  #shards: readonly Shard[] = [];
  /** By shard id: the epoch of the last map in which it may have lost writes. */
  readonly #lossEpochs: number[] = [];

  mapChanged({ epoch, shards }: ShardMap): void {
    const known = [...this.#shards];
    for (const [whole, parts] of splitsBetween(this.#shards, shards)) {
      for (const { id } of parts) {
        known[id] = whole;
        this.#lossEpochs[id] = this.#lossEpochs[whole.id];
      }
    }
    for (const shard of shards) {
      const before = known.at(shard.id);
      const isWhole =
        before === undefined ||
        ledSince(shard) === ledSince(before) ||
        shard.handedOver === before.epoch;
      this.#lossEpochs[shard.id] = isWhole ? (this.#lossEpochs.at(shard.id) ?? 0) : epoch;
    }
    this.#shards = shards;
  }

  /** Call before a write of the client is forwarded. */
  wrote({ proxy, domain: { slot } }: Client, epoch: number): void {
    const { writes } = proxy;
    if (writes === undefined || writes.isSettled) {
      proxy.writes = { since: epoch, slot, replicas: 0, isSettled: false };
    } else {
      writes.replicas = 0;
      if (writes.slot !== slot) writes.slot = -1;
    }
  }

  /**
   * The result of `WAIT`. After a failover, that is at most what an earlier `WAIT` has counted.
   *
   * @param replicas the count of the present primaries of the client's namespace
   * @param wanted undefined in a transaction, whose later commands may write
   */
  resultOf({ proxy: { writes }, domain }: Client, replicas: number, wanted?: number): number {
    if (writes === undefined) return replicas;
    const isAffected = ({ id, slotFirst, slotLast }: Shard): boolean =>
      this.#lossEpochs[id] > writes.since &&
      (writes.slot < 0 || (slotFirst <= writes.slot && writes.slot <= slotLast));
    if (this.#shards.some(isAffected)) {
      writes.isSettled = true;
      return Math.min(replicas, writes.replicas);
    }
    if (wanted !== undefined && (domain.slot < 0 || domain.slot === writes.slot)) {
      writes.replicas = replicas;
      writes.isSettled = replicas >= Math.max(1, wanted);
    }
    return replicas;
  }
}
