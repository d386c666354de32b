/**
 * How safe a write is before its client is told that it was carried out: what a tenant has chosen by
 * `ack` and `maxUnreplicated`, and what a client asks for by `WAIT`.
 *
 * A quorum is counted by the copies that a shard is to have, not by those that it has: with too few
 * of them the tenant's writes are refused, rather than acknowledged by a majority of what is left.
 */
import {
  replicaSet,
  replicasForAck,
  replicasNeeded,
  TIMING,
  type Ack,
  type ShardId,
  type Tenant,
} from '../../cluster/index.ts';
import type { Runtime } from '../../runtime/index.ts';
import type { HeldShard, Replication } from '../replication/index.ts';
import type { Routing } from './routing.ts';

/** For each shard that was written to, where its stream ended then. */
export type Writes = ReadonlyMap<HeldShard, number>;

/** Redis' words, where `min-replicas-to-write` is not met. */
const NO_REPLICAS = 'NOREPLICAS Not enough good replicas to write.';
/** How long a new primary takes the replicas that the map names for good: they are on their way. */
const ARRIVAL_US = TIMING.failoverMs * 1000;
/** What a node that is about to end knows of itself. */
interface EndingNode {
  readonly routing: Pick<Routing, 'map' | 'nodes' | 'self'>;
  readonly replication: Pick<Replication, 'held'>;
  readonly tenants: { all(): Iterable<{ readonly record: Tenant }> };
  readonly durability: Pick<Durability, 'copiesWanted'>;
  clockUs(): number;
}

/**
 * Whether a node is not to end before others have what it holds: it has the last copy of something, or
 * writes of some tenant would be refused. Not where there is nobody to take its place, or no leader that
 * could see to it.
 *
 * @param leasedUntilUs when its last lease ended, or ends
 */
export function isMissed(
  node: EndingNode,
  sizes: { items(shard: ShardId): number },
  leasedUntilUs = 0,
): boolean {
  if (node.clockUs() >= leasedUntilUs + TIMING.leaderlessMs * 1000) return false;
  const { self, nodes } = node.routing;
  const others = [...nodes.values()].filter(
    ({ id, state = 'up', weight }) => id !== self && state === 'up' && weight > 0,
  );
  return hasLastCopy(node, sizes, others.length) || isNeeded(node, others.length);
}

/** Whether it has data of which no other node that lives has a whole copy, though copies are wanted. */
function hasLastCopy(
  { routing, replication, durability }: EndingNode,
  sizes: { items(shard: ShardId): number },
  others: number,
): boolean {
  const { map, nodes, self } = routing;
  if (durability.copiesWanted === 1 || others === 0) return false;
  return map.shards.some(({ id, primary, replicas }) => {
    if (primary !== self || sizes.items(id) === 0) return false;
    const followers = replication.held(id)?.followers;
    return !replicas.some(
      (node) => nodes.get(node)?.state !== 'down' && followers?.get(node)?.isCaughtUp === true,
    );
  });
}

/** Whether shards have too few other copies for what some tenant's writes wait for. */
function isNeeded({ routing, tenants, durability }: EndingNode, others: number): boolean {
  const { map, self } = routing;
  const { copiesWanted } = durability;
  let needed = 0;
  for (const { record } of tenants.all()) {
    needed = Math.max(needed, replicasNeeded(record, copiesWanted));
  }
  if (needed === 0 || others <= needed) return false;
  return map.shards.some((shard) => {
    const members = replicaSet(shard);
    return members.includes(self) && members.length - 1 <= needed;
  });
}

/** After this long without an acknowledgement its outcome is unknown, and the client is let go. */
const ACK_TIMEOUT_MS = 5000;

export class Durability {
  /** That a shard is to have, the primary included. */
  copiesWanted = 1;
  readonly #replication: Replication;
  readonly #timers: Runtime['timers'];
  readonly #nowUs: () => number;

  constructor(replication: Replication, timers: Runtime['timers'], nowUs: () => number) {
    this.#replication = replication;
    this.#timers = timers;
    this.#nowUs = nowUs;
  }

