/**
 * Decides when a write may be acknowledged, according to the tenant's `ack` and `maxUnreplicated`
 * and to a client's `WAIT`.
 *
 * A quorum is a majority of the configured copies, not of the existing ones. With too few copies,
 * writes are refused rather than acknowledged by a majority of the remainder.
 */
import {
  replicaSet,
  replicasForAck,
  replicasNeeded,
  TIMING,
  type Ack,
  type ShardId,
  type Tenant,
} from '../../model/index.ts';
import type { Runtime, Timer } from '../../base/runtime/index.ts';
import type { HeldShard } from './held-shard.ts';
import type { PrimaryTerm } from './primary-term.ts';
import type { Replication } from './replication.ts';
import type { Routing } from '../routing/routing.ts';

/** For each term in which a shard was written to, its stream offset after the write. */
export type Writes = ReadonlyMap<PrimaryTerm, number>;

/** Redis' error when `min-replicas-to-write` is not met. */
export const NO_REPLICAS = 'NOREPLICAS Not enough good replicas to write.';
/** How long a new primary counts the map's replicas as good, while they connect. */
const ARRIVAL_US = TIMING.failoverMs * 1000;
/** The state that `mustStay` reads. */
interface EndingNode {
  readonly routing: Pick<Routing, 'map' | 'nodes' | 'self'>;
  readonly replication: Pick<Replication, 'held'>;
  readonly tenants: { all(): Iterable<{ readonly record: Tenant }> };
  readonly durability: Pick<Durability, 'copiesWanted'>;
  clockUs(): number;
}

/**
 * Whether a stopping node must wait until its data is copied: it has the last copy of a shard, or
 * some tenant's writes would be refused without it. False if no node could replace it, or if there
 * is no leader to arrange that.
 *
 * @param leasedUntilUs the expiry of its last lease
 */
export function mustStay(
  node: EndingNode,
  hasData: (shard: ShardId) => boolean,
  leasedUntilUs = 0,
): boolean {
  if (node.clockUs() >= leasedUntilUs + TIMING.leaderlessMs * 1000) return false;
  const { self, nodes } = node.routing;
  const others = [...nodes.values()].filter(
    ({ id, state = 'up', weight }) => id !== self && state === 'up' && weight > 0,
  );
  return hasLastCopy(node, hasData, others.length) || isNeeded(node, others.length);
}

/** Whether it leads a non-empty shard that should have replicas but has no live, synced one. */
function hasLastCopy(
  { routing, replication, durability }: EndingNode,
  hasData: (shard: ShardId) => boolean,
  others: number,
): boolean {
  const { map, nodes, self } = routing;
  if (durability.copiesWanted === 1 || others === 0) return false;
  return map.shards.some(({ id, primary, replicas }) => {
    if (primary !== self || !hasData(id)) return false;
    const followers = replication.held(id)?.followers;
    return !replicas.some(
      (node) => nodes.get(node)?.state !== 'down' && followers?.get(node)?.isCaughtUp === true,
    );
  });
}

/** Whether one of its shards would be left with too few replicas for some tenant's writes. */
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

/** After this long without an ack, the outcome is unknown and the client is disconnected. */
const ACK_TIMEOUT_MS = 5000;
/** How often that time is granted again to a replica that is catching up, as after a large write. */
const ACK_EXTENSIONS = 5;

export class Durability {
  /** The configured copies of each shard, including the primary. */
  copiesWanted = 1;
  readonly #replication: Replication;
  readonly #timers: Runtime['timers'];
  readonly #nowUs: () => number;
  /** The calls of `await` in progress. */
  readonly #pending = new Set<(isAcked: boolean) => void>();
  #isWaived = false;

  constructor(replication: Replication, timers: Runtime['timers'], nowUs: () => number) {
    this.#replication = replication;
    this.#timers = timers;
    this.#nowUs = nowUs;
  }

