/** Tracks how much free memory nodes have for new copies, based on their heartbeats. */
import {
  MEMORY_RETRY_MS,
  STALE_AFTER_MS,
  holders,
  takesShards,
  type HeartbeatCall,
  type NodeId,
  type NodeRecord,
  type PlannedMove,
  type ShardId,
} from '../../../model/index.ts';
import type { Fleet } from '../../fleet/index.ts';
import { NO_MEMORY } from './move-decision.ts';
import type { Shortage } from './shortages.ts';

type Usage = Pick<HeartbeatCall, 'memoryBytes' | 'usedBytes' | 'evictableBytes'>;

export class FreeMemory {
  readonly #fleet: Fleet;
  /** Nodes that are out of memory for a copy, or recently were. */
  readonly #short = new Set<NodeId>();
  /** Bytes of each node's reported free memory that `take` has reserved. */
  readonly #takenBytes = new Map<NodeId, number>();

  /** @param short replicas that are currently out of memory */
  constructor(fleet: Fleet, wallMs: number, short: readonly Shortage[]) {
    this.#fleet = fleet;
    for (const { node } of short) this.#short.add(node);
    for (const { to, error, updatedAtMs } of fleet.state.moves.values()) {
      if (to !== null && error === NO_MEMORY && wallMs - updatedAtMs < MEMORY_RETRY_MS)
        this.#short.add(to);
    }
  }

  /** Whether the node is short of memory, so that other targets are preferred. */
  isShort(node: NodeId): boolean {
    return this.#short.has(node);
  }

  /**
   * Whether the move is feasible: its target has free memory and reaches the primary or, without a
   * target, a complete replica remains. Reserves the memory for the move.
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
   * Finds another target when the planned one cannot take the copy. A later rebalance may improve
   * the placement.
   */
  elsewhere(move: PlannedMove): PlannedMove | undefined {
    const { state } = this.#fleet;
    const { shard: id, to } = move;
    if (to === null) return undefined;
    const shard = state.map.shards[id];
    let { from, reason } = move;
    if (holders(shard).includes(to)) {
      // The target was to take over from a draining primary, which now needs a new node.
      const old = shard.primary === null ? undefined : state.nodes.get(shard.primary);
      if (old === undefined || takesShards(old)) return undefined;
      [from, reason] = [old.id, 'drain'];
    }
    const toPrimary = move.toPrimary || from === shard.primary;
    return this.toNewNode({ shard: id, reason, from, toPrimary });
  }

  /** Chooses a target without a copy, preferably in another zone, and reserves its memory. */
  toNewNode({
    shard: id,
    reason,
    from,
    toPrimary,
  }: Omit<PlannedMove, 'to'>): PlannedMove | undefined {
    const { state, takers } = this.#fleet;
    const shard = state.map.shards[id];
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

  /** A node that has not reported yet, as after its restart, has at most the memory that it registered. */
  #freeBytes(node: NodeId): number {
    const { members, state } = this.#fleet;
    const registered = { memoryBytes: state.nodes.get(node)?.memoryBytes ?? 0, usedBytes: 0 };
    const usage: Usage = members.get(node)?.heartbeat ?? registered;
    const { memoryBytes, usedBytes, evictableBytes = 0 } = usage;
    return memoryBytes - usedBytes + evictableBytes - (this.#takenBytes.get(node) ?? 0);
  }
}
