/** A follower's side of replication: one connection to each node that leads a shard that it holds. */
import type { NodeId, Shard, ShardId, ShardMap } from '../../model/index.ts';
import type { FollowerHost } from './follower-host.ts';
import { FollowerLink } from './follower-link.ts';
import type { HeldShard } from './held-shard.ts';
import { Reach, type NodeAddresses } from './reach.ts';

export class FollowerLinks {
  readonly #host: FollowerHost;
  readonly #held: ReadonlyMap<ShardId, HeldShard>;
  readonly #links = new Map<NodeId, FollowerLink>();
  readonly #reach: Reach;

  constructor(host: FollowerHost, shards: ReadonlyMap<ShardId, HeldShard>, onChanges: () => void) {
    this.#host = host;
    this.#held = shards;
    this.#reach = new Reach({
      nodeId: host.nodeId,
      links: this.#links,
      nowUs: () => host.runtime.clock.monotonicUs(),
      onChanges,
      connect: (node, address) => new FollowerLink(host, node, address),
    });
  }

  get all(): Iterable<FollowerLink> {
    return this.#links.values();
  }

  /** Nodes in the map that this node has failed to connect to. */
  unreached(): NodeId[] {
    return this.#reach.unreached();
  }

  /** Follows the primaries that the map names. Call it once the held shards have their roles. */
  applyMap(map: ShardMap, addresses: NodeAddresses): void {
    const followed = map.shards.filter(({ id }) => this.#followedOf(id) !== undefined);
    const wanted = new Set(followed.map(({ primary }) => primary));
    for (const [node, link] of this.#links) {
      const address = addresses.get(node);
      const isMoved = address?.host !== link.address.host || address.port !== link.address.port;
      if (wanted.has(node) && !isMoved) continue;
      link.close();
      this.#links.delete(node);
      for (const held of this.#held.values()) if (held.primary === node) held.primary = undefined;
    }
    for (const shard of followed) this.#follow(shard, addresses);
    this.#reach.setNodes(addresses);
  }

  /** Stops following. Frames of the shard that are still in flight are ignored. */
  unfollow(held: HeldShard): void {
    if (held.primary !== undefined) this.#links.get(held.primary)?.unfollow(held.id);
    held.primary = undefined;
  }

  close(): void {
    this.#reach.close();
    for (const link of this.#links.values()) link.close();
  }

  #followedOf(shard: ShardId): HeldShard | undefined {
    const held = this.#held.get(shard);
    return held?.role === 'primary' ? undefined : held;
  }

  #follow({ id, primary, epoch }: Shard, addresses: NodeAddresses): void {
    const held = this.#followedOf(id);
    if (held === undefined) return;
    if (held.primary === primary && held.followedSinceEpoch === epoch) return;
    this.unfollow(held);
    if (primary === null) return;
    const address = addresses.get(primary);
    if (address === undefined) return;
    let link = this.#links.get(primary);
    if (link === undefined) {
      link = new FollowerLink(this.#host, primary, address);
      this.#links.set(primary, link);
    }
    held.primary = primary;
    held.followedSinceEpoch = epoch;
    link.follow(held);
  }
}