  /** Call when the tenants have changed. They share streams, so one limit affects all writes. */
  tenantsChanged(tenants: Iterable<{ readonly record: Tenant }>): void {
    const limits = [...tenants].map(({ record }) => record.maxUnreplicated);
    this.#replication.setLimitsLag(limits.some(({ ms, bytes }) => (ms ?? bytes) !== undefined));
  }

  /** The error for a write to these slots, or undefined if it may proceed. */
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
    // Do not wait for the batch to fill.
    if (used >= 0.5 || usedOfTime >= 0.5) this.#replication.writer.hurry();
    return undefined;
  }

  /** Includes replicas that are still connecting, so that a write waits instead of failing. */
  #replicasOf(held: HeldShard): number {
    const isNew = this.#nowUs() - held.leadsSinceUs < ARRIVAL_US;
    return isNew ? held.replicas.length : held.goodReplicas;
  }

  replicasNeeded(ack: Ack): number {
    return replicasForAck(ack, this.copiesWanted);
  }

  /** The slot's shard, if this node leads it and too few replicas have all its writes. */
  unackedAt(slot: number, ack: Ack): HeldShard | undefined {
    const held = this.#replication.ofSlot(slot);
    if (held?.role !== 'primary') return undefined;
    return held.term.isAckedBy(this.replicasNeeded(ack), held.backlog.end) ? undefined : held;
  }

  areAcked(writes: Writes, ack: Ack): boolean {
    const count = this.#isWaived ? 0 : this.replicasNeeded(ack);
    for (const [term, offset] of writes) if (!term.isAckedBy(count, offset)) return false;
    return true;
  }

  /** Calls `done` once: when enough replicas have the writes, or on a failure or timeout. */
  await(writes: Writes, ack: Ack, done: (isAcked: boolean) => void): void {
    const once = (isAcked: boolean): void => {
      if (this.#pending.delete(once)) done(isAcked);
    };
    this.#pending.add(once);
    this.#awaitCount(writes, this.replicasNeeded(ack), ACK_TIMEOUT_MS, once, ACK_EXTENSIONS);
  }

  /**
   * Acknowledges the executed writes at `cluster stop`. That has removed all replicas, and these
   * writes are saved like all earlier ones. Without its reply, a popped element would be lost.
   */
  waive(): void {
    this.#isWaived = true;
    for (const done of [...this.#pending]) done(true);
  }

  /** The stream end of every primary shard, for a proxy, whose clients share one connection. */
  endsOfAll(): Writes {
    const led = [...this.#replication.shards].filter(({ role }) => role === 'primary');
    return new Map(led.map((held) => [held.term, held.backlog.end]));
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
    extensions = 0,
  ): void {
    let left = writes.size;
    let isOver = false;
    const end = (isAcked: boolean): void => {
      if (isOver) return;
      isOver = true;
      timer?.cancel();
      done(isAcked);
    };
    const timeOut = (extensionsLeft: number): Timer =>
      this.#timers.after(timeoutMs, () => {
        if (extensionsLeft > 0 && this.#areComing(writes, count))
          timer = timeOut(extensionsLeft - 1);
        else end(false);
      });
    let timer = timeoutMs === 0 ? undefined : timeOut(extensions);
    for (const [term, offset] of writes) {
      this.#replication.whenAcked(term, offset, count, (isAcked) => {
        left--;
        if (!isAcked || left === 0) end(isAcked);
      });
    }
  }

  #areComing(writes: Writes, count: number): boolean {
    return [...writes].every(
      ([term, offset]) =>
        term.isAckedBy(count, offset) ||
        term.current.some(({ held }) => this.#replication.sources.isReplicaCatchingUp(held)),
    );
  }

  #replicasWith(writes: Writes): number {
    let fewest = Infinity;
    for (const [term, offset] of writes) fewest = Math.min(fewest, term.replicasAt(offset));
    return Number.isFinite(fewest) ? fewest : this.#mostReplicas();
  }

  /** The `WAIT` result for a client that has written nothing. */
  #mostReplicas(): number {
    let most = 0;
    for (const held of this.#replication.shards) {
      if (held.role === 'primary') most = Math.max(most, held.goodReplicas);
    }
    return most;
  }
}
