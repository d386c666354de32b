/**
 * Tracks the shards that planned switchovers have just taken from this node or will give it. Pure.
 *
 * Most clients follow a redirection transparently, but report it as an error within a pipeline. So
 * for a while such requests are forwarded to the new primary (`forwarder.ts`).
 *
 * A pipelining client is redirected later, when one of its requests arrives alone and no shard has
 * moved for a few seconds. For ioredis see `ioredis.ts`.
 *
 * Other clients are redirected at once after a single switchover. In a series they are redirected a
 * few seconds after each, and so learn of many together: some clients close all their connections,
 * with requests in flight, after every few redirections.
 *
 * The old primary may get the new map first. A client that it redirects would bounce between the
 * two until it gives up, so the new primary blocks it until its own map arrives.
 */
import { TIMING, type NodeId, type ShardId, type ShardMap } from '../../model/index.ts';

/** After this long without a switchover, the series is assumed to be over. */
const CALM_US = 5_000_000;
/** How long to forward after the last switchover. Busy clients send a lone request sooner. */
const FORWARDED_US = 30_000_000;
/** A node that was asked to catch up on a shard is its primary within this time, or never. */
const COMING_US = TIMING.failoverMs * 1000;

export class Handovers {
  readonly #self: NodeId;
  /** When each shard was handed over. */
  readonly #shards = new Map<ShardId, number>();
  readonly #comingUntilUs = new Map<ShardId, number>();
  #lastUs = -Infinity;
  /** When the latest series of switchovers began. */
  #seriesSinceUs = -Infinity;
  /** Set during shutdown: a client that is not redirected now loses its requests in flight. */
  isShuttingDown = false;

  constructor(self: NodeId) {
    this.#self = self;
  }

  /** Nothing is forwarded after a failover: clients have already seen worse than a redirection. */
  mapChanged(before: ShardMap, map: ShardMap, nowUs: number): void {
    if (nowUs >= this.#lastUs + FORWARDED_US) this.#shards.clear();
    for (const { id, primary, epoch, handedOver } of map.shards) {
      const known = before.shards.at(id);
      if (known?.epoch !== epoch) this.#comingUntilUs.delete(id);
      if (primary === this.#self || primary === null) {
        this.#shards.delete(id);
      } else if (known?.primary === this.#self && handedOver === known.epoch) {
        this.#shards.set(id, nowUs);
        if (nowUs >= this.#lastUs + CALM_US) this.#seriesSinceUs = nowUs;
        this.#lastUs = nowUs;
      } else if (known?.epoch !== epoch && handedOver !== known?.epoch) {
        this.#shards.delete(id);
      }
    }
  }

  /** Records that the leader is about to make this node the primary of these shards. */
  expect(shards: readonly ShardId[], nowUs: number): void {
    for (const shard of shards) this.#comingUntilUs.set(shard, nowUs + COMING_US);
  }

  isComing(shard: ShardId, nowUs: number): boolean {
    return nowUs < (this.#comingUntilUs.get(shard) ?? 0);
  }

  isRecent(shard: ShardId, nowUs: number): boolean {
    return nowUs < this.#lastUs + FORWARDED_US && this.#shards.has(shard);
  }

  /** Whether a client that does not pipeline should be redirected for this shard now. */
  shouldRedirect(shard: ShardId, nowUs: number): boolean {
    const isOnlyOne = this.#lastUs === this.#seriesSinceUs;
    return this.isShuttingDown || isOnlyOne || nowUs >= (this.#shards.get(shard) ?? 0) + CALM_US;
  }

  /** Whether a pipelining client may be redirected now. */
  isCalm(nowUs: number): boolean {
    return this.isShuttingDown || nowUs >= this.#lastUs + CALM_US;
  }
}
