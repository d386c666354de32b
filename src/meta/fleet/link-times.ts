/** Tracks when links were cut and when shards were switched, by this leader's clock. Pure. */
import { STALE_AFTER_MS, type NodeId, type ShardId, type ShardMap } from '../../model/index.ts';
import type { Leases } from './leases.ts';

type Heard = Pick<Leases, 'isAlive' | 'heartbeatOf' | 'heardAgoMs'>;

export class LinkTimes {
  /** By the node that connects, then by the node that it cannot reach. */
  #cutSinceUs = new Map<NodeId, Map<NodeId, number>>();
  readonly #switchedAtUs = new Map<ShardId, number>();
  #map: ShardMap | undefined;

  tick(map: ShardMap, nodes: Iterable<NodeId>, heard: Heard, nowUs: number): void {
    // A node that is silent toward the leader too is down or stalled: the link is not the fault.
    const isReporting = (node: NodeId): boolean =>
      heard.isAlive(node) && (heard.heardAgoMs(node, nowUs) ?? Infinity) <= STALE_AFTER_MS;
    const before = this.#cutSinceUs;
    this.#cutSinceUs = new Map();
    for (const from of nodes) {
      const unreached = heard.heartbeatOf(from)?.unreached;
      if (unreached === undefined || !isReporting(from)) continue;
      const sinceUs = (to: NodeId) => [to, before.get(from)?.get(to) ?? nowUs] as const;
      this.#cutSinceUs.set(from, new Map(unreached.filter(isReporting).map(sinceUs)));
    }
    if (map === this.#map) return;
    for (const { id, epoch, handedOver } of map.shards) {
      const known = this.#map?.shards.at(id);
      if (known === undefined || known.epoch === epoch) continue;
      if (handedOver !== known.epoch) this.#switchedAtUs.delete(id);
      else this.#switchedAtUs.set(id, nowUs);
    }
    this.#map = map;
  }

  cutMs(from: NodeId, to: NodeId, nowUs: number): number {
    const sinceUs = this.#cutSinceUs.get(from)?.get(to);
    return sinceUs === undefined ? 0 : Math.max(1, (nowUs - sinceUs) / 1000);
  }

  sinceSwitchMs(shard: ShardId, nowUs: number): number {
    return (nowUs - (this.#switchedAtUs.get(shard) ?? -Infinity)) / 1000;
  }
}