  /** Why a write to these slots is not to be taken now; undefined where it is. */
  refusal(tenant: Tenant, slots: readonly number[]): string | undefined {
    let refusal: string | undefined;
    for (const slot of slots) refusal ??= this.#refusalOf(tenant, slot);
    return refusal;
  }

  #refusalOf({ ack, replicas, maxUnreplicated }: Tenant, slot: number): string | undefined {
    const held = this.#replication.ofSlot(slot);
    if (held === undefined) return undefined;
    if (ack !== 'primary' && this.#replicasOf(held) < this.replicasNeeded(ack)) return NO_REPLICAS;
    const { ms, bytes } = maxUnreplicated;
    if (replicas === 0 || (ms === undefined && bytes === undefined)) return undefined;
    const { end } = held.backlog;
    const used = (end - held.replicatedOffset) / (bytes ?? Infinity);
    const waitingUs = held.marks.waitingUs(held.replicatedOffset, end, this.#nowUs());
    const usedOfTime = waitingUs / ((ms ?? Infinity) * 1000);
    if (used >= 1 || usedOfTime >= 1) return NO_REPLICAS;
    // Replicas say how far they are a few milliseconds late, if they are not asked.
    if (used >= 0.5 || usedOfTime >= 0.5) this.#replication.writer.hurry();
    return undefined;
  }

  /** That are there, or may be any moment: a write then waits for them, rather than be refused. */
  #replicasOf(held: HeldShard): number {
    const isNew = this.#nowUs() - held.leadsSinceUs < ARRIVAL_US;
    return isNew ? held.replicas.length : held.goodReplicas;
  }

  replicasNeeded(ack: Ack): number {
    return replicasForAck(ack, this.copiesWanted);
  }

  areAcked(writes: Writes, ack: Ack): boolean {
    const count = this.replicasNeeded(ack);
    for (const [held, offset] of writes) if (!held.isAckedBy(count, offset)) return false;
    return true;
  }

  /**
   * Calls `done` once, when replicas have the writes as `ack` asks, or when it is known that they
   * are not to be acknowledged by this node.
   */
  await(writes: Writes, ack: Ack, done: (isAcked: boolean) => void): void {
    this.#awaitCount(writes, this.replicasNeeded(ack), ACK_TIMEOUT_MS, done);
  }

  /** What all clients together have written so far: those of a proxy are on one connection. */
  endsOfAll(): Writes {
    const led = [...this.#replication.shards].filter(({ role }) => role === 'primary');
    return new Map(led.map((held) => [held, held.backlog.end]));
  }

  /** `WAIT`: calls `done` with the number of replicas that have the writes; 0 ms: no timeout. */
  wait(writes: Writes, count: number, timeoutMs: number, done: (replicas: number) => void): void {
    const found = this.#replicasWith(writes);
    if (found >= count) done(found);
    else {
      this.#awaitCount(writes, count, timeoutMs, () => done(this.#replicasWith(writes)));
    }
  }

  #awaitCount(
    writes: Writes,
    count: number,
    timeoutMs: number,
    done: (isAcked: boolean) => void,
  ): void {
    let left = writes.size;
    let isOver = false;
    const end = (isAcked: boolean): void => {
      if (isOver) return;
      isOver = true;
      timer?.cancel();
      done(isAcked);
    };
    const timer = timeoutMs === 0 ? undefined : this.#timers.after(timeoutMs, () => end(false));
    for (const [held, offset] of writes) {
      this.#replication.whenAcked(held, offset, count, (isAcked) => {
        left--;
        if (!isAcked || left === 0) end(isAcked);
      });
    }
  }

  #replicasWith(writes: Writes): number {
    let fewest = Infinity;
    for (const [held, offset] of writes) fewest = Math.min(fewest, held.replicasAt(offset));
    return Number.isFinite(fewest) ? fewest : this.#mostReplicas();
  }

  /** All replicas have all of a client that has written nothing. */
  #mostReplicas(): number {
    let most = 0;
    for (const held of this.#replication.shards) {
      if (held.role === 'primary') most = Math.max(most, held.goodReplicas);
    }
    return most;
  }
}
