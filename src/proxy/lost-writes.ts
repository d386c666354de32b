/**
 * Keeps `WAIT` from confirming a write that a failover may have dropped. A proxy's client stays
 * connected, and the new primary knows nothing of the write, so it would count its own replicas.
 */
import { ledSince, splitsBetween, type Shard, type ShardMap } from '../model/index.ts';
import type { Session } from '../node/index.ts';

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
        shard.handedOver === before.epoch ||
        (shard.resumed?.at === ledSince(shard) && shard.resumed.from === ledSince(before));
      this.#lossEpochs[shard.id] = isWhole ? (this.#lossEpochs.at(shard.id) ?? 0) : epoch;
    }
    this.#shards = shards;
  }

  /**
   * Whether `WAIT` must return 0, as it does after a failover until the client writes again.
   *
   * @param shards those that the client can write to
   */
  mayHaveLost({ proxy }: Session, shards: readonly Shard[]): boolean {
    const { unconfirmedSince } = proxy;
    if (unconfirmedSince !== 0)
      proxy.mayHaveLostWrite = shards.some(({ id }) => this.#lossEpochs[id] > unconfirmedSince);
    if (proxy.mayHaveLostWrite) proxy.unconfirmedSince = 0;
    return proxy.mayHaveLostWrite;
  }
}
