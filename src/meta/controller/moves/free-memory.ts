/** How much room nodes have for copies, by what they say. */
import {
  ROOM_AFTER_MS,
  STALE_AFTER_MS,
  holders,
  takesShards,
  type NodeId,
  type NodeRecord,
  type PlannedMove,
  type ShardId,
} from '../../../cluster/index.ts';
import type { Fleet } from '../../fleet/index.ts';
import { NO_ROOM } from './move-decision.ts';
import type { Shortage } from './shortages.ts';

export class FreeMemory {
  readonly #fleet: Fleet;
  /** Where copies have no room now, or had none a moment ago. */
  readonly #short = new Set<NodeId>();
  /** What moves have taken of the memory that nodes say is free. */
  readonly #takenBytes = new Map<NodeId, number>();

  /** @param short replicas that have no room now */
  constructor(fleet: Fleet, wallMs: number, short: readonly Shortage[]) {
    this.#fleet = fleet;
    for (const { node } of short) this.#short.add(node);
    for (const { to, error, updatedAtMs } of fleet.state.moves.values()) {
      if (to !== null && error === NO_ROOM && wallMs - updatedAtMs < ROOM_AFTER_MS)
        this.#short.add(to);
    }
  }

  /** Whether others should come before it. */
  isShort(node: NodeId): boolean {
    return this.#short.has(node);
  }

  /**
   * Whether the move can be: its target has free memory and reaches the primary or, without a target, a
   * complete replica remains. The memory is reserved for the move.
   */
  take({ shard: id, from, to }: PlannedMove): boolean {
    const shard = this.#fleet.state.map.shards[id];
    if (to === null) {
      const rest = shard.replicas.filter((node) => node !== from);
      return rest.length === 0 || rest.some((node) => !this.#isLacking(node, id));
    }
    if (holders(shard).includes(to)) return !this.#isLacking(to, id);
    if (shard.primary !== null && this.#fleet.cutMs(to, shard.primary) > STALE_AFTER_MS)
      return false;
    const bytes = this.#bytesOf(id);
    if (this.isShort(to) || this.#freeBytes(to) < bytes) return false;
    this.#takenBytes.set(to, (this.#takenBytes.get(to) ?? 0) + bytes);
    return true;
  }

  /**
   * Where the best node has no room any other may have the copy, of another zone if there is one. A
   * later rebalance may do better.
   */
  elsewhere(move: PlannedMove): PlannedMove | undefined {
    const { state, takers } = this.#fleet;
    const { shard: id, to } = move;
    if (to === null) return undefined;
    const shard = state.map.shards[id];
    let { from, reason } = move;
    if (holders(shard).includes(to)) {
      // It was to lead what another gives up, who then has to give it to a new one.
      const old = shard.primary === null ? undefined : state.nodes.get(shard.primary);
      if (old === undefined || takesShards(old)) return undefined;
      [from, reason] = [old.id, 'drain'];
    }
    const zoneOf = (node: NodeId): string | undefined => state.nodes.get(node)?.zone;
    const staying = holders(shard).filter((node) => node !== from);
    const zones = new Set(staying.map(zoneOf));
    const rank = ({ id: node, zone }: NodeRecord): number =>
      this.#freeBytes(node) - (zones.has(zone) ? Number.MAX_SAFE_INTEGER : 0);
    const others = takers
      .filter(({ unreachedMs }) => unreachedMs === 0)
      .map(({ record }) => record)
      .filter((node) => !holders(shard).includes(node.id))
      .sort((one, other) => rank(other) - rank(one));
    const toPrimary = move.toPrimary || from === shard.primary;
    const moves = others.map((node) => ({ shard: id, reason, from, to: node.id, toPrimary }));
    return moves.find((other) => this.take(other));
  }

  #isLacking(node: NodeId, id: ShardId): boolean {
    return this.#fleet.copyOf(node, id)?.isLacking === true;
  }

  #bytesOf(id: ShardId): number {
    const { primary } = this.#fleet.state.map.shards[id];
    return (primary === null ? undefined : this.#fleet.copyOf(primary, id)?.bytes) ?? 0;
  }

  /** Not known of a node that has said nothing yet: it may try. */
  #freeBytes(node: NodeId): number {
    const heartbeat = this.#fleet.members.get(node)?.heartbeat;
    if (heartbeat === undefined) return Infinity;
    const { memoryBytes, usedBytes, evictableBytes = 0 } = heartbeat;
    return memoryBytes - usedBytes + evictableBytes - (this.#takenBytes.get(node) ?? 0);
  }
}
